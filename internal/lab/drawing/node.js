import {states, believed} from './states.js'

// A Node is a button on the ring. The band around its name shows how its peers see it.
export class Node {
  constructor(element, name, onPick) {
    this.button = element.appendChild(document.createElement('button'))
    this.button.className = 'node'
    this.button.dataset.name = name
    this.button.onclick = onPick
    this.name = this.button.appendChild(document.createElement('b'))
    this.mark = this.button.appendChild(document.createElement('i'))
    this.note = this.button.appendChild(document.createElement('small'))
  }

  draw(cluster, node, label, {x, y, cos, sin, inner}, size, selected) {
    const {count, others} = believed(cluster, node.name)
    const key = [label, x, y, size, selected, node.runs, node.note, ...Object.values(count)].join()
    if (key === this.key) return
    this.key = key
    this.name.textContent = label
    const place = {left: `${x}px`, top: `${y}px`, '--size': `${size}px`, '--cos': cos.toFixed(3), '--sin': sin.toFixed(3)}
    Object.assign(place, {'--side': sin < 0 ? -1 : 1, '--inner': `${inner}px`})
    for (const [name, value] of Object.entries({...place, '--band': band(count, others)})) this.button.style.setProperty(name, value)
    this.button.classList.toggle('ended', !node.runs)
    this.button.setAttribute('aria-pressed', selected)
    this.button.tabIndex = selected ? 0 : -1 // keyboard users select from a list instead of tabbing through 200 nodes
    const most = Object.keys(count).reduce((a, b) => count[b] > count[a] ? b : a)
    this.mark.textContent = doubts.includes(most) ? states[most].mark : ''
    this.button.classList.toggle('doubted', doubts.some(state => count[state]))
    this.note.textContent = node.note
    this.button.title = `${node.name}${node.note && `, ${node.note}`}: ${words(count, others)}`
    this.button.setAttribute('aria-label', this.button.title)
  }

  pulse() {
    this.button.classList.remove('changed')
    void this.button.offsetWidth // forces a reflow, which restarts the animation
    this.button.classList.add('changed')
  }
}

const doubts = ['suspect', 'dead', 'left']

// band returns a gradient with one segment per state, proportional to the number of peers that report it.
function band(count, others) {
  let from = 0
  const parts = Object.keys(count).filter(state => count[state]).map(state => {
    const to = from + 360 * count[state] / others, part = `var(--${state}) ${from}deg ${to}deg`
    from = to
    return part
  })
  return parts.length ? `conic-gradient(${parts})` : 'var(--unknown)'
}

// words returns the text alternative of the band.
function words(count, others) {
  if (!others) return 'alone'
  if (count.unknown === others) return 'unknown to all peers'
  const some = doubts.filter(state => count[state]).map(state => `${states[state].word} according to ${count[state]} of ${others}`)
  return some.join(', ') || 'alive according to all peers'
}
