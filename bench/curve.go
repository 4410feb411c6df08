package main

import (
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// curve draws the results of gossipSizeRows. Without those, it leaves the file alone.
func curve(file string, results []result) error {
	var figures [2]plotter.XYLabels
	var ticks plot.ConstantTicks
	for _, r := range results {
		if size := float64(r.RecordSize); size > 0 {
			ticks = append(ticks, plot.Tick{Value: size, Label: bytes(size)})
			for i, cell := range r.Cells {
				addFigure(&figures[i], size, parseFigure(cell), cell)
			}
		}
	}
	if len(ticks) == 0 {
		return nil
	}
	p := newPlot("Package gossip: 12 nodes on loopback, each with a heartbeat every 2 s\n" +
		"Bytes per node and second, with all headers. Both axes are logarithmic.")
	for i, library := range []string{"stand-in for libopenstorage/gossip", "nekton"} {
		line, dots, err := plotter.NewLinePoints(figures[i])
		if err != nil {
			return err
		}
		line.Color = colorOf(i)
		dots.GlyphStyle = draw.GlyphStyle{Color: colorOf(i), Radius: 3, Shape: draw.CircleGlyph{}}
		p.Add(line, dots)
		p.Legend.Add(library, line, dots)
		if err := writeFigures(p, figures[i], vg.Point{Y: vg.Length(9 - 24*i)}, text.XCenter); err != nil {
			return err
		}
	}
	p.Legend.Left = true
	p.X.Label.Text = "Size of a record"
	p.X.Scale = plot.LogScale{}
	p.X.Tick.Marker = ticks
	p.Y.Scale = plot.LogScale{}
	p.Y.Tick.Marker = plot.ConstantTicks{{Value: 1e3, Label: "1 kB"}, {Value: 1e4, Label: "10 kB"}, {Value: 1e5, Label: "100 kB"}}
	p.Y.Min /= 2
	p.Y.Max *= 2
	return save(p, 20*vg.Centimeter, file)
}
