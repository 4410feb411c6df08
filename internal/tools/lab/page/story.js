// A story is a list of lines in the language of the simulator, and remarks above them:
//
//   {name: 'crash', title: 'A process ends without a word', about: 'the remark at its head', lines: [{text, remark}]}

// read turns the text of a story into one. It leaves traces out: the simulator makes them anew.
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

// introduce divides a remark into its first sentence, which is the title, and the rest. Lines of a paragraph become one; a drawing keeps
// its lines.
function introduce(remark) {
  const text = remark.replace(/([^\n])\n(?=[^\s])/g, '$1 '), [title] = text.split(/\. |\.?\n|\.$/)
  return {title, about: text.slice(title.length).replace(/^\.?\s*/, '')}
}

// expand writes a line that does several things as several lines, so that a run can be cut between them.
export function expand(line, before) {
  if (line !== 'calm') return [line]
  const first = before.map(l => /^start ([^ ,.]+)/.exec(l.text)).find(Boolean)
  return ['heal', ...first ? [`start ${first[1]}`] : [], 'expect agreed within 40m']
}

// rulesOf returns the protocol that a story runs: swim, lifeguard or nekton.
export const rulesOf = ({lines}) => lines.map(l => /^set Rules (\S+)$/.exec(l.text)?.[1]).findLast(Boolean) || 'nekton'

// withRules returns the same story under another protocol.
export function withRules(story, rules) {
  const rest = story.lines.filter(l => !l.text.startsWith('set Rules '))
  return {...story, known: false, lines: rules === 'nekton' ? rest : [{text: `set Rules ${rules}`, remark: ''}, ...rest]}
}

// until returns the lines that have happened by a moment. The line that lasts then is cut short.
export function until(lines, record, now) {
  const latest = record.lines.findLast(m => m.at <= now)
  if (!latest) return []
  const done = lines.slice(0, latest.count || 0)
  if (now > latest.at) done.push({text: `wait ${span(now - latest.at)}`, remark: ''})
  return done
}

// span writes nanoseconds as the simulator reads them.
export const span = ns => `${(ns / 1e9).toFixed(9).replace(/\.?0+$/, '')}s`

// The part of an address after # is a story and a moment, so that a link shows to others what somebody did. The story is a name, or
// its lines.
export function toLink({known, name, lines}, now) {
  const readable = {'%20': '+', '%2C': ',', '%3B': ';'}
  const text = known ? name : encodeURIComponent(lines.map(l => l.text).join(';')).replace(/%(20|2C|3B)/g, code => readable[code])
  return `#${text}${now ? `@${(now / 1e9).toFixed(3)}` : ''}`
}

// fromLink returns the story and the moment of a link. yours introduces lines that come without a moment.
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
    return '' // somebody has cut the link
  }
}
