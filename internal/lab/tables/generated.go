package tables

import (
	"fmt"
	"os"
	"strings"
)

// Generate checks that the block of a page that has the mark "make docs" consists of the lines. With rewrite, it writes them there.
func Generate(file string, lines []string, rewrite bool) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	page := Page(text)
	if err := page.Rewrite("make docs", func([]string) []string { return lines }); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	if page == Page(text) {
		return nil
	}
	if !rewrite {
		return fmt.Errorf("%s is out of date; run make docs, which writes:\n%s", file, strings.Join(lines, "\n"))
	}
	return os.WriteFile(file, []byte(page), 0o644)
}
