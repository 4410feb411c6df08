package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// A reader is a simulated user of the page.
type reader struct {
	*testing.T
	page context.Context
	url  string
}

// The lab works both when nekton lab serves it and as a static site.
func TestLab(t *testing.T) {
	folder := t.TempDir()
	build := exec.Command("make", "-C", root, "lab", "LAB="+folder)
	build.Env = append(build.Environ(), "GOWORK=")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	files := httptest.NewServer(http.FileServer(http.Dir(folder)))
	defer files.Close()
	url, stop, err := serve(t.Context(), filepath.Join(folder, "nekton"))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	for _, test := range []struct {
		name, url string
		do        func(r *reader)
	}{
		{"fault injection, from the server", url, breaksACluster},
		{"fault injection, from files", files.URL + "/", breaksACluster},
		{"a lesson", url, learnsHowASuspectClearsItself},
		{"one fault under three rule sets", url, comparesRules},
		{"the chosen rules in the next lesson", url, keepsTheRules},
		{"a suspicion timer", url, watchesConfirmations},
		{"every step of every lesson", url, readsEveryStep},
		{"an exercise", url, solvesARiddle},
		{"another page", url, drawsAnyCluster},
	} {
		t.Run(test.name, func(t *testing.T) { read(t, test.url, test.do) })
	}
}

// read runs do in a new browser. An uncaught JavaScript exception fails the test.
func read(t *testing.T, url string, do func(r *reader)) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	page, end := open(ctx)
	defer end()
	err := chromedp.Listen(page, func(event any) {
		if thrown, ok := event.(*runtime.EventExceptionThrown); ok {
			t.Errorf("the page fails: %+v", thrown.ExceptionDetails.Exception)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	do(&reader{t, page, url})
}

func (r *reader) do(steps ...chromedp.Action[chromedp.Void]) {
	r.Helper()
	if err := chromedp.Do(r.page, steps...); err != nil {
		r.Fatal(err)
	}
}

// sees waits until an element that matches the CSS selector part contains text.
func (r *reader) sees(part, text string) {
	r.Helper()
	script := fmt.Sprintf("[...document.querySelectorAll(%q)].some(e => (e.getAttribute('aria-label') || e.textContent).includes(%q))",
		part, text)
	if err := chromedp.Do(r.page, chromedp.Poll[chromedp.Void](script, chromedp.WithPollingTimeout(20*time.Second))); err != nil {
		shown, _ := chromedp.Run(r.page, chromedp.Evaluate[string](fmt.Sprintf("document.querySelector(%q)?.outerHTML.slice(0, 800)", part)))
		r.Fatalf("%s never says %q, but %s: %v", part, text, shown, err)
	}
}

// step goes to the next step, and waits until the card shows it. The page may have to ask the simulator first.
func (r *reader) step() {
	r.Helper()
	const shown = `document.querySelector('#card').textContent`
	r.do(chromedp.Evaluate[chromedp.Void](`void (window.shownBefore = `+shown+`)`), click("#next"),
		chromedp.Poll[chromedp.Void](shown+` !== window.shownBefore`, chromedp.WithPollingTimeout(20*time.Second)))
}

// stepUntil steps until the title of the card contains text.
func (r *reader) stepUntil(text string) {
	r.Helper()
	for range 60 {
		r.step()
		title, err := chromedp.Run(r.page, chromedp.Evaluate[string](`document.querySelector('#card h2').textContent`))
		if err != nil || strings.Contains(title, text) {
			break
		}
	}
	r.sees("#card h2", text)
}

// choose selects a rule set.
func (r *reader) choose(rules string) {
	r.Helper()
	r.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(
		`Object.assign(document.querySelector('#rules'), {value: %q}).dispatchEvent(new Event('change'))`, rules)),
		chromedp.Poll[chromedp.Void](`document.body.dataset.ready === 'yes'`))
}

func click(part string) chromedp.Action[chromedp.Void] { return chromedp.Click(chromedp.CSS(part)) }

