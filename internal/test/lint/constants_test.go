package lint

import (
	"cmp"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// constantDirs has the directory of each package with limits, unless that is the package's name.
var constantDirs = map[string]string{
	"nekton": ".", "cmd": "cmd/nekton", "member": "swim/member", "probe": "swim/probe", "repair": "swim/repair",
	"carrier": "internal/engine/carrier", "rpc": "internal/engine/rpc", "requests": "internal/engine/requests", "seal": "internal/wire/seal",
	"inspect": "internal/inspect", "keyfile": "internal/keyfile", "pathlimits": "internal/inspect/pathlimits",
	"codec": "internal/encoding/codec", "diff": "internal/encoding/diff", "gobwire": "internal/encoding/gobwire",
	"node": "internal/node", "broadcast": "internal/node/broadcast", "multicast": "internal/node/multicast",
	"values": "internal/node/values", "voters": "internal/node/voters", "textfile": "internal/encoding/textfile",
}

// inlineLimits names the limits that are part of an expression. The group of each pattern matches the value.
var inlineLimits = map[string]struct{ file, pattern string }{
	"gossip.minInterval":         {"gossip/config.go", `d\.value > 0 && d\.value < (\S+)`},
	"lease.minTTL":               {"lease/lease.go", `case ttl < (\S+)`},
	"probe.longestWaitFactor":    {"swim/probe/timeout.go", `return (\d+) \* max\(p\.cfg\.ProbeTimeout`},
	"store.strangerShare":        {"store/errors.go", `limit /= (\d+)`},
	"transport.memberBytesTotal": {"transport/stream.go", `(\d+\*unauthBytesTotal)`},
}

var durations = map[string]time.Duration{
	"time.Millisecond": time.Millisecond, "time.Second": time.Second, "time.Minute": time.Minute, "time.Hour": time.Hour,
}

// constants evaluates integer constants from the source, because most limits are not exported, and some are in other modules.
type constants struct {
	t        *testing.T
	isRead   map[string]bool     // by package
	declared map[string]ast.Expr // by qualified name
}

func newConstants(t *testing.T) *constants {
	return &constants{t: t, isRead: map[string]bool{}, declared: map[string]ast.Expr{}}
}

// evaluate returns the value of an expression whose names are all qualified.
func (c *constants) evaluate(expression string) int64 {
	value, _ := constant.Int64Val(c.valueOf("", c.parse(expression)))
	return value
}

func (c *constants) parse(expression string) ast.Expr {
	e, err := parser.ParseExpr(expression)
	if err != nil {
		c.t.Fatalf("%s: %v", expression, err)
	}
	return e
}

func (c *constants) valueOf(pkg string, e ast.Expr) constant.Value {
	switch e := e.(type) {
	case *ast.BasicLit:
		return constant.MakeFromLiteral(e.Value, e.Kind, 0)
	case *ast.ParenExpr:
		return c.valueOf(pkg, e.X)
	case *ast.Ident:
		return c.lookUp(pkg, e.Name)
	case *ast.SelectorExpr:
		return c.lookUp(e.X.(*ast.Ident).Name, e.Sel.Name)
	case *ast.BinaryExpr:
		x, y := c.valueOf(pkg, e.X), c.valueOf(pkg, e.Y)
		switch e.Op {
		case token.SHL:
			bits, _ := constant.Uint64Val(y)
			return constant.Shift(x, e.Op, uint(bits))
		case token.QUO:
			return constant.BinaryOp(x, token.QUO_ASSIGN, y) // This token selects integer division.
		}
		return constant.BinaryOp(x, e.Op, y)
	}
	c.t.Fatalf("a limit of package %s has an expression of the unsupported type %T", pkg, e)
	return nil
}

func (c *constants) lookUp(pkg, name string) constant.Value {
	qualified := pkg + "." + name
	if d, ok := durations[qualified]; ok {
		return constant.MakeInt64(int64(d))
	}
	if inline, ok := inlineLimits[qualified]; ok {
		match := regexp.MustCompile(inline.pattern).FindStringSubmatch(readFile(c.t, inline.file))
		if match == nil {
			c.t.Fatalf("%s no longer has the limit %s, as inlineLimits describes it", inline.file, qualified)
		}
		return c.valueOf(pkg, c.parse(match[1]))
	}

	if !c.isRead[pkg] {
		c.isRead[pkg] = true
		c.read(pkg)
	}
	if c.declared[qualified] == nil {
		c.t.Fatalf("there is no constant %s: correct statedLimits or constantDirs", qualified)
	}
	return c.valueOf(pkg, c.declared[qualified])
}

// read records the constants at the top level of a package. One without an expression is taken to continue an iota.
func (c *constants) read(pkg string) {
	files, _ := filepath.Glob(filepath.Join(root, cmp.Or(constantDirs[pkg], pkg), "*.go")) // The pattern is valid.
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, d := range parse(c.t, file).Decls {
			if block, ok := d.(*ast.GenDecl); ok && block.Tok == token.CONST {
				c.readBlock(pkg, block)
			}
		}
	}
}

func (c *constants) readBlock(pkg string, block *ast.GenDecl) {
	for index, spec := range block.Specs {
		line := spec.(*ast.ValueSpec)
		for i, name := range line.Names {
			var value ast.Expr = &ast.BasicLit{Kind: token.INT, Value: strconv.Itoa(index)}
			if line.Values != nil {
				value = line.Values[i]
			}
			c.declared[pkg+"."+name.Name] = value
		}
	}
}
