package main

import (
	"fmt"
	"go/types"
	"path"
	"regexp"
)

// implicitMethods matches the methods that encoders, fmt and slog call if a value has them.
const implicitMethods = `^(String|GoString|Error|Format|Scan|LogValue|IsZero|` +
	`(Marshal|Unmarshal).*|Append(Text|Binary)|Gob(En|De)code|(En|De)codeMsgpack|Codec(En|De)codeSelf)$`

// checkMethods reports the implicit methods that a type has gained. apidiff takes that for compatible, but it changes how the type is
// encoded or printed. A struct that embeds the type inherits the method, and silently loses its other fields.
func checkMethods(name string, before, now types.Type) (problems []error) {
	implicit := regexp.MustCompile(implicitMethods)
	all := types.NewMethodSet(types.NewPointer(now))
	for i := range all.Len() {
		method := all.At(i).Obj().Name()
		movedToValue := hasMethod(now, method) && !hasMethod(before, method)
		isGained := movedToValue || !hasMethod(types.NewPointer(before), method)
		if isGained && implicit.MatchString(method) && !isReleasedMethod(name, method) {
			problems = append(problems, fmt.Errorf("%s has gained the method %s, which encoders, fmt or slog call by themselves", name, method))
		}
	}
	return problems
}

func hasMethod(t types.Type, name string) bool { return types.NewMethodSet(t).Lookup(nil, name) != nil }

// isReleasedMethod reports whether a method has to stay although earlier releases lack it, because a later release has it.
func isReleasedMethod(name, method string) bool {
	switch path.Base(name) + "." + method {
	case "nekton.Config.Format", "nekton.Config.LogValue", "nekton.Node.Format", // since 0.2
		"memberlist.Config.Format", "replace.Config.Format", // since 0.2
		"report.Member.UnmarshalJSON",                            // since 0.3
		"report.Lease.MarshalJSON", "report.Lease.UnmarshalJSON", // since 0.4
		"gossip.Config.MarshalJSON": // since 0.8
		return true
	}
	return false
}
