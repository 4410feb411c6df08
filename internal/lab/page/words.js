import {context} from './causes.js'
import {explain} from './explain.js'

// Shapes and short labels for events, used by the visualization and the event list.

// shape returns the name of the symbol for a message in transit.
export function shape(m) {
  if (m.kind === 'stream') return 'stream'
  if (/^ping-req/.test(m.what)) return 'help'
  if (/^ping/.test(m.what)) return 'ask'
  return /^n?ack/.test(m.what) ? 'answer' : 'news'
}

const statuses = {
  NODE_STATUS_UP: 'has quorum',
  NODE_STATUS_SUSPECT_NOT_IN_QUORUM: 'lost quorum',
  NODE_STATUS_NOT_IN_QUORUM: 'no quorum for QuorumTimeout',
  NODE_STATUS_DOWN: 'down',
}

// short returns a one-line label for the event list. lines are the scenario's commands, and record has its events.
export function short(m, lines, record) {
  switch (m.kind) {
    case 'line': return `▸ ${lines[m.count || 0]?.text || 'end of the scenario'}`
    case 'packet':
    case 'stream': return `${m.from} → ${m.to}: ${m.what || 'no updates'}${m.fate ? ` ✕ ${m.fate}` : ''}`
    case 'more': return `… and ${m.count} more packets`
    case 'wrong': return m.what
  }
  const isRefutation = m.by === m.of // no other title depends on earlier events, which are expensive to search
  if (m.kind === 'belief' || m.kind === 'timer') return explain([m], isRefutation ? context(record, m) : {}).title
  return `${m.by}: ${m.what.replace(/NODE_STATUS_\w+/, status => statuses[status] || status)}`
}
