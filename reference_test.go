package nekton_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/lab/tables"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// These tests compare the reference with the code. Module metrics checks its own tables.

func TestGodocHasTheTimingDefaults(t *testing.T) {
	defaults, checked := reflect.ValueOf(nekton.ProtocolOf(nekton.Timing{})), 0
	for _, d := range declarations(t, ".") {
		g, ok := d.(*ast.GenDecl)
		if !ok || g.Tok != token.TYPE || g.Specs[0].(*ast.TypeSpec).Name.Name != "Timing" {
			continue
		}
		for _, field := range g.Specs[0].(*ast.TypeSpec).Type.(*ast.StructType).Fields.List {
			value := defaults.FieldByName(field.Names[0].Name)
			if !value.IsValid() || value.IsZero() {
				continue
			}
			checked++
			if !slices.Contains(strings.Fields(field.Doc.Text()), fmt.Sprintf("%v.", value)) {
				t.Errorf("the comment of Timing.%s does not give the default %v", field.Names[0], value)
			}
		}
	}
	if checked == 0 {
		t.Error("found no field of Timing")
	}
}

// apiPackages returns the directories of the packages whose limits the reference lists.
func apiPackages() map[string]string {
	return map[string]string{"nekton": ".", "lease": "lease", "shard": "shard", "report": "report"}
}

func TestReferenceHasTheValuesOfTheLimits(t *testing.T) {
	seconds := func(d time.Duration) string { return fmt.Sprint(d.Seconds(), " s") }
	size := func(bytes int) string {
		switch {
		case bytes%(1<<20) == 0:
			return fmt.Sprint(bytes>>20, " MiB")
		case bytes%(1<<10) == 0:
			return fmt.Sprint(bytes>>10, " KiB")
		}
		return fmt.Sprint(bytes, " bytes")
	}
	want := map[string]string{
		"nekton.MaxValue": size(nekton.MaxValue), "nekton.MaxBroadcast": size(nekton.MaxBroadcast), "nekton.MaxMessage": size(nekton.MaxMessage),
		"lease.MaxTerm": seconds(lease.MaxTerm), "member.MaxName": size(member.MaxName), "member.MaxZone": size(member.MaxZone),
		"shard.MaxWeight": fmt.Sprint(shard.MaxWeight), "shard.MaxGroups": fmt.Sprint(shard.MaxGroups),
		"shard.MaxKeys":       fmt.Sprintf("%d,%03d", shard.MaxKeys/1000, shard.MaxKeys%1000),
		"store.DefaultMaxKey": size(store.DefaultMaxKey), "store.DefaultMaxBytes": size(store.DefaultMaxBytes),
		"transport.DefaultMaxStream": size(transport.DefaultMaxStream), "transport.DefaultStreamTimeout": seconds(transport.DefaultStreamTimeout),
	}
	for pkg, dir := range apiPackages() {
		for _, d := range declarations(t, dir) {
			for _, name := range declaredNames(d, token.CONST) {
				if strings.HasPrefix(name, "Max") && want[pkg+"."+name] == "" {
					t.Errorf("add %s.%s to docs/reference/limits.md and to this test", pkg, name)
				}
			}
		}
	}
	rows := slices.DeleteFunc(referenceRows(t, "reference/limits.md", ""), func(row []string) bool { return len(row) != 4 })
	compareReference(t, "reference/limits.md", column(rows, 2, 1), want)
}

func TestReferenceListsEveryRejectionReason(t *testing.T) {
	want := map[string]string{wirev2.ErrMalformed.Error(): "", wirev2.ErrCluster.Error(): "", wirev2.ErrVersion.Error(): ""}
	for drop := seal.DropNone + 1; drop <= seal.DropProtocol; drop++ {
		want[drop.String()] = ""
	}
	// The engine's own reasons are the constants and the map keys of one file.
	ast.Inspect(parseFile(t, "internal/engine/refused.go"), func(n ast.Node) bool {
		var reason ast.Expr
		switch n := n.(type) {
		case *ast.ValueSpec:
			reason = n.Values[0]
		case *ast.IndexExpr:
			reason = n.Index
		}
		if text, ok := stringConstant(reason); ok {
			want[text] = ""
		}
		return true
	})
	compareReference(t, "metrics.md", column(referenceRows(t, "metrics.md", "Rejection reasons"), 0, -1), want)
}

var rewrite = flag.Bool("rewrite", false, "write the generated lists into the pages")

func TestGeneratedLogMessages(t *testing.T) {
	want := map[string]string{}
	dirs := []string{".", "lease", "shard", "internal/attach/hints", "internal/engine", "internal/logs", "internal/engine/carrier",
		"internal/wire/seal", "internal/engine/requests", "internal/monitor", "internal/keyfile"}
	for _, dir := range dirs {
		for _, d := range declarations(t, dir) {
			ast.Inspect(d, func(n ast.Node) bool {
				level, message := logStatement(dir, n)
				if message == nil {
					return true
				}
				texts, ok := messageTexts(d, message)
				if !ok {
					t.Errorf("package %s logs a message that is not a constant: %#v", dir, message)
				}
				for _, text := range texts {
					want[strings.TrimPrefix(text, "nekton: ")] = strings.ToLower(level)
				}
				return true
			})
		}
	}
	var rows []string
	for message, level := range want {
		rows = append(rows, tables.Row{level, "`" + message + "`"}.String())
	}
	slices.Sort(rows)
	rows = slices.Insert(rows, 0, "| Level | Message |", "| --- | --- |")
	if err := tables.Generate("internal/logs/testdata/messages.md", rows, *rewrite); err != nil {
		t.Error(err)
	}
}

