package main

import (
	"bytes"
	"image/color"
	"math"
	"os"
	"strconv"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
)

// A panel has a series for each rule set, and these.
const (
	publishedModel = ruleSets + iota // a dashed line
	publishedData                    // points without a line
	upperBound                       // a gray line behind a measured minimum
	seriesKinds
)

// A panel is one plot of a figure.
type panel struct {
	title, x, y string
	yMin, yMax  float64 // the axis covers at least this range
	logX        bool    // with a tick at each point, and the legend on the left
	steps       bool    // a step function without a legend
	series      [seriesKinds]plotter.XYs
}

func (p *panel) add(series int, x, y float64) {
	p.series[series] = append(p.series[series], plotter.XY{X: x, Y: y})
}

// A style is the look of a series, the same in all figures.
type style struct {
	series int
	name   string
	color  color.RGBA
	shape  draw.GlyphDrawer // nil: no points
	radius vg.Length        // they differ, so that equal values stay visible
}

// styles are in drawing order.
func styles() []style {
	return []style{
		{upperBound, "", color.RGBA{170, 170, 170, 255}, nil, 0},
		{publishedModel, "published, analysis", color.RGBA{0, 0, 0, 255}, nil, 0},
		{publishedData, "published, measured", color.RGBA{0, 0, 0, 255}, draw.CrossGlyph{}, 4},
		{swim, ruleName(swim), color.RGBA{200, 90, 20, 255}, draw.SquareGlyph{}, 6},
		{lifeguard, ruleName(lifeguard), color.RGBA{0, 140, 100, 255}, draw.RingGlyph{}, 4.5},
		{nekton, ruleName(nekton), color.RGBA{20, 90, 170, 255}, draw.CircleGlyph{}, 2.5},
	}
}

// drawFigure writes rows of panels to a PNG file.
func drawFigure(file string, figure [][]panel) error {
	plot.DefaultFont.Variant = "Sans"
	plots := make([][]*plot.Plot, len(figure))
	for i, panels := range figure {
		for _, p := range panels {
			drawn, err := p.plot()
			if err != nil {
				return err
			}
			plots[i] = append(plots[i], drawn)
		}
	}
	image, pad := vgimg.New(26*vg.Centimeter, vg.Length(6+4*len(figure))*vg.Centimeter), 4*vg.Millimeter
	tiles := draw.Tiles{
		Rows: len(figure), Cols: len(figure[0]), PadX: pad, PadY: pad, PadTop: pad, PadBottom: pad, PadLeft: pad, PadRight: pad,
	}
	for i, canvases := range plot.Align(plots, tiles, draw.New(image)) {
		for j, canvas := range canvases {
			plots[i][j].Draw(canvas)
		}
	}
	var png bytes.Buffer
	if _, err := (vgimg.PngCanvas{Canvas: image}).WriteTo(&png); err != nil {
		return err
	}
	return os.WriteFile(file, png.Bytes(), 0o644)
}

func (p panel) plot() (*plot.Plot, error) {
	out := plot.New()
	out.Title.Text, out.X.Label.Text, out.Y.Label.Text = p.title, p.x, p.y
	out.Y.Min, out.Y.Max, out.Legend.Top, out.Legend.Left = p.yMin, p.yMax, true, p.logX
	out.X.Tick.Marker, out.Y.Tick.Marker = plot.TickerFunc(wholeTicks), plot.TickerFunc(wholeTicks)
	out.Legend.Padding = 2
	if p.logX {
		var ticks plot.ConstantTicks
		for _, point := range p.series[swim] {
			ticks = append(ticks, wholeTick(point.X))
		}
		out.X.Scale, out.X.Tick.Marker = plot.LogScale{}, ticks
	}
	for _, s := range styles() {
		if len(p.series[s.series]) == 0 {
			continue
		}
		line, points, err := plotter.NewLinePoints(p.series[s.series])
		if err != nil {
			return nil, err
		}
		line.Color, line.Width = s.color, vg.Points(1.5)
		points.GlyphStyle = draw.GlyphStyle{Color: s.color, Shape: s.shape, Radius: s.radius}
		switch {
		case p.steps:
			line.StepStyle = plotter.PostStep
			out.Add(line)
		case s.series == publishedModel:
			line.Dashes = []vg.Length{4, 3}
			out.Add(line)
			out.Legend.Add(s.name, line)
		case s.series == publishedData:
			out.Add(points)
			out.Legend.Add(s.name, points)
		default:
			out.Add(line, points)
			out.Legend.Add(s.name, line, points)
		}
	}
	if !p.steps {
		out.Y.Max *= 1.2 // room for the legend
	}
	return out, nil
}

func wholeTick(v float64) plot.Tick { return plot.Tick{Value: v, Label: strconv.Itoa(int(v))} }

// wholeTicks returns a few ticks at the multiples of 1, 2, 5, 10, 20 and so on.
func wholeTicks(low, high float64) (ticks []plot.Tick) {
	step := 1.0
	for i := 0; high-low > 6*step; i++ {
		step *= []float64{2, 2.5, 2}[i%3]
	}
	for v := math.Ceil(low/step) * step; v <= high; v += step {
		ticks = append(ticks, wholeTick(v))
	}
	return ticks
}
