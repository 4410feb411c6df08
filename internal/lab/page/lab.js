import {states} from './drawing/states.js'
import {texts, play} from './simulator.js'
import {Playback} from './playback.js'
import {read, toLink, fromLink, nameUnder, rulesOf, withRules} from './story.js'
import {Card} from './card.js'
import {Screen} from './screen.js'
import {Walk} from './walk.js'
import {actions, troubles} from './actions.js'
import {teach, under, groups, free, yours} from './lessons.js'
import {riddle} from './riddles.js'

// The entry point: this file creates the page's components and attaches the event handlers.

const $ = selector => document.querySelector(selector)
const known = await texts()
const all = [...known.stories.map(s => teach({...read(s.name, s.text), known: true}, known.variants)), ...known.riddles.map(riddle)]
const stories = new Map(all.map(story => [story.name, story]))
for (const lesson of all.filter(story => story.lesson)) {
  for (const rules of ['swim', 'lifeguard']) stories.set(nameUnder(lesson.name, rules), under(lesson, rules))
}

const playback = new Playback(play)
const card = new Card($('#card'), known, playback, {onNext: goOn, onSolved: () => screen.changed()})
const walk = new Walk(playback, card, {onNext: goOn, onStep: step => step.forEach(m => screen.ring.pulse(m.by))})
const screen = new Screen(playback, {
  onPick: name => screen.select(name),
  onAsk(m) {
    walk.playing = false
    card.show([m])
  },
  onWhy: (by, of) => card.why(by, of),
  onLine: goTo,
})

function frame(t) {
  requestAnimationFrame(frame)
  walk.frame(t)
  screen.draw(t, walk)
  if (playback.problem) $('#problem').textContent = playback.problem
}

let opened // a promise that resolves when the current scenario has loaded
let lessonRules = 'nekton' // the rules that the user has chosen last, which the next lesson keeps

// open loads a scenario, and seeks to the time `now` if it is given.
async function open({story, now}) {
  document.body.dataset.ready = ''
  playback.load(story)
  walk.playing = false
  screen.selected = ''
  $('#told').options[0].hidden = !story.lines.some(line => /^tell /.test(line.text))
  $('#told').value = playback.told
  setPace(story.next ? 0 : 1)
  $('#stories').value = story.name
  $('#rules').value = rulesOf(story)
  if (story.lesson) lessonRules = rulesOf(story)
  $('#problem').textContent = ''
  card.story(story)
  if (now || story.moment) await playback.goTo(now || story.moment)
  else await playback.skip()
  if (story !== playback.story) return // the user has opened another scenario in the meantime
  document.body.dataset.ready = 'yes'
  if (!story.name && !now) walk.toggle()
}

// goOn opens the named scenario, or the sandbox if the name is empty. Lessons and the sandbox keep the chosen rules. The expectations of the
// other scenarios are written for nekton's.
function goOn(name) {
  const sandbox = withRules(free(8, ''), lessonRules)
  const hash = toLink(name ? stories.get(nameUnder(name, lessonRules)) || stories.get(name) : sandbox)
  if (location.hash === hash) follow()
  else location.hash = hash
}

// follow opens the scenario in the URL fragment.
function follow() {
  const link = fromLink(location.hash, stories, yours)
  opened = open(link.story ? link : {story: all.find(story => story.first)})
}

// change runs a command at the current playback time.
async function change(line) {
  const [, rules] = /^set Rules (swim|lifeguard|nekton)$/.exec(line) || []
  if (rules) return replayUnder(rules)
  const problem = await playback.change(line)
  $('#problem').textContent = problem
  if (problem) return
  $('#line').reset()
  $('#stories').value = ''
  history.replaceState(null, '', toLink(playback.story))
  if (!walk.pace) walk.line(line)
  else if (!walk.playing) walk.toggle()
}

// replayUnder reruns the scenario with another protocol variant. A lesson restarts, and any other run keeps its playback time.
function replayUnder(rules) {
  lessonRules = rules
  const {name, known, lesson} = playback.story, original = stories.get(name)
  const story = lesson && known ? stories.get(nameUnder(name, rules)) : withRules(playback.story, rules)
  const texts = ({lines}) => lines.map(l => l.text).join()
  $('#line').reset()
  opened = open({story: original && texts(original) === texts(story) ? original : story, now: story.next ? 0 : playback.now})
  history.replaceState(null, '', toLink(playback.story))
}

