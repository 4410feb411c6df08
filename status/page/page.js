import {Ring} from './ring.js'
import {Beliefs} from './beliefs.js'
import {Happened} from './happened.js'
import {states, believed} from './states.js'

// All texts come from members, and are set as text. Sentences are made by package report.

const $ = selector => document.querySelector(selector)
const ring = new Ring($('#ring'), {onPick: choose, onPickMoving: way => choose(way.from)})
const beliefs = new Beliefs($('#beliefs'), {onPick: (_, of) => choose(of)})
const happened = new Happened($('#happened'), {onPick: event => choose(event.of)})
let cluster = {version: 0, nodes: []}, broken = [], selected = '', timer, heard

states.dead.word = 'failed' // as nekton.State has it
$('.legend').textContent = `${Object.values(states).map(s => `${s.mark} ${s.word}`).join('   ')}   ■ self`

// load asks what all members say, and goes on doing so while somebody looks.
async function load() {
  let pause = 2000
  try {
    const seen = await get('cluster.json')
    pause = seen.pause
    heard = Date.now()
    if (getSelection().isCollapsed) { // or somebody copies a text, which must not change under his hands
      show(seen)
      await explain()
    }
    $('#news').textContent = ''
    document.body.classList.remove('old')
  } catch (e) {
    $('#news').textContent = `${heard ? `No update for ${Math.round((Date.now() - heard) / 1000)} s` : 'No response'}: ${e.message}`
    document.body.classList.toggle('old', !!heard)
  }
  clearTimeout(timer)
  if (!document.hidden) timer = setTimeout(load, pause)
}

async function get(path) {
  const answer = await fetch(path).catch(() => { throw new Error('the dashboard server is not responding') })
  if (!answer.ok) throw new Error((await answer.text()).trim())
  return JSON.parse(await answer.text(), keepDigits)
}

// keepDigits preserves integers that are too large for a Number, in browsers that support it.
function keepDigits(_, value, context) {
  return Number.isInteger(value) && !Number.isSafeInteger(value) && JSON.rawJSON ? JSON.rawJSON(context.source) : value
}

function show(seen) {
  const drawn = {failed: 'dead'}, all = Object.fromEntries(seen.nodes.map(n => [n.name, 'alive']))
  const holds = ({holds}) => {
    const result = Object.assign(Object.create(null), all)
    for (const [name, state] of Object.entries(holds)) result[name] = drawn[state] || state
    return result
  }
  const {compare} = new Intl.Collator([], {numeric: true}) // store-2 comes before store-10
  const nodes = seen.nodes.map(node => ({...node, holds: node.holds && holds(node)})).sort((a, b) => compare(a.name, b.name))
  seen.names.sort(compare)
  cluster = {version: cluster.version + 1, nodes}
  broken = seen.broken.map(way => ({...way, share: 0.501, shape: 'stream', fails: true}))
  summarize(seen)
  if (seen.names.join() !== $('#members').dataset.names) {
    $('#members').dataset.names = seen.names.join()
    $('#members').replaceChildren(new Option('Select a member', ''), ...seen.names.map(name => new Option(name, name)))
    $('#members').value = selected
  }
  showFindings(seen.findings)
  happened.draw(seen.events.map(e => ({...e, key: `${e.time} ${e.text}`, kind: ''})))
  $('#zone').textContent = `(${seen.zone})`
  draw()
}

// showFindings changes the texts of the buttons that are there. If they were replaced, a click in that moment would get lost.
function showFindings(findings) {
  const well = findings ? 'No problems: all members agree and reach each other.' : 'Checking …', list = $('#wrong')
  const all = findings?.some(f => !f.note) ? findings : [{text: well, do: '', of: ''}, ...findings ?? []]
  while (list.children.length > all.length) list.lastChild.remove()
  all.forEach(({text, do: help, of, note}, i) => {
    if (!list.children[i]) list.appendChild(document.createElement('li')).append(document.createElement('button'), document.createElement('p'))
    const item = list.children[i], [button, advice] = item.children
    item.className = note ? 'note' : of ? '' : findings ? 'well' : 'pending'
    button.replaceChildren(...words(text))
    button.onclick = () => of && choose(of)
    advice.replaceChildren(...words(help && `→ ${help}`))
  })
}

// summarize says the most important in the heading, and in the name of the tab.
function summarize({cluster: name, names, findings, quorum}) {
  const count = {}
  for (const node of cluster.nodes) {
    const {count: votes} = believed(cluster, node.name), most = Object.keys(votes).reduce((a, b) => votes[b] > votes[a] ? b : a)
    count[most] = (count[most] || 0) + 1
  }
  const bad = ['suspect', 'dead'].filter(state => count[state]).map(state => `${count[state]} ${states[state].word}`)
  const lost = quorum === 'Quorum: none', partition = findings?.some(f => f.kind === 'partition')
  const alarm = lost ? 'Quorum lost: ' : partition ? 'Network partition: ' : ''
  const members = `${names.length} member${names.length === 1 ? '' : 's'}${name && ` of ${name}`}`
  const text = alarm + [members, ...bad].join(', ')
  $('h1').classList.toggle('alarm', !!alarm)
  $('#quorum').textContent = lost ? '' : quorum
  if ($('h1').textContent !== text) $('h1').textContent = text
  document.title = `${alarm || bad.length || findings?.some(f => !f.note) ? '✕' : '●'} ${text}`
  $('#drawn').textContent = cluster.nodes.length < names.length ? `${cluster.nodes.length} members shown, those with problems first` : ''
}

function draw() {
  ring.draw(cluster, broken, selected)
  beliefs.draw(cluster, selected)
}

// choose shows a member, or none.
function choose(name) {
  selected = name
  history.replaceState(null, '', `#${encodeURIComponent(name)}`)
  $('#members').value = name
  draw()
  explain().catch(() => {}) // load says it
}

async function explain() {
  const name = selected
  $('#card').hidden = !name
  if (!name) return
  const member = await get(`member.json?name=${encodeURIComponent(name)}`)
  if (name !== selected) return
  $('#card h2').textContent = name
  $('#story').replaceChildren(...member.story.map(line => element('p', line)))
  $('#values').replaceChildren(...Object.entries(member.values).flatMap(([key, value]) =>
    [element('dt', key), element('dd', typeof value === 'string' ? value : JSON.stringify(value))]))
}

function element(kind, text) {
  const e = document.createElement(kind)
  e.append(...words(text))
  return e
}

// words are a text in which names with dashes stay in one line.
function words(text) {
  return text.split(/(\S*-\S*)/).map(part => {
    if (!part.includes('-') || part.length > 30) return part
    const whole = document.createElement('span')
    whole.textContent = part
    return whole
  })
}

// follow chooses the member that the address names.
function follow() {
  let name = ''
  try { name = decodeURIComponent(location.hash.slice(1)) } catch { /* somebody has cut the address */ }
  choose(name)
}

$('#members').onchange = e => choose(e.target.value)
addEventListener('hashchange', follow)
addEventListener('resize', draw)
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', draw)
document.addEventListener('visibilitychange', () => document.hidden || load())
follow()
load()
