// The top of the page: the verdict, quorum, lease holders and findings. The server makes the judgments; see health.go.

import {$, plural, setText, setProse, fill, make} from './text.js'

const marks = {healthy: '✓', warning: '!', problem: '✕', checking: '…', unknown: '?'}

// showVerdict sets the banner, the tone of the page and the title of its tab.
export function showVerdict(health, headline, counts, news = '') {
  document.body.dataset.health = health
  setText($('#headline'), headline)
  setText($('#counts'), counts)
  setText($('#news'), news)
  document.title = `${marks[health]} ${headline} · ${$('#cluster').dataset.name || 'nekton'}`
}

export function showOverview(view, onPick) {
  $('#cluster').dataset.name = view.cluster
  setText($('#cluster'), view.cluster ? `cluster ${view.cluster}` : 'unnamed cluster')
  setText($('#source'), `Queried through ${view.source} · ${view.responded} of ${view.names.length} responded`)
  document.body.classList.toggle('unconfirmed', !view.findings)
  showVerdict(view.health, view.headline, countStates(view), view.remark)
  showQuorum(view)
  showDomains(view.domains)
  showLeases(view.leases, onPick)
  showFindings(view, onPick)
}

// countStates returns "5 members, 1 suspect, 1 failed". Voters and known nodes that have left or never joined are not members.
function countStates({members}) {
  const current = members.filter(m => m.state !== 'left' && m.state !== 'absent'), count = {}
  for (const {state, unreachable, problems} of current) {
    const word = unreachable ? 'unreachable' : state === 'alive' && problems.includes('flapping') ? 'flapping' : state
    count[word] = (count[word] ?? 0) + 1
  }
  const troubles = ['flapping', 'suspect', 'partitioned', 'unreachable', 'failed']
    .filter(word => count[word]).map(word => `${count[word]} ${word}`)
  return [plural(current.length, 'member'), ...troubles].join(', ')
}

function showQuorum({voters, responded, domains}) {
  $('#quorum').classList.toggle('lost', voters?.nodes === 0)
  if (!voters) {
    setText($('#quorum .figure'), 'No voters')
    setText($('#quorum .detail'), domains ? 'Name the quorum members with UpdateCluster.' : 'Set Config.Voters to use quorum and leases.')
    return
  }
  if (!voters.needed) {
    setText($('#quorum .figure'), 'Not checked')
    setText($('#quorum .detail'), 'The quorum provider needs no votes.')
    return
  }
  const {total, available, needed, nodes, blocked} = voters, spare = available - needed
  const tolerance = blocked ? 'A path is blocked, so one more failure may lose quorum.' :
    `Tolerates ${plural(spare, 'more voter failure')}.`
  const margin = spare > 0 ? tolerance : 'One more voter failure loses quorum.'
  const lost = `No node that responded ${domains ? 'has quorum' : 'can hold a lease'}.`
  const without = nodes < responded ? ` No quorum on ${responded - nodes} of ${responded} nodes.` : ''
  setText($('#quorum .figure'), `${nodes ? '' : 'Lost: '}${available} of ${plural(total, 'voter')} available`)
  setText($('#quorum .detail'), `${needed} needed. ${nodes ? margin + without : lost}`)
}

// showDomains shows the cluster domains of package gossip in place of the leases, which it does not have.
function showDomains(domains) {
  $('#domains').hidden = !domains
  $('#holders').hidden = Boolean(domains)
  fill($('#domains tbody'), domains ?? [], () => make('tr', '', make('td'), make('td'), make('td')), (row, domain) => {
    const [name, state, voters] = row.children
    row.className = domain.active ? 'active' : 'inactive'
    setText(name, domain.name || '(unnamed)')
    setText(state, row.className)
    setText(voters, `${domain.votersAlive} of ${plural(domain.voters, 'voter')} alive`)
  })
}

function showLeases(leases, onPick) {
  $('#no-leases').hidden = leases.length > 0
  fill($('#leases tbody'), leases, () => make('tr', '', make('td'), make('td', '', make('button')), make('td')), (row, lease) => {
    const [name, {firstChild: holder}, token] = row.children
    setText(name, lease.name)
    setText(holder, lease.holder)
    holder.onclick = () => onPick(lease.holder)
    setText(token, `token ${JSON.stringify(lease.token)}`)
  })
}

function showFindings({findings, health}, onPick) {
  const summary = !findings || health === 'checking' ? 'Waiting for the next round of queries …' :
    health === 'healthy' ? 'No problems: all members agree and reach each other.' : ''
  const all = [...summary ? [{text: summary}] : [], ...findings ?? []]
  if (!all.length) all.push({text: 'None. See the member table.'})
  fill($('#wrong'), all, () => make('li', '', make('button'), make('p')), (item, {text, do: remedy, of, note}) => {
    const [button, advice] = item.children
    item.className = note ? 'note' : of ? '' : 'none'
    setProse(button, text)
    button.disabled = !of
    button.onclick = () => onPick(of)
    setProse(advice, remedy ? `→ ${remedy}` : '')
  })
}
