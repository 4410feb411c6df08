package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// ErrMistypedVoters is the error of [CheckMistyped].
var ErrMistypedVoters = errors.New("give each voter an entry of its own, without spaces or quotes around it")

// CheckMistyped returns an error if a list of voters was split badly, as strings.Split does with "a, b" or with a final line end. Such a
// cluster has quorum at first, and loses it with the first failure. self is this node's name. Trimming is no remedy: nodes with and without
// it would have different lists.
func CheckMistyped(voters []string, self string) error {
	for _, voter := range voters {
		parts := strings.FieldsFunc(voter, isSeparator)
		hasRemnant := strings.TrimFunc(voter, isSeparator) != voter || strings.ContainsAny(voter, "\r\n") ||
			strings.Count(voter, "[") != strings.Count(voter, "]")

		// A name may contain a space or a comma, so that alone proves nothing.
		hidesSelf := slices.Contains(parts, self) && !slices.Contains(voters, self)
		isWholeList := len(voters) == 1 && len(parts) > 2
		if voter != self && (hasRemnant || hidesSelf || isWholeList) {
			return fmt.Errorf("the voter %.64q looks mistyped; %w", voter, ErrMistypedVoters)
		}
	}
	return nil
}

func isSeparator(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;\"'\ufeff", r) }