// The user kills a node, watches the suspicion spread, rewinds, and opens a link to the run.
func breaksACluster(r *reader) {
	r.do(screen{}.use(), show(r.url, "start+n0..n7;wait+3s@3"))
	r.sees("[data-name=n3]", "alive according to all peers")
	r.do(click("[data-name=n3]"), click("#actions button")) // Kill
	r.sees("[data-name=n3]", "killed")
	r.sees("[data-name=n3]", "suspect according to 7 of 7")
	r.sees("[data-name=n3]", "dead according to 7 of 7")
	r.sees("#view", "dead according to")
	link, err := chromedp.Run(r.page, chromedp.Evaluate[string]("location.hash"))
	if err != nil || !strings.Contains(link, "kill+n3") {
		r.Fatalf("the address has %q: %v", link, err)
	}

	r.do(chromedp.Evaluate[chromedp.Void](
		`const moment = document.querySelector('#moment'); moment.value = 2900; moment.dispatchEvent(new Event('input'))`))
	r.sees("[data-name=n3]", "alive according to all peers")

	r.do(click("#lines li:last-child button")) // kill n3
	r.sees("[data-name=n3]", "killed: alive according to all peers")

	r.do(show(r.url, "probe"), show(r.url, link[1:]+"@4"))
	r.sees("[data-name=n3]", "killed")
	r.sees("#lines", "kill n3")

	// The user can type any command. An invalid one leaves the scenario unchanged.
	r.do(chromedp.SendKeys(chromedp.CSS("#line input"), "kil n5\r"))
	r.sees("#problem", `unknown command "kil"`)
	r.do(chromedp.SetValue(chromedp.CSS("#line input"), ""), chromedp.SendKeys(chromedp.CSS("#line input"), "partition n5 from others\r"))
	r.sees("[data-name=n5]", "isolated")
	r.sees("#lines", "kill n3")
}

// The user picks the correct answer to an exercise, and sees the explanation.
func solvesARiddle(r *reader) {
	r.do(screen{}.use(), show(r.url, "4-the-stranger"))
	r.sees("[data-name=n5]", "unknown to all peers")
	r.do(chromedp.Evaluate[chromedp.Void](`for (const b of document.querySelectorAll('.answers button')) b.click()`))
	r.sees("#card h2", "the answer")
	r.sees("#lines", "set Cluster other")
}

// A lesson can be completed with the keyboard alone. It explains each step, and leads to the next lesson.
func learnsHowASuspectClearsItself(r *reader) {
	r.do(screen{phone: true, dark: true}.use(), show(r.url, "refutation"))
	for _, title := range []string{
		"pause b for 1500ms", "suspects b", "learn that b is suspect", "b refutes the suspicion", "mark b alive again",
	} {
		r.do(chromedp.KeyEvent(kb.ArrowRight))
		r.sees("#card h2", title)
	}
	r.sees("#card", "incarnation")
	r.do(chromedp.KeyEvent(kb.ArrowRight))
	r.sees("#card h2", "the answer")
	r.do(chromedp.KeyEvent(kb.ArrowRight))
	r.sees("#card h2", "Host failure")
	r.do(show(r.url, "crash"))
	r.sees("#card h2", "Process crash")
	r.do(chromedp.KeyEvent(kb.ArrowRight))
	r.sees("#card h2", "kill d")
	r.do(chromedp.KeyEvent(kb.ArrowRight))
	r.sees("#card h2", "a and c suspect d") // the first to see their idle connections close
	r.sees("#card", "has probably crashed") // its host refuses a connection
	r.do(click("#actions button"))
	r.sees("#card h2", "kill a")
}

// The selector replays a run at the same time under other rules, and restarts a lesson.
func comparesRules(r *reader) {
	r.do(screen{}.use(), show(r.url, "start+n0..n7;wait+10s;kill+n3@10.5"))
	r.sees("[data-name=n3]", "dead according to 7 of 7")
	r.choose("swim")
	r.sees("#lines", "set Rules swim")
	r.sees("#clock", "10.500 s")
	r.sees("[data-name=n3]", "killed: alive according to all peers")
	r.choose("nekton")
	r.sees("[data-name=n3]", "dead according to 7 of 7")

	r.do(show(r.url, "slow-member"))
	r.sees("#card h2", "A slow member")
	r.choose("swim")
	r.sees("#card h2", "A slow member")
	r.stepUntil("a declares")
	r.sees("#card", "SWIM's timeout is fixed")

	r.do(show(r.url, "set+Rules+lifeguard;start+a,b,c@1"))
	r.sees("#rules option:checked", "Lifeguard")
}

// A lesson ends with the answer for the chosen rules, which also apply to the next lesson and to a link.
func keepsTheRules(r *reader) {
	r.do(screen{phone: true}.use(), show(r.url, "lost-packet"))
	r.choose("swim")
	r.stepUntil("a pings b")
	r.sees("#card", "This packet is lost.")
	r.stepUntil("the answer")
	r.sees("#card", "starts an indirect probe")

	r.step()
	r.sees("#card h2", "Piggybacking")
	r.sees("#rules option:checked", "SWIM")
	r.do(chromedp.Poll[chromedp.Void](`location.hash === '#piggyback/swim' && document.body.dataset.ready === 'yes'`))
	r.stepUntil("f receives the metadata of a, piggybacked")
	r.sees("[data-name=f]", "updated")
}

