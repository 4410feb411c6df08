package main

import (
	"context"
	"net/http"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

const pageHelp = `Serves a live dashboard of a running cluster: quorum, lease holders, findings, members and recent events.

  nekton page 10.0.0.7:7946

The dashboard listens on loopback only. To serve it from your application, use package status.
`

// showPage is nekton page.
func showPage(ctx context.Context, c *command) error {
	listen := c.String("listen", "127.0.0.1:7900", "loopback `address` to serve on; port 0 picks a free port")
	from, _, err := c.asking(ctx, pageHelp, operands{})
	if err != nil {
		return err
	}
	first, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	if _, err := from.Inspect(first, "", report.Question{Summary: true, NoValues: true}); err != nil {
		return unanswered(first, from, err)
	}
	return c.serve(ctx, *listen, "The dashboard", "/", func(string) http.Handler { return status.Handler(from) })
}
