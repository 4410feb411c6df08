package logs

import (
	"errors"
	"fmt"
)

// JoinErrors is like errors.Join, but keeps the message on one line.
func JoinErrors(a, b error) error {
	if a == nil || b == nil {
		return errors.Join(a, b)
	}
	return fmt.Errorf("%w; %w", a, b)
}
