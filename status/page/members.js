// The member table.

import {$, compare, setText, fill, make} from './text.js'

const mostRows = 500

// columns maps the class of each cell to its text.
const columns = {
  name: m => m.name,
  state: m => m.state,
  addr: m => m.addr,
  version: m => m.version,
  rtt: m => m.roundTrip ? `${m.roundTrip.toFixed(m.roundTrip < 10 ? 1 : 0)} ms` : '',
  domain: m => m.domain,
  voter: m => m.voter ? 'voter' : '',
  problem: m => m.problems.join(', '),
}

const isWell = m => m.state === 'alive' && !m.problems.length

// showMembers shows the members that match all words of the filter: those with problems first, then the voters, then by name.
export function showMembers(members, selected, onPick) {
  const words = $('#filter').value.toLowerCase().split(/\s+/)
  const matching = members.filter(m => {
    const text = Object.values(columns).map(cell => cell(m)).join(' ').toLowerCase()
    return words.every(word => text.includes(word))
  }).sort((a, b) => isWell(a) - isWell(b) || b.voter - a.voter || compare(a.name, b.name))
  const shown = matching.slice(0, mostRows)
  setText($('#shown'), shown.length < members.length ? `${shown.length} of ${members.length} shown` : 'problems first, then voters')
  $('#members').classList.toggle('has-domains', members.some(m => m.domain))
  fill($('#members tbody'), shown, makeRow, (row, m) => {
    row.dataset.state = m.state
    row.setAttribute('aria-current', m.name === selected)
    row.onclick = () => getSelection().isCollapsed && onPick(m.name)
    for (const cell of row.children) setText(cell.firstElementChild ?? cell, columns[cell.className](m))
  })
}

const makeRow = () => make('tr', '', ...Object.keys(columns).map(column => make('td', column, ...column === 'name' ? [make('button')] : [])))
