// Polls the server, and keeps the parts of the page up to date.

import {Ring} from './ring.js'
import {Beliefs} from './beliefs.js'
import {Happened} from './happened.js'
import {states} from './states.js'
import {$, compare, setText, setProse, fill, make} from './text.js'
import {showOverview, showVerdict} from './overview.js'
import {showMembers} from './members.js'
import {showShards, explainKey} from './shards.js'

const grace = 8000 // how long an update may be overdue before the data counts as stale, in milliseconds
const giveUp = 60000 // how long a request may take

const ring = new Ring($('#ring'), {onPick: select, onPickMoving: path => select(path.from)})
const matrix = new Beliefs($('#beliefs'), {onPick: (_, of) => select(of)})
const events = new Happened($('#happened'), {onPick: event => select(event.of)})
let view, cluster = {version: 0, nodes: []}, selected = ''
let updated = Date.now(), failure = '', polling = false

states.dead.word = 'failed' // as nekton.State has it
$('.legend').textContent = `${Object.values(states).map(s => `${s.mark}\u00a0${s.word}`).join('   ')}   ■\u00a0self`

// poll loads the view again and again while the page is visible.
async function poll() {
  if (polling) return
  polling = true
  do {
    let pause = 2000
    try {
      view = await get('cluster.json')
      pause = view.pause
      updated = Date.now()
      failure = ''
      show()
      explain()
    } catch (e) {
      failure = e.message
      checkAge()
    }
    await new Promise(resolve => setTimeout(resolve, pause))
  } while (!document.hidden)
  polling = false
}

// checkAge withdraws the verdict when a request has failed, or when updates stop: a request may hang, and a hidden page sends none.
function checkAge() {
  const age = Date.now() - updated
  if (!failure && age < (view?.pause ?? 0) + grace) return
  const cause = failure || (document.hidden ? 'updates are paused while the page is hidden' : 'waiting for the members to respond')
  const since = view ? `last update ${Math.round(age / 1000)} s ago` : ''
  showVerdict('unknown', view ? 'Status unknown' : 'No data', since, cause[0].toUpperCase() + cause.slice(1) + '.')
}

async function get(path) {
  const response = await fetch(path, {signal: AbortSignal.timeout(giveUp)}).catch(() => {
    throw new Error('the dashboard server is not responding')
  })
  if (!response.ok) throw new Error((await response.text()).trim().slice(0, 500) || `HTTP status ${response.status}`)
  return JSON.parse(await response.text(), keepDigits)
}

// keepDigits preserves integers that are too large for a Number, in browsers that support it.
function keepDigits(_, value, context) {
  return Number.isInteger(value) && !Number.isSafeInteger(value) && JSON.rawJSON ? JSON.rawJSON(context.source) : value
}

function show() {
  $('#data').hidden = false
  showOverview(view, select)
  showShards(view.shards, select)
  const alive = Object.fromEntries(view.nodes.map(n => [n.name, 'alive']))
  const complete = holds => {
    const all = Object.assign(Object.create(null), alive)
    for (const [name, state] of Object.entries(holds)) all[name] = state === 'failed' ? 'dead' : state
    return all
  }
  // The sides of a partition are drawn together, so that the matrix shows them as blocks.
  const cutOff = new Set(view.members.filter(m => m.state === 'partitioned' || m.unreachable).map(m => m.name))
  const nodes = view.nodes.map(node => ({...node, holds: node.holds && complete(node.holds)}))
    .sort((a, b) => cutOff.has(a.name) - cutOff.has(b.name) || compare(a.name, b.name))
  cluster = {version: cluster.version + 1, nodes}
  setText($('#drawn'), nodes.length < view.names.length ? `${nodes.length} members are drawn, those with problems first.` : '')
  events.draw(view.events.map(e => ({...e, key: `${e.time} ${e.text}`, kind: ''})))
  setText($('#zone'), view.zone)
  draw()
}

// draw updates the parts that depend on the selection, the filter or the size of the window.
function draw() {
  if (!view) return
  showMembers(view.members, selected, select)
  ring.draw(cluster, view.broken.map(path => ({...path, share: 0.501, shape: 'stream', fails: true})), selected)
  matrix.draw(cluster, selected)
}

// select shows the details of a member, or of none.
function select(name) {
  selected = name
  history.replaceState(null, '', `#${encodeURIComponent(name)}`)
  $('#card').hidden = !name
  setText($('#card h2'), name)
  showDetails({story: ['Loading …'], values: {}})
  draw()
  explain()
}

async function explain() {
  const name = selected
  if (!name) return
  const member = await get(`member.json?name=${encodeURIComponent(name)}`).catch(e => ({story: [`No details: ${e.message}`], values: {}}))
  if (name === selected) showDetails(member)
}

function showDetails({story, values}) {
  const texts = Object.entries(values).filter(([key]) => !key.startsWith('nekton/')) // the state of nekton's own packages
    .flatMap(([key, value]) => [key, typeof value === 'string' ? value : JSON.stringify(value)])
  fill($('#story'), story ?? [], () => make('p'), setProse)
  fill($('#values'), texts, i => make(i % 2 ? 'dd' : 'dt'), setText)
}

// follow selects the member that the URL names.
function follow() {
  let name = ''
  try { name = decodeURIComponent(location.hash.slice(1)) } catch { /* a truncated URL selects none */ }
  select(name)
}

$('#filter').oninput = draw
$('#key').onkeydown = e => { if (e.key === 'Enter') explainKey(get) }
$('#close').onclick = () => select('')
addEventListener('keydown', e => e.key === 'Escape' && select(''))
addEventListener('hashchange', follow)
addEventListener('resize', draw)
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', draw)
document.addEventListener('visibilitychange', () => {
  checkAge()
  if (!document.hidden) poll()
})
setInterval(checkAge, 1000)
follow()
poll()
