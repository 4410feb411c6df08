import {Record, sends} from './record.js'
import {expand, until} from './story.js'

const second = 1e9

// So many moments take some 200 MB.
const most = 1e6

// What may be a step: each level has those before it.
const levels = ['nothing', 'events', 'packets', 'streams']

// A Playback moves through a story: forward at some speed or from step to step, and back. It asks the simulator for what it does not
// know yet. A step is something that the story tells: a line, a packet, or an event.
export class Playback {
  constructor(play) {
    this.play = play
    this.record = new Record()
    this.focus = [] // the step that is shown
    this.problem = '' // with the simulator
    this.waiting = Promise.resolve() // until the simulator has answered
    this.asked = 0 // requests that were not answered
    this.target = 0 // the moment that the page wants to show, while the simulator has not come there
    this.took = 0 // the last answer, in nanoseconds
    this.many = false // it was a long one
    this.load({lines: [], known: true})
  }

  // load begins a story.
  load(story) {
    this.begin(story, 0)
    this.live = false // what the page shows is as good as the end of what is known
    this.told = story.told || (story.lines.some(l => /^tell (packets|events)/.test(l.text)) ? 'story' : 'events')
  }

  get now() { return this.record.now }

  // over: the step that is shown is the end of the story.
  get over() { return this.focus[0]?.kind === 'line' && !this.story.lines[this.focus[0].count || 0] }

  // simulate lets the story go on until a moment.
  simulate(end) {
    const {story} = this
    if (this.record.moments.length > most) {
      this.problem = 'This run is too long for the browser. Use nekton sim to run it to the end.'
      return this.waiting
    }
    end = end > 1e6 ? Math.ceil(end / 1e6) * 1e6 : end // whole milliseconds look better in a story
    this.asked++
    this.waiting = this.waiting.then(async () => {
      if (story !== this.story || end <= this.record.end && !this.fresh) return
      this.fresh = false
      const began = performance.now()
      const answer = await this.play({lines: story.lines.map(l => l.text), from: this.record.end, until: Math.max(end, this.record.end)})
      this.took = (performance.now() - began) * 1e6
      if (story === this.story) this.record.add(answer)
      this.many = answer.moments.length > 3e4
    }).catch(problem => {
      this.problem = `Simulator request failed: ${problem.message || problem}`
    }).finally(() => this.asked--)
    return this.waiting
  }

  // longer is how much to ask for next, if the page looks for something that comes later.
  longer(chunk) { return this.many ? chunk : 3 * chunk }

  // run moves on as a frame of the page has taken some time, at a pace. The simulator is a little ahead, so that nobody waits for it.
  run(frame, pace) {
    const to = Math.round(this.now + frame * pace), ahead = (5e7 + 1.5 * this.took) * pace
    if (this.record.end < to + ahead && !this.asked) this.simulate(to + 2 * ahead)
    this.focus = []
    this.record.moveTo(Math.min(to, this.record.end))
    this.live = this.record.end - this.now <= 3 * ahead
  }

  // catchUp goes to the end of what is known, if that is as good as now. What happens there needs no other run.
  async catchUp() {
    if (!this.live || this.focus.length) return
    await this.waiting
    this.record.moveTo(this.record.end)
  }

  // goTo moves to a moment, as soon as that is known.
  async goTo(now) {
    const {story} = this
    now = this.target = Math.round(now)
    for (let chunk = second; this.record.end < now && !this.problem && story === this.story; chunk = this.longer(chunk)) {
      await this.simulate(Math.min(now, this.record.end + chunk))
    }
    this.target = 0
    this.focus = []
    this.live = false
    this.record.moveTo(now)
  }

  // skip passes over what the story does not tell, which is how it comes to its beginning.
  async skip() {
    const {story} = this, first = story.lines.findIndex(line => /^tell (packets|events)/.test(line.text))
    const begins = () => this.record.lines.find(m => (m.count || 0) === first)
    for (let chunk = second; first > 0 && !begins() && !this.problem && story === this.story; chunk = this.longer(chunk)) {
      await this.simulate(this.record.end + chunk)
    }
    await this.goTo((begins()?.at || 2) - 1)
  }

