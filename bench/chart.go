package main

import (
	"image/color"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// chart draws the medians of the charted rows. Without such rows, it leaves the file alone.
func chart(file string, results []result) error {
	var labels []string
	var dots [2]plotter.XYs
	for _, r := range slices.Backward(results) { // the axis grows upwards
		if r.Seconds[0] > 0 && r.Seconds[1] > 0 {
			for i := range dots {
				dots[i] = append(dots[i], plotter.XY{X: r.Seconds[i], Y: float64(len(labels)) + 0.12 - 0.24*float64(i)})
			}
			labels = append(labels, r.Label)
		}
	}
	if len(labels) == 0 {
		return nil
	}
	plot.DefaultFont.Variant = "Sans"
	p := plot.New()
	p.Title.Text = "Median time in seconds"
	p.X.Scale, p.X.Tick.Marker, p.X.Min, p.X.Max = plot.LogScale{}, plot.LogTicks{Prec: -1}, 0.001, 100
	p.NominalY(labels...)
	p.Y.Min, p.Y.Max, p.Legend.Top, p.Legend.Left = -0.5, float64(len(labels)), true, true
	p.Add(plotter.NewGrid())
	colors := [2]color.Color{color.RGBA{R: 200, G: 90, B: 20, A: 255}, color.RGBA{R: 20, G: 90, B: 170, A: 255}}
	for i, library := range []string{"memberlist", "nekton"} {
		scatter, err := plotter.NewScatter(dots[i])
		if err != nil {
			return err
		}
		scatter.GlyphStyle = draw.GlyphStyle{Color: colors[i], Radius: vg.Points(5), Shape: draw.CircleGlyph{}}
		p.Add(scatter)
		p.Legend.Add(library, scatter)
	}
	return p.Save(22*vg.Centimeter, 8*vg.Centimeter, file)
}
