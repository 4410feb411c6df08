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

// short returns a one-line label for the event list. lines are the scenario's commands.
export function short(m, lines) {
  switch (m.kind) {
    case 'line': return `▸ ${lines[m.count || 0]?.text || 'end of the scenario'}`
    case 'packet':
    case 'stream': return `${m.from} → ${m.to}: ${m.what || 'no updates'}${m.fate ? ` ✕ ${m.fate}` : ''}`
    case 'more': return `… and ${m.count} more packets`
    case 'wrong': return m.what
  }
  if (m.kind === 'belief') return explain([m]).title
  return `${m.by}: ${m.what.replace(/NODE_STATUS_\w+/, status => statuses[status] || status)}`
}
