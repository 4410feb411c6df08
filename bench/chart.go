package main

import (
	"errors"
	"fmt"
	"image/color"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"github.com/nekton-go/nekton/internal/lab/tables"
)

// chartedRows returns the labels of the chart's rows, from top to bottom.
func chartedRows() []string {
	return []string{
		"All member lists show a process crash",
		"All member lists show a host failure",
		"One metadata change reaches every node",
		"Idle: bytes per node and second",
		"{members} members, each 1 change/s: bytes per node and second",
		"{members} members, each 1 change/s: packets per node and second",
		"Heap per further member, with a value of 20 bytes",
	}
}

// chart draws those of the rows that are charted, as pairs of bars. Without such rows, it leaves the file alone.
func chart(file string, size sizes, rows []tables.Row) error {
	var labels []string
	var lengths [2]plotter.Values
	var figures [2]plotter.XYLabels
	for _, label := range slices.Backward(chartedRows()) { // the axis grows upwards
		at := slices.IndexFunc(rows, func(row tables.Row) bool { return row[0] == size.label(label) })
		if at < 0 {
			continue
		}
		cells := rows[at][1:]
		for i, cell := range cells {
			length := parseFigure(cell) / max(parseFigure(cells[0]), parseFigure(cells[1]))
			lengths[i] = append(lengths[i], length)
			addFigure(&figures[i], length, float64(len(labels)), cell)
		}
		labels = append(labels, size.label(label))
	}
	if len(labels) == 0 {
		return nil
	}
	p := newPlot(size.label("{members} complete nodes in virtual time: default LAN settings, no packet loss, values of 20 bytes\n") +
		"Shorter is better. Each pair of bars has its own linear scale.")
	for i, library := range []string{"memberlist", "nekton"} {
		const width = 12 // points
		bars, err := plotter.NewBarChart(lengths[i], width)
		if err != nil {
			return err
		}
		bars.Horizontal = true
		bars.Color = colorOf(i)
		bars.LineStyle.Width = 0
		bars.Offset = vg.Length(width/2 - i*width)
		p.Add(bars)
		p.Legend.Add(library, bars)
		if err := writeFigures(p, figures[i], vg.Point{X: 4, Y: bars.Offset - 3}, text.XLeft); err != nil {
			return err
		}
	}
	p.NominalY(labels...)
	p.HideX()
	p.X.Max = 1.55 // this leaves room for the legend
	return save(p, 24*vg.Centimeter, file)
}

// save writes a picture with a margin, which Plot.Save lacks. The file's extension selects the format.
func save(p *plot.Plot, width vg.Length, file string) error {
	const height, margin = 11 * vg.Centimeter, 3 * vg.Millimeter
	canvas, err := draw.NewFormattedCanvas(width, height, strings.ToLower(strings.TrimPrefix(filepath.Ext(file), ".")))
	if err != nil {
		return err
	}
	p.Draw(draw.Crop(draw.New(canvas), margin, -margin, margin, -margin))
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = canvas.WriteTo(out)
	return errors.Join(err, out.Close())
}

func newPlot(title string) *plot.Plot {
	plot.DefaultFont.Variant = "Sans"
	plotter.DefaultFont.Variant = "Sans"
	p := plot.New()
	p.Title.Text = title
	p.Title.Padding = 10
	p.Legend.Top = true
	return p
}

// colorOf returns the color of the peer (0) or of nekton (1).
func colorOf(i int) color.Color {
	return []color.RGBA{{R: 200, G: 90, B: 20, A: 255}, {R: 20, G: 90, B: 170, A: 255}}[i]
}

// parseFigure returns the seconds, bytes or count in a cell.
func parseFigure(cell string) (figure float64) {
	var unit string
	_, _ = fmt.Sscan(strings.NewReplacer("*", "", ",", "").Replace(cell), &figure, &unit) // a count has no unit
	return figure * map[string]float64{"": 1, "µs": 1e-6, "ms": 1e-3, "s": 1, "B": 1, "kB": 1e3, "MB": 1e6}[unit]
}

func addFigure(figures *plotter.XYLabels, x, y float64, cell string) {
	figures.XYs = append(figures.XYs, plotter.XY{X: x, Y: y})
	figures.Labels = append(figures.Labels, strings.Trim(cell, "*"))
}

func writeFigures(p *plot.Plot, figures plotter.XYLabels, offset vg.Point, alignment text.XAlignment) error {
	labels, err := plotter.NewLabels(figures)
	if err != nil {
		return err
	}
	labels.Offset = offset
	for i := range labels.TextStyle {
		labels.TextStyle[i].XAlign = alignment
	}
	p.Add(labels)
	return nil
}