// logStatement returns the level and the message if n logs something: through a method of slog.Logger, a call with a slog level followed
// by the message, or, in the root package, a warning value or the function add that collects them.
func logStatement(dir string, n ast.Node) (level string, message ast.Expr) {
	if list, ok := n.(*ast.CompositeLit); ok && dir == "." && len(list.Elts) > 0 {
		if fmt.Sprint(list.Type) == "warning" {
			return "Warn", list.Elts[0]
		}
	}
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return "", nil
	}
	if dir == "." && fmt.Sprint(call.Fun) == "add" {
		return "Warn", call.Args[0]
	}
	if f, ok := call.Fun.(*ast.SelectorExpr); ok && slices.Contains([]string{"Debug", "Info", "Warn", "Error"}, f.Sel.Name) {
		return f.Sel.Name, call.Args[0]
	}
	for i, arg := range call.Args[:len(call.Args)-1] {
		if s, ok := arg.(*ast.SelectorExpr); ok && fmt.Sprint(s.X) == "slog" && strings.HasPrefix(s.Sel.Name, "Level") {
			return strings.TrimPrefix(s.Sel.Name, "Level"), call.Args[i+1]
		}
	}
	return "", nil
}

// messageTexts returns the constant texts that a message in the declaration d can have. A parameter or the field of a warning has none
// of its own: those are found where they are passed in.
func messageTexts(d ast.Decl, message ast.Expr) (texts []string, ok bool) {
	if text, ok := stringConstant(message); ok {
		return []string{text}, true
	}
	if field, ok := message.(*ast.SelectorExpr); ok {
		return nil, field.Sel.Name == "message"
	}
	variable, ok := message.(*ast.Ident)
	if !ok {
		return nil, false
	}
	assign := func(name, value ast.Expr) {
		if id, is := name.(*ast.Ident); is && id.Name == variable.Name {
			text, constant := stringConstant(value)
			texts, ok = append(texts, text), ok && constant
		}
	}
	ast.Inspect(d, func(n ast.Node) bool {
		if a, is := n.(*ast.AssignStmt); is {
			assign(a.Lhs[0], a.Rhs[0])
		}
		if v, is := n.(*ast.ValueSpec); is && len(v.Values) > 0 {
			assign(v.Names[0], v.Values[0])
		}
		return true
	})
	return texts, ok
}

// stringConstant evaluates a string literal, or a sum of them.
func stringConstant(e ast.Expr) (text string, ok bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		x, okX := stringConstant(e.X)
		y, okY := stringConstant(e.Y)
		return x + y, okX && okY
	}
	return "", false
}

func parseFile(t *testing.T, name string) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// declarations returns the top-level declarations of the package in dir, without its tests.
func declarations(t *testing.T, dir string) (all []ast.Decl) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			all = append(all, parseFile(t, name).Decls...)
		}
	}
	return all
}

// declaredNames returns the names of the variables or constants that d declares.
func declaredNames(d ast.Decl, kind token.Token) (names []string) {
	if g, ok := d.(*ast.GenDecl); ok && g.Tok == kind {
		for _, spec := range g.Specs {
			for _, name := range spec.(*ast.ValueSpec).Names {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// referenceRows returns the cells of all table rows under a second-level heading of a page, or on the whole page if heading is empty.
func referenceRows(t *testing.T, page, heading string) (rows [][]string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("docs", page))
	if err != nil {
		t.Fatal(err)
	}
	current := ""
	for line := range strings.SplitSeq(string(text), "\n") {
		line = strings.TrimSpace(line)
		if title, ok := strings.CutPrefix(line, "## "); ok {
			current = title
		}
		if strings.HasPrefix(line, "|") && (heading == "" || heading == current) {
			rows = append(rows, strings.Split(strings.Trim(line, "|"), "|"))
		}
	}
	return rows
}

// column maps each code span in the column key to the cell in the column value, or to "" if that is negative.
func column(rows [][]string, key, value int) map[string]string {
	code, cells := regexp.MustCompile("`([^`]+)`"), map[string]string{}
	for _, row := range rows {
		for _, span := range code.FindAllStringSubmatch(row[key], -1) {
			cells[span[1]] = ""
			if value >= 0 {
				cells[span[1]] = strings.TrimSpace(row[value])
			}
		}
	}
	return cells
}

func compareReference(t *testing.T, page string, documented, want map[string]string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got, ok := documented[name]; !ok {
			t.Errorf("docs/%s does not list %q", page, name)
		} else if got != want[name] {
			t.Errorf("docs/%s has %s for %q, want %s", page, got, name, want[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(documented)) {
		if _, ok := want[name]; !ok {
			t.Errorf("docs/%s lists %q, which does not exist", page, name)
		}
	}
}
