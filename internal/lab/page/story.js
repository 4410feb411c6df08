// A story is a parsed scenario: a list of simulator commands, each with the comment above it.
//
//   {name: 'crash', title: 'Process crash', about: 'the rest of the header comment', lines: [{text, remark}]}

// read parses a scenario file. It skips the traces, because the simulator regenerates the events.
export function read(name, text) {
  const lines = []
  let remark = [], about, trace = false
  for (const whole of text.split('\n')) {
    if (trace) {
      trace = whole !== ''
      continue
    }
    const line = whole.replace(/#.*/, '').trim()
    if (line === '----') trace = true
    else if (line) {
      if (about === undefined) {
        about = remark.join('\n')
        remark = []
      }
      lines.push(...expand(line, lines).map(text => ({text, remark: remark.splice(0).join('\n')})))
    } else if (whole.startsWith('#')) remark.push(whole.slice(2))
  }
  return {name, ...introduce(about || ''), lines}
}

// introduce splits a header comment into the title, which is its first sentence, and the rest. It joins the lines of each paragraph, but
// keeps the line breaks of indented diagrams.
function introduce(remark) {
  const text = remark.replace(/([^\n])\n(?=[^\s])/g, '$1 '), [title] = text.split(/\. |\.?\n|\.$/)
  return {title, about: text.slice(title.length).replace(/^\.?\s*/, '')}
}

// expand replaces the compound command calm with its parts, so that the user can interrupt the run between them.
export function expand(line, before) {
  if (line !== 'calm') return [line]
  const first = before.map(l => /^start ([^ ,.]+)/.exec(l.text)).find(Boolean)
  return ['heal', ...first ? [`start ${first[1]}`] : [], 'expect agreed within 40m']
}

// rulesOf returns the protocol that a scenario runs: swim, lifeguard or nekton.
export const rulesOf = ({lines}) => lines.map(l => /^set Rules (\S+)$/.exec(l.text)?.[1]).findLast(Boolean) || 'nekton'

// withRules returns a copy of the scenario that runs another protocol variant.
export function withRules(story, rules) {
  const rest = story.lines.filter(l => !l.text.startsWith('set Rules '))
  return {...story, known: false, lines: rules === 'nekton' ? rest : [{text: `set Rules ${rules}`, remark: ''}, ...rest]}
}

// until returns the commands that have completed by the time `now`. A command in progress is replaced by a wait for its elapsed time.
export function until(lines, record, now) {
  const latest = record.lines.findLast(m => m.at <= now)
  if (!latest) return []
  const done = lines.slice(0, latest.count || 0)
  if (now > latest.at) done.push({text: `wait ${span(now - latest.at)}`, remark: ''})
  return done
}

// span formats nanoseconds as a duration for a simulator command.
export const span = ns => `${(ns / 1e9).toFixed(9).replace(/\.?0+$/, '')}s`

// nameUnder returns the name of a lesson in a link, such as probe/swim.
export const nameUnder = (name, rules) => rules === 'nekton' ? name : `${name}/${rules}`

// toLink returns a URL fragment that reproduces a run. It contains the scenario's name or its commands, and the playback time.
export function toLink({known, name, lines}, now) {
  const readable = {'%20': '+', '%2C': ',', '%3B': ';'}
  const commands = encodeURIComponent(lines.map(l => l.text).join(';')).replace(/%(20|2C|3B)/g, code => readable[code])
  const text = known ? nameUnder(name, rulesOf({lines})) : commands
  return `#${text}${now ? `@${(now / 1e9).toFixed(3)}` : ''}`
}

// fromLink parses a URL fragment into a scenario and a playback time. `yours` is the introduction for a custom scenario without a time.
export function fromLink(hash, stories, yours) {
  const [, text, moment] = /^#?(.*?)(?:@([\d.]+))?$/.exec(decode(hash.replace(/\+/g, ' ')))
  const sent = {
    title: 'Shared run',
    about: 'The run is paused at the time saved in the link. Step back to see what led here, or continue.',
  }
  const unknown = () => ({...read('', text.split(';').join('\n')), ...moment ? sent : yours})
  return {story: stories.get(text) || / /.test(text) && unknown(), now: Math.round((moment || 0) * 1e9)}
}

function decode(text) {
  try {
    return decodeURIComponent(text)
  } catch {
    return '' // the link is truncated or malformed
  }
}
