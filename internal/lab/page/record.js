// A Record holds the event log of a run, and the cluster's state at the playback time. It rewinds by undoing events.
export class Record {
  constructor() { this.clear() }

  clear() {
    this.moments = []
    this.end = 0 // the virtual time up to which the scenario has been simulated
    this.now = 0
    this.next = 0 // index of the first event that has not been applied
    this.longest = 1e6 // the longest transit time of any message, in nanoseconds
    this.lines = [] // the events that mark the start of a command
    this.cluster = {nodes: [], version: (this.cluster?.version || 0) + 1}
    this.byName = new Map()
  }

  // add appends the events of a simulator response. If the scenario was replayed, they replace the log.
  add(answer) {
    if (answer.again) {
      const now = this.now
      this.clear()
      this.now = now
    }
    for (const m of answer.moments) {
      m.index = this.moments.length
      this.moments.push(m)
      if (m.kind === 'line') this.lines.push(m)
      if (m.took > this.longest) this.longest = m.took
    }
    this.end = answer.now
    this.moveTo(Math.min(this.now, this.end))
  }

  // cut discards the events after the time `now`.
  cut(now) {
    this.moveTo(now)
    this.moments.length = this.next
    this.lines = this.lines.filter(m => m.index < this.next)
    this.end = now
  }

  moveTo(now) {
    const {moments} = this
    while (this.next < moments.length && moments[this.next].at <= now) this.apply(moments[this.next++])
    while (this.next > 0 && moments[this.next - 1].at > now) this.undo(moments[--this.next])
    this.now = now
  }

  node(name) {
    let node = this.byName.get(name)
    if (!node) {
      node = {name, runs: false, note: '', holds: {}, timers: {}, values: {}, reads: {}}
      this.byName.set(name, node)
      this.cluster.nodes.push(node)
    }
    return node
  }

  apply(m) {
    if (m.kind === 'belief') {
      this.node(m.by).holds[m.of] = m.state
    } else if (m.kind === 'timer') {
      const {timers} = this.node(m.by)
      m.was = timers[m.of]
      timers[m.of] = m.ends && {ends: m.ends, since: m.was?.since || m.at, latest: Math.max(m.ends, m.was?.latest || 0)}
    } else if (m.kind === 'value') {
      const by = this.node(m.by), reads = by.reads[m.of] ||= {}
      m.was = reads[m.key]
      reads[m.key] = m.count
      if (m.by === m.of) by.values = reads
    } else if (m.kind === 'node') {
      m.unknown = !this.byName.has(m.by)
      const node = this.node(m.by)
      m.was = {...node}
      Object.assign(node, {runs: !!m.runs, note: note(m), quorum: m.quorum})
      if (m.new) Object.assign(node, {holds: {}, timers: {}, values: {}, reads: {}})
    } else return
    this.cluster.version++
  }

  undo(m) {
    if (m.kind === 'belief') {
      const {holds} = this.node(m.by)
      if (m.was) holds[m.of] = m.was
      else delete holds[m.of]
    } else if (m.kind === 'timer') {
      this.node(m.by).timers[m.of] = m.was
    } else if (m.kind === 'value') {
      this.node(m.by).reads[m.of][m.key] = m.was
    } else if (m.kind === 'node') {
      Object.assign(this.node(m.by), m.was)
      if (m.unknown) {
        this.byName.delete(m.by)
        this.cluster.nodes.pop()
      }
    } else return
    this.cluster.version++
  }

  // moving returns the messages in transit, with their progress from 0 to 1. Each stays visible for at least `least` nanoseconds.
  moving(least) {
    const all = [], longest = Math.max(least, this.longest)
    for (let i = this.next - 1; i >= 0 && this.moments[i].at > this.now - longest && all.length < 400; i--) {
      const m = this.moments[i]
      if (!sends(m)) continue
      const share = (this.now - m.at) / Math.max(least, m.took || 0)
      if (share < 1) all.push({m, share})
    }
    return all
  }

  // line returns the last command that started before the event index `before` and satisfies test.
  line(before = this.next, test = () => true) { return this.lines.findLast(m => m.index < before && test(m)) }

  // latest returns the last event before the index `before` that satisfies test.
  latest(test, before = this.next) {
    for (let i = before - 1; i >= 0; i--) if (test(this.moments[i])) return this.moments[i]
  }
}

// sends reports whether an event is a UDP or TCP message.
export const sends = m => m.kind === 'packet' || m.kind === 'stream'

// hearsay reports whether a node has received an accusation instead of making it. Its own dead update can come back to it too.
export const hearsay = m => /suspect|dead/.test(m.state) && m.from !== m.by || m.state === 'dead' && m.was !== 'suspect'

const notes = {kill: 'killed', poweroff: 'powered off', leave: 'left'}

function note(m) {
  const quorum = m.runs && /NOT_IN_QUORUM/.test(m.quorum) ? 'no quorum' : ''
  return [notes[m.state] || m.state, quorum].filter(Boolean).join(', ')
}