// Each confirmation shortens the timer that is drawn, and the timer is gone when the suspect is dead.
func watchesConfirmations(r *reader) {
	const timers = "#ring canvas[role=img]"
	r.do(screen{}.use(), show(r.url, "host-failure/lifeguard"))
	r.stepUntil("c suspects d")
	r.sees(timers, "at c for d: 24.0 s")
	r.stepUntil("c counts e's confirmation")
	r.sees(timers, "at c for d: 13.5 s")
	r.stepUntil("c counts a's confirmation")
	r.sees(timers, "at c for d: 6.2 s")
	r.do(click("#back"))
	r.sees(timers, "at c for d: 12.2 s")
	r.stepUntil("the answer")
	r.sees(timers, "none")
}

// In each lesson and under each rule set, no step's text contradicts the events that it stands for.
func readsEveryStep(r *reader) {
	r.do(show(r.url, "probe"))
	faults, err := chromedp.Run(r.page, chromedp.Evaluate[string](`(async () => {
		const modules = ['simulator', 'playback', 'story', 'lessons', 'explain', 'causes'].map(name => import('/' + name + '.js'))
		const {texts, play, Playback, read, teach, under, explain, context} = Object.assign({}, ...await Promise.all(modules))
		const {stories, variants} = await texts(), faults = []
		const lessons = stories.map(s => teach(read(s.name, s.text), variants)).filter(story => story.lesson)
		for (const lesson of lessons) for (const rules of ['swim', 'lifeguard', 'nekton']) {
			const playback = new Playback(play)
			playback.load(under(lesson, rules))
			await playback.skip()
			while (await playback.forward() && !playback.over) {
				const step = playback.focus, [first] = step
				if (first.kind === 'line') continue
				const {title, text} = explain(step, context(playback.record, first), rules), words = title + '. ' + text
				const isWrong = /undefined|NaN|Scenario error/.test(words) ||
					first.fate && /knows that|shows|succeeded/.test(text) ||
					/ declares? /.test(title) && step.some(m => m.from !== m.by || m.was !== 'suspect') ||
					/ adds? .* list$/.test(title) && step.some(m => m.was) ||
					/ alive again/.test(title) && step.some(m => m.was !== 'suspect')
				if (isWrong) faults.push(lesson.name + ' under ' + rules + ': ' + words)
			}
			if (!playback.over) faults.push(lesson.name + ' under ' + rules + ' has no end')
		}
		return lessons.length ? faults.join('\n') : 'there are no lessons'
	})()`, chromedp.EvalAwaitPromise))
	if err != nil || faults != "" {
		r.Errorf("%s\n%v", faults, err)
	}
}

// The visualization depends only on the data structure that package drawing documents, so other pages can reuse it.
func drawsAnyCluster(r *reader) {
	r.do(screen{}.use(), show(r.url, "probe"), chromedp.Evaluate[chromedp.Void](`(async () => {
		const {Ring} = await import('/drawing/ring.js'), {Beliefs} = await import('/drawing/beliefs.js')
		const cluster = {version: 1, nodes: [
			{name: 'x', runs: true, note: '', holds: {y: 'suspect'}, values: {}, reads: {}},
			{name: 'y', runs: true, note: 'slow', holds: {x: 'alive'}, values: {}, reads: {}},
		]}
		document.body.insertAdjacentHTML('beforeend', '<div id="other" class="ring"></div><canvas id="table"></canvas>')
		new Ring(document.querySelector('#other'), {onPick() {}}).draw(cluster)
		new Beliefs(document.querySelector('#table'), {onPick() {}}).draw(cluster)
	})()`, chromedp.EvalAwaitPromise))
	r.sees("#other [data-name=y]", "y, slow: suspect according to 1 of 1")
	r.sees("#other [data-name=x]", "alive according to all peers")

	// Long pod names must not be clipped.
	r.do(chromedp.Evaluate[chromedp.Void](`(async () => {
		const {Ring} = await import('/drawing/ring.js'), element = document.querySelector('#other'), box = e => e.getBoundingClientRect()
		const nodes = ['a', 'WWW-MWMWMWMW-WWMWM', 'b', 'web-frontend-7d9f8b6c5-x2k4j'].map(name => ({name, runs: true, note: '', holds: {}}))
		element.replaceChildren()
		const ring = new Ring(element, {onPick() {}}), cut = []
		for (const [width, height] of [[600, 600], [1200, 400]]) {
			Object.assign(element.style, {width: width + 'px', height: height + 'px'})
			ring.draw({version: 1, nodes})
			const page = box(element), out = b => b.left < page.left || b.right > page.right || b.top < page.top || b.bottom > page.bottom
			cut.push(...[...element.querySelectorAll('b')].filter(b => out(box(b))).map(b => b.textContent))
		}
		element.ariaLabel = 'these names are cut: ' + (cut.join() || 'none')
	})()`, chromedp.EvalAwaitPromise))
	r.sees("#other", "these names are cut: none")
}
