package lab

import (
	"embed"
	"io/fs"
	"path"
	"strings"

	"github.com/nekton-go/nekton/internal/lab/drawing"
)

//go:embed page
var page embed.FS

// Files returns the page's static files, with those of package drawing under drawing/.
func Files() fs.FS { return files{} }

type files struct{}

// Open implements [fs.FS].
func (files) Open(name string) (fs.File, error) {
	if inner, ok := strings.CutPrefix(name, "drawing/"); ok {
		return drawing.Files.Open(inner)
	}
	return page.Open(path.Join("page", name))
}