  // change lets a line happen now. What was to come after this moment is forgotten. A setting begins the story anew. If there is
  // something wrong with the line, change returns what, and all is as before.
  async change(line) {
    await this.catchUp()
    const {now, story} = this, added = expand(line, story.lines).map(text => ({text, remark: ''}))
    const early = /^(set|seed) /.test(line) && !/^set Cluster /.test(line)
    const before = early ? story.lines : until(story.lines, this.record, now)
    this.begin({...story, known: false, lines: early ? [...added, ...before] : [...before, ...added]}, early ? 0 : now)
    await this.simulate(this.now || 1)
    const wrong = this.record.moments.find(m => m.kind === 'wrong' && this.story.lines[m.count || 0]?.text === line)
    if (!wrong) return this.problem
    this.begin(story, now)
    await this.goTo(now)
    return wrong.what
  }

  // begin goes on with another story, which is the same as the present one until now.
  begin(story, now) {
    this.story = story
    this.fresh = true // the simulator does not know its last lines
    this.focus = []
    this.problem = ''
    if (now) this.record.cut(now)
    else this.record.clear()
  }

  // isStep reports whether the page stops at something that has happened.
  isStep(m) {
    const {lines, known} = this.story, line = lines[m.count || 0]
    if (m.kind === 'line') return line?.hidden ? false : line ? !/^(tell|wait|expect|set|seed) /.test(line.text) : known
    if (m.kind === 'wrong') return true
    const told = levels.indexOf(this.told === 'story' ? this.tells(m) : this.told)
    return told >= ({packet: 2, more: 2, stream: 3}[m.kind] || (m.kind === 'belief' || m.kind === 'event' ? 1 : 4))
  }

  // tells is what the latest line with tell says.
  tells(m) {
    const line = this.record.line(m.index, l => /^tell /.test(this.story.lines[l.count || 0]?.text))
    return line ? this.story.lines[line.count || 0].text.slice(5) : 'events'
  }

  // forward shows the next step. It reports whether there is one.
  async forward() {
    const {story} = this
    let i = this.focus.length ? this.focus.at(-1).index + 1 : this.record.next
    for (let chunk = second / 10, quiet = this.record.end; story === this.story; chunk = Math.min(this.longer(chunk), 10 * second)) {
      for (; i < this.record.moments.length; i++) {
        if (this.isStep(this.record.moments[i])) {
          this.show(i)
          return true
        }
      }
      if (this.problem || this.record.end > quiet + 120 * second) break
      await this.simulate(this.record.end + chunk)
    }
    return false
  }

  back() {
    const i = this.stepBefore(this.focus.length ? this.focus[0].index : this.record.next)
    if (i >= 0) this.show(i)
    return i >= 0
  }

  // stepBefore is where the last step before a moment begins; -1 if there is none.
  stepBefore(i) {
    const {moments} = this.record
    i = this.before(i)
    for (let earlier = i; (earlier = this.before(earlier)) >= 0 && together(moments[earlier], moments[i]);) i = earlier
    return i
  }

  // before is the last thing before a moment that is a step, or part of one; -1 if there is none.
  before(i) {
    while (--i >= 0 && !this.isStep(this.record.moments[i]));
    return i
  }

  // showLine puts the latest line with these words into focus. It reports whether there is one.
  showLine(text) {
    const m = this.record.lines.findLast(m => this.story.lines[m.count || 0]?.text === text)
    if (m) this.show(m.index)
    return !!m
  }

  // show puts a step into focus.
  show(i) {
    this.focus = this.step(i)
    this.live = false
    this.record.moveTo(this.focus.at(-1).at)
  }

  // step is something that has happened, with what belongs to it.
  step(i) {
    const {moments} = this.record, step = [moments[i]]
    while (++i < moments.length && moments[i].at - step[0].at < together.within) {
      if (!this.isStep(moments[i])) continue
      if (!step.every(m => together(m, moments[i]))) break
      step.push(moments[i])
    }
    return step
  }
}

// together reports whether two steps are one: a node tells several others the same, or several nodes come to believe the same.
function together(a, b) {
  if (sends(a)) return a.at === b.at && a.from === b.from && a.what === b.what && a.kind === b.kind && a.fate === b.fate
  return a.kind === 'belief' && b.kind === 'belief' && a.of !== a.by && b.of !== b.by && a.state === b.state && a.was === b.was &&
    hearsay(a) === hearsay(b) && Math.abs(a.at - b.at) < together.within && (a.of === b.of || a.by === b.by)
}
together.within = 1e7

const hearsay = m => m.state === 'suspect' && m.from !== m.by
