package main

import (
	"context"
	"flag"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/chromedp/chromedp"
)

func main() {
	out := flag.String("out", "lab.png", "the `file` of the picture")
	story := flag.String("story", "start+n0..n11;wait+10s;kill+n7@10.001", "what to show, as in a link")
	steps := flag.Int("steps", 2, "how many steps to go on from there")
	size := flag.String("size", "desk", "desk or phone")
	dark := flag.Bool("dark", false, "on a dark screen")
	url := flag.String("url", "", "a `page` that is served already, such as that of nekton page, in place of the lab")
	flag.Parse()
	s := screen{phone: *size == "phone", dark: *dark}
	var err error
	if *url != "" {
		err = take(*out, s.use(), chromedp.Navigate(*url), chromedp.Sleep(5*time.Second))
	} else {
		err = takeLab(*out, *story, *steps, s)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// takeLab takes a screenshot of a scenario in the lab.
func takeLab(out, story string, steps int, s screen) error {
	folder, err := os.MkdirTemp("", "lab")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	url, stop, err := serve(context.Background(), filepath.Join(folder, "nekton"))
	if err != nil {
		return err
	}
	defer stop()
	actions := []chromedp.Action[chromedp.Void]{s.use(), show(url, story)}
	for range steps {
		actions = append(actions, chromedp.Click(chromedp.CSS("#next")), chromedp.Sleep(500*time.Millisecond))
	}
	return take(out, append(actions, chromedp.Sleep(time.Second))...) // lets animations finish
}

// take runs the browser actions, and writes a screenshot to the file out.
func take(out string, actions ...chromedp.Action[chromedp.Void]) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	page, end := open(ctx)
	defer end()
	if err := chromedp.Do(page, actions...); err != nil {
		return err
	}
	picture, err := chromedp.Run(page, chromedp.CaptureScreenshot())
	if err != nil {
		return err
	}
	return os.WriteFile(out, picture, 0o644)
}