function goTo(moment) {
  walk.playing = false
  playback.goTo(moment)
}

function setPace(pace) {
  walk.pace = pace
  $('#pace').value = pace
}

const step = by => async () => {
  await opened
  walk.playing = false
  walk.step(by)
}
$('#next').onclick = step(1)
$('#back').onclick = step(-1)
$('#play').onclick = () => walk.toggle()
$('#pace').onchange = e => setPace(+e.target.value)
$('#told').onchange = e => {
  playback.told = e.target.value
  screen.changed()
}
$('#moment').oninput = e => goTo(e.target.value * 1e6)
$('#moment').onchange = e => e.target.blur()

$('#node').onchange = e => screen.select(e.target.value)
$('#actions').append(...actions.map(({word, line}) => {
  const button = document.createElement('button')
  button.textContent = word
  button.onclick = () => change(line(screen.selected))
  return button
}))
$('#network').append(new Option('Network fault…', ''), ...troubles.map(({word}) => new Option(word)))
$('#network').onchange = e => {
  const trouble = troubles[e.target.selectedIndex - 1]
  e.target.selectedIndex = 0
  if (trouble) change(trouble.line(playback.record.cluster.nodes.map(node => node.name)))
}
$('#line').onsubmit = e => {
  e.preventDefault()
  const line = e.target.line.value.trim()
  if (line) change(line)
}

$('#new form').onsubmit = async e => {
  e.preventDefault()
  const {nodes, memberlist, settings} = e.target
  $('#new').open = false
  const rules = $('#rules').value, chosen = [rules !== 'nekton' && `Rules ${rules}`, memberlist.checked && 'Memberlist on', settings.value]
  await open({story: free(+nodes.value, chosen.filter(Boolean).join())})
  const wrong = playback.record.moments.find(m => m.kind === 'wrong')
  if (wrong) $('#problem').textContent = wrong.what
  history.replaceState(null, '', toLink(playback.story))
}
$('#share').onclick = async e => {
  history.replaceState(null, '', toLink(playback.story, playback.now))
  await navigator.clipboard?.writeText(location.href).catch(() => {}) // if this fails, the link is still in the address bar
  e.target.textContent = 'Link is in the address bar'
  setTimeout(() => { e.target.textContent = 'Copy link' }, 2000)
}
$('#stories').append(new Option('Sandbox', ''), ...groups(all).map(({label, stories}) => {
  const group = document.createElement('optgroup')
  group.label = label
  group.append(...stories.map(story => new Option(story.title, story.name)))
  return group
}))
$('#rules').onchange = e => {
  e.target.blur() // so that the arrow keys step through the run
  replayUnder(e.target.value)
}
$('#stories').onchange = e => goOn(e.target.value)
window.onhashchange = follow
document.onkeydown = e => {
  if (/INPUT|SELECT/.test(e.target.tagName) || e.ctrlKey || e.altKey || e.metaKey) return
  const button = {ArrowRight: '#next', ArrowLeft: '#back', ' ': e.target.tagName !== 'BUTTON' && '#play'}[e.key]
  if (!button) return
  e.preventDefault()
  $(button).click()
}

$('#language').textContent = known.language
$('#forms').append(...known.language.split('\n').filter(line => /^ {2}\S/.test(line)).map(line => new Option(line.trim())))
$('.legend').textContent = `${Object.values(states).map(s => `${s.mark} ${s.word}`).join('   ')}   ■ self`
for (const state of ['alive', 'suspect', 'dead', 'left']) {
  const mark = document.createElement('b'), part = document.createElement('span')
  mark.textContent = states[state].mark
  mark.style.color = `var(--${state})`
  part.append(mark, ` ${states[state].word}`)
  $('#key').append(part)
}
$('#key').insertAdjacentHTML('beforeend', '<em><b>◠</b> time left for a suspect</em>')
follow()
requestAnimationFrame(frame)
