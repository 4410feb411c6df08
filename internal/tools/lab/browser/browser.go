// Command browser takes a picture of the lab or of another page, as headless Chromium shows it. Its tests use the lab, and the page of
// a running cluster, as somebody in front of it does.
//
//	go run . -out ../../../../docs/lab.png
//	go run . -out ../../../../docs/status.png -url http://127.0.0.1:7900/
//
// It needs Chromium: apt-get install chromium.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"syscall"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// root is the folder of the main module.
const root = "../../../.."

// serve builds and runs nekton lab. It returns the address of the page, and a function that ends the lab.
func serve(ctx context.Context, binary string) (url string, stop func(), err error) {
	build := exec.CommandContext(ctx, "go", "build", "-o", binary, "./cmd/nekton")
	build.Dir = root
	build.Env = append(build.Environ(), "GOWORK=") // that of the folder
	if out, err := build.CombinedOutput(); err != nil {
		return "", nil, fmt.Errorf("%w\n%s", err, out)
	}
	lab := exec.Command(binary, "lab", "-listen", "127.0.0.1:0")
	out, err := lab.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := lab.Start(); err != nil {
		return "", nil, err
	}
	stop = func() {
		_ = lab.Process.Signal(syscall.SIGTERM)
		_ = lab.Wait()
	}
	line, err := bufio.NewReader(out).ReadString('\n') // it says nothing more
	if url = regexp.MustCompile(`http://\S+`).FindString(line); url == "" {
		stop()
		return "", nil, errors.Join(fmt.Errorf("nekton lab says %q", line), err)
	}
	return url, stop, nil
}

// open starts Chromium, which reaches this machine alone.
func open(ctx context.Context) (page context.Context, end func()) {
	return chromedp.NewContext(ctx, chromedp.WithAllocatorOptions(append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.NoSandbox, // of which a container often has none
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-domain-reliability", true),
	)...))
}

// show opens the page with a story, and waits until it stands at its moment.
func show(url, story string) chromedp.Action[chromedp.Void] {
	return chromedp.Steps(
		chromedp.Navigate(url+"#"+story),
		chromedp.Poll[chromedp.Void](`document.body.dataset.ready === 'yes'`),
	)
}

// A screen is what somebody looks at the page with.
type screen struct{ dark, phone bool }

func (s screen) use() chromedp.Action[chromedp.Void] {
	scheme := "light"
	if s.dark {
		scheme = "dark"
	}
	size := chromedp.EmulateViewport(1280, 900)
	if s.phone {
		size = chromedp.EmulateViewport(390, 844, chromedp.EmulateMobile, chromedp.EmulateScale(2))
	}
	return chromedp.Steps(size, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
		return err
	}))
}
