import {sends} from './record.js'

// What has led to what is not told by the simulator. It follows from the record: a packet has caused what happened at the very moment of
// its arrival.

// cause is the packet that has brought a piece of news.
export function cause({moments, longest}, m) {
  for (let i = m.index - 1; i >= 0 && moments[i].at >= m.at - longest; i--) {
    const p = moments[i]
    if (sends(p) && p.to === m.by && !p.fate && p.at + p.took === m.at) return p
  }
}

// attempts are the questions of a node to another one that were not answered before a moment.
export function attempts({moments}, {index, at, by, of}) {
  const sent = []
  for (let i = index - 1; i >= 0 && moments[i].at > at - 2e9; i--) {
    const p = moments[i]
    if (p.kind === 'packet' && p.from === of && p.to === by) break // the last that was heard of it
    if (sends(p) && p.from === by && p.to === of && /^(ping|connect)/.test(p.what)) sent.unshift(p)
  }
  return sent
}

// motion is what the drawing lets move for a step: a packet itself, and for an event what has led to it, or follows from it.
export function motion(record, m) {
  if (sends(m)) return [m]
  if (m.kind !== 'belief' && m.kind !== 'event') return []
  if (m.state === 'suspect' && m.from === m.by) return attempts(record, m).filter(p => p.kind === 'packet').slice(-1)
  if (m.by === m.of) return record.moments.slice(m.index, m.index + 50).filter(p => p.kind === 'packet' && p.at === m.at && p.from === m.by)
  const packet = cause(record, m)
  return packet ? [packet] : []
}

// cuts are the ways that a line of a story closes, from its words and the names of all nodes. They are drawn like packets that are lost.
export function cuts(m, text, names) {
  const [, verb, some, rest] = /^(cut|split|partition) (\S+) (?:to|from) (\S+)/.exec(text) || []
  if (!verb) return []
  const from = some.split(','), to = rest === 'others' ? names.filter(name => !from.includes(name)) : rest.split(',')
  const all = from.flatMap(a => to.map(b => ({...m, from: a, to: b, what: '', fate: 'lost'})))
  if (all.length === 1) all[0].what = 'blocked'
  return all.length > 60 ? [] : all // more would hide the nodes
}

// context is what explains a packet: the one that has led to it, and the pings to the same node that nobody has answered. For a suspicion,
// it is whether the machine of the suspect has refused a connection.
export function context(record, m) {
  if (!sends(m)) return {refused: m.kind === 'belief' && attempts(record, m).some(p => p.fate === 'refused')}
  const near = record.moments.slice(Math.max(0, m.index - 8), m.index + 8).filter(p => p.at === m.at && p.from === m.from && p.to === m.to)
  return {
    because: cause(record, {...m, by: m.from}),
    unanswered: attempts(record, {...m, by: m.from, of: m.to}).filter(p => p.what.startsWith('ping')).length,
    asked: near.some(p => sends(p) && p.what.startsWith('ping-req')),
  }
}

// evidence is what has led to a suspicion, back to the node that had no answer: {p, what, times}, where times counts questions. For a node
// that refutes, it is what has told it of the suspicion.
export function evidence(record, m) {
  const accuses = part => part.includes(' suspect'), news = []
  const tell = p => news.unshift({p, what: p.what.split(', ').find(accuses) || p.what})
  if (m.kind === 'belief' && m.state === 'alive' && m.by === m.of) {
    const told = record.latest(p => sends(p) && p.to === m.by && !p.fate && p.what.includes(`${m.by} suspect`), m.index)
    if (told) tell(told)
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
