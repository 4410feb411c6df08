import {sends} from './record.js'

// The simulator does not report causality, so this file infers it: a packet is taken to be the cause of the events that occur at its
// receiver at the exact time of its arrival.

// cause returns the message whose arrival triggered event m, if there is one.
export function cause({moments, longest}, m) {
  for (let i = m.index - 1; i >= 0 && moments[i].at >= m.at - longest; i--) {
    const p = moments[i]
    if (sends(p) && p.to === m.by && !p.fate && p.at + p.took === m.at) return p
  }
}

// attempts returns the unanswered pings and connection attempts from `by` to `of` in the two seconds before an event.
export function attempts({moments}, {index, at, by, of}) {
  const sent = []
  for (let i = index - 1; i >= 0 && moments[i].at > at - 2e9; i--) {
    const p = moments[i]
    if (p.kind === 'packet' && p.from === of && p.to === by) break // the target's most recent packet
    if (sends(p) && p.from === by && p.to === of && /^(ping|connect)/.test(p.what)) sent.unshift(p)
  }
  return sent
}

// motion returns the messages to animate for m: m itself if it is a message, otherwise the messages that caused it or result from it.
export function motion(record, m) {
  if (sends(m)) return [m]
  if (m.kind !== 'belief' && m.kind !== 'event') return []
  if (m.state === 'suspect' && m.from === m.by) return attempts(record, m).filter(p => p.kind === 'packet').slice(-1)
  if (m.by === m.of) return record.moments.slice(m.index, m.index + 50).filter(p => p.kind === 'packet' && p.at === m.at && p.from === m.by)
  const packet = cause(record, m)
  return packet ? [packet] : []
}

// cuts returns the links that a partition command blocks, in the form of lost packets so that they can be drawn.
export function cuts(m, text, names) {
  const [, verb, some, rest] = /^(cut|split|partition) (\S+) (?:to|from) (\S+)/.exec(text) || []
  if (!verb) return []
  const from = some.split(','), to = rest === 'others' ? names.filter(name => !from.includes(name)) : rest.split(',')
  const all = from.flatMap(a => to.map(b => ({...m, from: a, to: b, what: '', fate: 'lost'})))
  if (all.length === 1) all[0].what = 'blocked'
  return all.length > 60 ? [] : all // more would hide the nodes
}

// context returns the facts needed to explain m:
//
//   because      the message that triggered it
//   unanswered   for a message, the number of unanswered pings to the same node
//   asked        for a message, whether a ping-req goes to the same node at the same time
//   unlisted     for a message, whether its sender does not list the receiver as live
//   refused      for a suspicion, whether the suspect's host refused a connection
//   accusation   for a refutation, the state in which a peer last held the member
export function context(record, m) {
  if (m.kind === 'belief') {
    const accuses = b => b.kind === 'belief' && b.of === m.by && /suspect|dead/.test(b.state)
    return {
      because: cause(record, m), refused: attempts(record, m).some(p => p.fate === 'refused'),
      accusation: m.by === m.of ? record.latest(accuses, m.index)?.state : undefined,
    }
  }
  if (!sends(m)) return {because: cause(record, m)}
  const held = record.latest(b => b.kind === 'belief' && b.by === m.from && b.of === m.to, m.index)
  const near = record.moments.slice(Math.max(0, m.index - 8), m.index + 8).filter(p => p.at === m.at && p.from === m.from && p.to === m.to)
  return {
    because: cause(record, {...m, by: m.from}),
    unanswered: attempts(record, {...m, by: m.from, of: m.to}).filter(p => p.what.startsWith('ping')).length,
    asked: near.some(p => sends(p) && p.what.startsWith('ping-req')),
    unlisted: !/alive|suspect/.test(held?.state),
  }
}

// evidence traces a suspicion back to the failed probe, and returns the messages as {p, what, times}, where times counts unanswered
// attempts. For a refutation, it returns the message that informed the suspect.
export function evidence(record, m) {
  const accuses = part => part.includes(' suspect'), news = []
  const tell = p => news.unshift({p, what: p.what.split(', ').find(accuses) || p.what})
  if (m.kind === 'belief' && m.state === 'alive' && m.by === m.of) {
    const told = record.latest(p => sends(p) && p.to === m.by && !p.fate && p.what.includes(`${m.by} suspect`), m.index)
    if (told && context(record, m).accusation === 'suspect') tell(told)
    return news
  }
  if (m.kind !== 'belief' || m.state !== 'suspect') return []
  let first = m
  while (first && first.from !== first.by && news.length < 5) {
    const packet = cause(record, first)
    if (!packet) return news
    tell(packet)
    first = record.latest(b => b.kind === 'belief' && b.by === packet.from && b.of === m.of, packet.index)
  }
  const asked = new Map()
  for (const p of first ? attempts(record, first) : []) {
    const what = p.what.split(', ')[0], same = asked.get(what) || {p, what, times: 0}
    asked.set(what, {...same, times: same.times + 1})
  }
  return [...asked.values(), ...news]
}
