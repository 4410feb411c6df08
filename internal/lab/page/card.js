import {explain, explainLine} from './explain.js'
import {context, evidence} from './causes.js'
import {buttons} from './riddles.js'
import {rulesOf} from './story.js'

const repository = 'https://github.com/nekton-go/nekton/blob'

// Card is the panel that explains the current step in prose.
export class Card {
  // onNext(name) is called when the user opens another scenario, and onSolved() when the user solves an exercise.
  constructor(element, {source, release, language}, playback, {onNext, onSolved}) {
    Object.assign(this, {source, release, playback, onNext, onSolved})
    this.heading = element.querySelector('h2')
    this.text = element.querySelector('div')
    this.links = element.querySelector('.links')
    this.meanings = new Map([...language.matchAll(/^ {2}(\S+)[^\n]*\n\s+(.*)$/gm)].map(([, verb, means]) => [verb, means]))
  }

  write({title, text, section, code}, ...more) {
    this.heading.textContent = title
    this.text.replaceChildren(text, ...more)
    this.links.replaceChildren()
    if (section) this.link(section[0], `docs/protocol.md#${section[1]}`)
    if (code) this.link(this.source[code].replace('#L', ', line '), this.source[code])
  }

  link(words, path) {
    const a = this.links.appendChild(document.createElement('a'))
    a.textContent = words
    a.href = `${repository}/${this.release}/${path}`
    a.target = '_blank'
  }

  button(words, story, kind = '') {
    const button = this.links.appendChild(document.createElement('button'))
    button.textContent = words
    button.className = kind
    button.onclick = () => this.onNext(story)
  }

  // story shows the introduction of a scenario.
  story(story) {
    if (story.answers) return this.write({title: story.title, text: story.about}, buttons(story.answers, () => this.solved()))
    this.write({title: story.title, text: story.about})
    if (story.known) this.link('Scenario file', story.file || `sim/stories/${story.name}.txt`)
  }

  solved() {
    const {story} = this.playback
    for (const line of story.lines) line.hidden = false
    this.onSolved()
    this.end(story)
  }

  // end shows the conclusion of a scenario.
  end({name, title, about, answer, next}) {
    this.write({title: answer ? `${title}: the answer` : 'End of the scenario', text: answer || about})
    if (next) this.button(`Next: ${next[1]}`, next[0], 'next')
    this.button('Replay', name)
  }

  // rest tells the user that there are no further steps.
  rest() {
    this.write({title: 'No more events', text: 'The cluster is stable. Inject a fault, or step through packets to see the probes.'})
  }

  // show explains a step, which is one event or a group of related events.
  show(step) {
    const [m] = step, line = this.playback.story.lines[m.count || 0]
    if (m.kind !== 'line') this.write(this.explain(...step), ...this.reasons(m))
    else if (line) this.write({title: line.text, text: line.remark || explainLine(line.text, this.meanings)})
    else this.end(this.playback.story)
  }

  explain(...step) {
    return explain(step, context(this.playback.record, step[0]), rulesOf(this.playback.story))
  }

  // why explains how the node `by` arrived at its current view of the member `of`.
  why(by, of) {
    const m = this.playback.record.latest(m => m.kind === 'belief' && m.by === by && m.of === of)
    if (m) this.write(this.explain(m), ...this.reasons(m))
    else this.write({title: by === of ? `${by} sees itself as alive` : `${by} does not know ${of}`, text: ''})
  }

  // reasons renders the list of messages that led to a suspicion or refutation.
  reasons(m) {
    const list = document.createElement('ul')
    for (const {p, what, times} of evidence(this.playback.record, m)) {
      const notes = [times && p.fate !== 'refused' && 'no response', times > 1 && `${times} times`].filter(Boolean).join(', ')
      list.appendChild(document.createElement('li')).textContent = `${(p.at / 1e9).toFixed(3)} s: ${explain([{...p, what}]).title}${notes && ` (${notes})`}`
    }
    return list.children.length ? [list] : []
  }
}
