import {Record, hearsay, sends} from './record.js'
import {expand, until} from './story.js'

const second = 1e9

// The maximum number of recorded events, which need about 200 MB.
const most = 1e6

// The detail levels, which select the events that count as steps. Each level includes the previous ones.
const levels = ['nothing', 'events', 'packets', 'streams']

// A Playback moves through a scenario, continuously or step by step in either direction. It fetches events from the simulator on demand. A
// step is a command, message or event that is visible at the current detail level.
export class Playback {
  constructor(play) {
    this.play = play
    this.record = new Record()
    this.focus = [] // the events of the current step
    this.problem = '' // the latest simulator error
    this.waiting = Promise.resolve() // resolves when all pending requests have completed
    this.asked = 0 // number of pending requests
    this.target = 0 // the target time of a seek that is waiting for the simulator
    this.took = 0 // latency of the last request, in nanoseconds
    this.many = false // the last response had very many events
    this.load({lines: [], known: true})
  }

  // load resets playback to the start of a scenario.
  load(story) {
    this.begin(story, 0)
    this.live = false // true if playback is close to the end of the simulated time
    this.told = story.told || (story.lines.some(l => /^tell (packets|events)/.test(l.text)) ? 'story' : 'events')
  }

  get now() { return this.record.now }

  // over reports whether the current step is the end of the scenario.
  get over() { return this.focus[0]?.kind === 'line' && !this.story.lines[this.focus[0].count || 0] }

  // simulate requests the events up to the virtual time `end`.
  simulate(end) {
    const {story} = this
    if (this.record.moments.length > most) {
      this.problem = 'This run is too long for the browser. Use nekton sim to run it to the end.'
      return this.waiting
    }
    end = end > 1e6 ? Math.ceil(end / 1e6) * 1e6 : end // whole milliseconds keep the generated wait commands readable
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

  // longer returns the time span of the next request during a seek. The span grows until responses become large.
  longer(chunk) { return this.many ? chunk : 3 * chunk }

  // run advances playback by one animation frame at the given speed. It prefetches events so that the animation does not stall.
  run(frame, pace) {
    const to = Math.round(this.now + frame * pace), ahead = (5e7 + 1.5 * this.took) * pace
    if (this.record.end < to + ahead && !this.asked) this.simulate(to + 2 * ahead)
    this.focus = []
    this.record.moveTo(Math.min(to, this.record.end))
    this.live = this.record.end - this.now <= 3 * ahead
  }

  // catchUp jumps to the end of the simulated time if playback is close to it. A command that is added there needs no replay.
  async catchUp() {
    if (!this.live || this.focus.length) return
    await this.waiting
    this.record.moveTo(this.record.end)
  }

  // goTo seeks to a virtual time, and simulates up to it first if necessary.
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

  // skip seeks past the scenario's setup, to the command that turns tracing on.
  async skip() {
    const {story} = this, first = story.lines.findIndex(line => /^tell (packets|events)/.test(line.text))
    const begins = () => this.record.lines.find(m => (m.count || 0) === first)
    for (let chunk = second; first > 0 && !begins() && !this.problem && story === this.story; chunk = this.longer(chunk)) {
      await this.simulate(this.record.end + chunk)
    }
    await this.goTo((begins()?.at || 2) - 1)
  }

  // change inserts a command at the current time, and discards the rest of the scenario. A set or seed command restarts the scenario
  // instead. If the command fails, change restores the previous scenario and returns the error message.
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

  // begin switches to a scenario that is identical to the current one up to the time `now`.
  begin(story, now) {
    this.story = story
    this.fresh = true // the simulator has not received the new commands yet
    this.focus = []
    this.problem = ''
    if (now) this.record.cut(now)
    else this.record.clear()
  }

  // isStep reports whether stepping stops at event m.
  isStep(m) {
    const {lines, known, lesson} = this.story, line = lines[m.count || 0]
    if (m.kind === 'line') return line?.hidden ? false : line ? !/^(tell|wait|expect|set|seed) /.test(line.text) : known
    if (m.kind === 'wrong') return true
    if (m.kind === 'timer') return !!(m.took && lesson?.timers)
    if (m.kind === 'packet' && this.told === 'story' && lesson?.packets && !lesson.packets(m)) return false
    const told = levels.indexOf(this.told === 'story' ? this.tells(m) : this.told)
    return told >= ({packet: 2, more: 2, stream: 3}[m.kind] || (m.kind === 'belief' || m.kind === 'event' ? 1 : 4))
  }

  // tells returns the detail level set by the last tell command before event m.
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

  // stepBefore returns the index at which the last step before index i starts, or -1 if there is none.
  stepBefore(i) {
    const {moments} = this.record
    i = this.before(i)
    for (let earlier = i; (earlier = this.before(earlier)) >= 0 && together(moments[earlier], moments[i]);) i = earlier
    return i
  }

  // before returns the index of the last event before index i that belongs to a step, or -1 if there is none.
  before(i) {
    while (--i >= 0 && !this.isStep(this.record.moments[i]));
    return i
  }

  // showLine makes the latest command with this text the current step. It reports whether there is one.
  showLine(text) {
    const m = this.record.lines.findLast(m => this.story.lines[m.count || 0]?.text === text)
    if (m) this.show(m.index)
    return !!m
  }

  // show makes the step that starts at index i the current step.
  show(i) {
    this.focus = this.step(i)
    this.live = false
    this.record.moveTo(this.focus.at(-1).at)
  }

  // step returns the event at index i and the following events that belong to the same step.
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

// together reports whether two events belong to one step: a node sends the same message to several peers, several nodes count the same
// confirmation, or the same state change occurs at several nodes or for several members.
function together(a, b) {
  if (sends(a)) return a.at === b.at && a.from === b.from && a.what === b.what && a.kind === b.kind && a.fate === b.fate
  if (a.kind === 'timer') return b.kind === 'timer' && a.at === b.at && a.of === b.of && a.count === b.count && a.from === b.from
  return a.kind === 'belief' && b.kind === 'belief' && a.of !== a.by && b.of !== b.by && a.state === b.state && a.was === b.was &&
    hearsay(a) === hearsay(b) && Math.abs(a.at - b.at) < together.within && (a.of === b.of || a.by === b.by)
}
together.within = 1e7
