import {hearsay, sends} from './record.js'
import {answer, beliefs, confirmation, events, lines, messages, sections} from './sentences.js'

// explain returns {title, text, section: [words, anchor], code} for the events of one step. context describes the preceding events (see
// causes.js), and rules is the protocol variant of the run.
export function explain(steps, context = {}, rules = 'nekton') {
  const several = key => list(steps.map(m => m[key]).filter((name, i, all) => name && all.indexOf(name) === i))
  const [first] = steps, m = {...first, rules, to: several('to'), by: several('by'), of: several('of')}
  const e = sends(m) ? message(m, context) : m.kind === 'belief' ? belief({...m, ...context}, first) : event({...m, ...context}, first)
  return {...e, section: sections[e.section]}
}

// list formats names as "a, b and c" or "a, b and 9 others".
function list(names) {
  const more = names.length > 5, shown = names.slice(0, more ? 2 : -1), last = more ? `${names.length - 2} others` : names.at(-1)
  return shown.length ? `${shown.join(', ')} and ${last}` : last
}

// message explains the main message in a packet, and lists the others.
function message(m, context) {
  const parts = (m.what || '').split(', ')
  let e = answer(m, context), rest = parts.slice(1)
  for (const [pattern, say] of messages) {
    const part = parts.find(part => pattern.test(part))
    if (e || part === undefined) continue
    e = say(m, ...pattern.exec(part).slice(1))
    rest = parts.filter(p => p !== part)
  }
  const text = [m.fate === 'lost' && 'This packet is lost.', e.text, rest.length && `The packet also carries: ${rest.join(', ')}.`]
  return {...e, text: text.filter(Boolean).join(' ')}
}

function belief(m, first) {
  return beliefs[m.state]({...m, isHearsay: hearsay(first)}, m.by === first.by ? 's' : '', m.of === first.of ? 'is' : 'are')
}

function event(m, first) {
  if (m.kind === 'wrong') return {title: 'Scenario error', text: m.what}
  if (m.kind === 'timer') return confirmation(m, m.by === first.by ? 's' : '')
  if (m.kind === 'more') {
    return {title: `${m.count} more packets`, text: 'The lab shows only the first 300 packets of every 10 ms.'}
  }
  const found = events.find(([pattern]) => pattern.test(m.what))
  return found ? found[1](m) : {title: m.what, text: ''}
}

// explainLine describes a scenario command. meanings maps command names to the simulator's help texts, which are the fallback.
export function explainLine(text, meanings) {
  const [verb, ...rest] = text.replace(/\bothers\b/g, 'the_other_nodes').split(' ').map(word => word.replaceAll('_', ' '))
  return lines[verb]?.(...rest) || `This line ${meanings.get(verb)}.`
}
