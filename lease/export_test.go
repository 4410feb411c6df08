package lease

import (
	"bytes"

	"github.com/nekton-go/nekton"
)

// HideSummaries makes a voter answer as those of releases 0.6 to 0.9 do.
func HideSummaries(l *Leases) {
	l.node.Handle(topic, func(m nekton.Message) ([]byte, error) {
		response, err := l.handle(m)
		return bytes.Replace(response, []byte(`,"Summaries":true`), nil, 1), err
	})
}
