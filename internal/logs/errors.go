package logs

import (
	"slices"
	"strings"
)

// JoinErrors is like errors.Join, but keeps the message on one line.
func JoinErrors(errs ...error) error {
	list := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return err == nil })
	if len(list) == 0 {
		return nil
	}
	return &joinedErrors{list}
}

type joinedErrors struct{ list []error }

func (e *joinedErrors) Unwrap() []error { return e.list }

func (e *joinedErrors) Error() string {
	texts := make([]string, len(e.list))
	for i, err := range e.list {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}
