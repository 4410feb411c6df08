package main

import (
	"context"
	"net/http"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

const pageHelp = `Shows a running cluster on a page for your browser: who believes what of whom, what is wrong, and why.

  nekton page 10.0.0.7:7946

The page is for this machine only. A program has it in its own server by package status.
`

// showPage is nekton page.
func showPage(ctx context.Context, c *command) error {
	listen := c.String("listen", "127.0.0.1:7900", "the `address` of the page, on a loopback interface; port 0 is any free one")
	cfg, _, err := c.asking(ctx, pageHelp, 0)
	if err != nil {
		return err
	}
	first, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	if _, err := cfg.Inspect(first, "", report.Question{Summary: true, NoValues: true}); err != nil {
		return unanswered(first, &cfg, err)
	}
	return c.serve(ctx, *listen, "The cluster", "/", func(string) http.Handler { return status.Handler(cfg) })
}
