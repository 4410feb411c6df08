package main

import (
	"image/color"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// chart draws the convergence times of memberlist and nekton: a dot at the median, and a line from there to the maximum. The file's
// extension, such as .png, selects the format.
func chart(file string, lives [2]life) error {
	plot.DefaultFont.Variant = "Sans"
	p := plot.New()
	p.Title.Text = "Convergence time in seconds: median (dot) and maximum"
	p.X.Scale, p.X.Tick.Marker, p.X.Min, p.X.Max = plot.LogScale{}, plot.LogTicks{Prec: -1}, 0.001, 100
	p.NominalY("Process crash", "Mass start", "Metadata update")
	p.Y.Min, p.Y.Max, p.Legend.Top, p.Legend.Left = -0.5, 3, true, true
	p.Add(plotter.NewGrid())
	colours := [2]color.Color{color.RGBA{R: 200, G: 90, B: 20, A: 255}, color.RGBA{R: 20, G: 90, B: 170, A: 255}}
	for i, library := range []string{"memberlist", "nekton"} {
		for row, times := range [][]float64{lives[i].deaths, lives[i].joins, lives[i].values} {
			y := float64(row) + 0.15 - 0.3*float64(i)
			line, err := plotter.NewLine(plotter.XYs{{X: median(times), Y: y}, {X: slices.Max(times), Y: y}})
			if err != nil {
				return err
			}
			dot, err := plotter.NewScatter(plotter.XYs{{X: median(times), Y: y}})
			if err != nil {
				return err
			}
			line.Color, line.Width = colours[i], vg.Points(3)
			dot.GlyphStyle = draw.GlyphStyle{Color: colours[i], Radius: vg.Points(5), Shape: draw.CircleGlyph{}}
			if p.Add(line, dot); row == 0 {
				p.Legend.Add(library, line, dot)
			}
		}
	}
	return p.Save(20*vg.Centimeter, 8*vg.Centimeter, file)
}
