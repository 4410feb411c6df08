package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nekton-go/nekton/internal/engine/carrier"
	"github.com/nekton-go/nekton/internal/keyfile"
)

// unexpectedOperand explains a word on the agent's command line that belongs to no flag. before are the words that precede it.
func unexpectedOperand(word string, before []string) error {
	before = append([]string{"", ""}, before...)
	last := before[len(before)-1]
	name, _, hasValue := strings.Cut(strings.TrimLeft(last, "-"), "=") // of the flag that the word follows
	isSwitch := strings.HasPrefix(last, "-") && !hasValue
	if !strings.HasPrefix(last, "-") {
		name = strings.TrimLeft(before[len(before)-2], "-")
	}
	_, notBool := strconv.ParseBool(word)
	isList := slices.Contains([]string{"join", "networks", "voters"}, name)
	isAddress := strings.Contains(word, ":") || carrier.IsIP(word)

	advice := "to join that node, use -join " + word
	switch {
	case keyfile.Redact(word) != word:
		word, advice = keyfile.Redact(word), "put all keys into the file of -keys"
	case isSwitch && notBool == nil:
		advice = fmt.Sprintf("to give %s a value, write %[1]s=%s", last, word)
	case isList && (strings.HasSuffix(last, ",") || !isAddress || name == "join"):
		advice = fmt.Sprintf("separate the items of -%s by commas, without spaces", name)
	}
	return usageError{fmt.Errorf("unexpected argument %q; %s", word, advice)}
}
