// Command browser takes a screenshot of the lab or another page with headless Chromium. Its tests drive the lab and the dashboard as a user
// would.
//
//	go run . -out ../../../docs/internals/lab.png
//	go run . -out ../../../docs/status.png -url http://127.0.0.1:7900/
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

// root is the directory of the main module.
const root = "../../.."

// serve builds and starts nekton lab. It returns the page's URL and a function that stops the server.
func serve(ctx context.Context, binary string) (url string, stop func(), err error) {
	build := exec.CommandContext(ctx, "go", "build", "-o", binary, "./cmd/nekton")
	build.Dir = root
	build.Env = append(build.Environ(), "GOWORK=") // use the go.work of the root directory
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
	line, err := bufio.NewReader(out).ReadString('\n') // the server prints only this line
	if url = regexp.MustCompile(`http://\S+`).FindString(line); url == "" {
		stop()
		return "", nil, errors.Join(fmt.Errorf("nekton lab says %q", line), err)
	}
	return url, stop, nil
}

// open starts Chromium, with name resolution restricted to the loopback address.
func open(ctx context.Context) (page context.Context, end func()) {
	return chromedp.NewContext(ctx, chromedp.WithAllocatorOptions(append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.NoSandbox, // the sandbox is often unavailable in containers
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-domain-reliability", true),
	)...))
}

// show opens a scenario, and waits until playback has reached its starting time.
func show(url, story string) chromedp.Action[chromedp.Void] {
	return chromedp.Steps(
		chromedp.Navigate(url+"#"+story),
		chromedp.Poll[chromedp.Void](`document.body.dataset.ready === 'yes'`),
	)
}

// A screen is the emulated device and color scheme.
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
