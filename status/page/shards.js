// The shard groups, and the question about one key.

import {$, compare, setText, setProse, fill, make} from './text.js'

export function showShards(groups, onPick) {
  $('#shards').hidden = !groups.length
  fill($('#groups'), groups, () => $('#group').content.firstElementChild.cloneNode(true), (element, group) => {
    setText(element.querySelector('h3'), group.summary)
    fill(element.querySelector('ul'), group.waits, () => make('li'), (item, wait) => {
      item.classList.toggle('overdue', wait.overdue)
      setProse(item, `Waiting: ${wait.text}`)
    })
    const members = [...group.members].sort((a, b) => isWell(a) - isWell(b) || compare(a.name, b.name))
    element.querySelector('table').hidden = !members.length
    fill(element.querySelector('tbody'), members, makeRow, (row, member) => showMember(row, member, onPick))
  })
}

const isWell = m => m.state === 'owner' && m.running === m.owned

const makeRow = () => make('tr', '', make('td', '', make('button')), make('td'), make('td'), make('td'))

function showMember(row, m, onPick) {
  const [{firstChild: name}, owned, running, state] = row.children
  setText(name, m.name)
  name.onclick = () => onPick(m.name)
  setText(owned, m.reported ? `${m.owned}` : '?')
  setText(running, m.reported ? `${m.running}` : '?')
  setText(state, m.reason ? `${m.state}: ${m.reason}` : m.state)
}

// explainKey asks about the key in the search field. The answer is not kept up to date, so it has its time.
export async function explainKey(get) {
  const key = $('#key').value
  const show = lines => fill($('#key-state'), lines, () => make('p'), setProse)
  show(key ? ['Querying all members …'] : [])
  if (!key) return
  const lines = await get(`key.json?key=${encodeURIComponent(key)}`).catch(e => [`No answer: ${e.message}`])
  if (key === $('#key').value) show(lines.map(line => `${line} (as of ${new Date().toLocaleTimeString()})`))
}
