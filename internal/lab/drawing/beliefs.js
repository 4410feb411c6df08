import {shorten} from './names.js'
import {states, tells, colour, sharp} from './states.js'

// Beliefs is the membership matrix: each node's view (row) of each member (column), on a canvas as wide as its parent.
//
//   onPick(by, of)    the user has selected a cell
export class Beliefs {
  constructor(canvas, {onPick}) {
    this.canvas = canvas
    this.nodes = []
    canvas.addEventListener('click', e => {
      const [by, of] = this.cell(e)
      if (by && of) onPick(by.name, of.name)
    })
    canvas.addEventListener('mousemove', e => {
      const [by, of] = this.cell(e)
      canvas.title = by && of && by !== of ? `${by.name} sees ${of.name} as ${states[by.holds[of.name] || 'unknown'].word}` : ''
    })
  }

  cell(e) {
    const at = x => this.nodes[Math.floor(x / this.size)]
    return [at(e.offsetY - this.top), at(e.offsetX - this.left)]
  }

  draw(cluster, selected = '') {
    const nodes = this.nodes = cluster.nodes, n = nodes.length, named = n <= 16
    const key = [n, selected, this.canvas.clientWidth, devicePixelRatio, colour('paper')].join()
    const labels = named ? shorten(nodes.map(node => node.name), 12) : [], longest = Math.max(0, ...labels.map(label => label.length))
    this.top = this.left = named ? Math.max(34, 7 * longest + 8) : 2
    this.size = Math.min(26, (this.canvas.clientWidth - this.left) / Math.max(1, n))
    if (named || key !== this.key) this.prepare(labels, nodes.findIndex(node => node.name === selected))
    this.key = key
    nodes.forEach((by, row) => nodes.forEach((of, column) => {
      const state = !tells(by) ? 'none' : by === of ? 'self' : by.holds[of.name] || 'unknown', i = row * n + column
      if (this.drawn[i] !== state) this.cellOf(row, column, state, this.drawn[i])
      this.drawn[i] = state
    }))
    if (named) nodes.forEach((node, row) => tells(node) || this.excuse(node.note, row))
  }

  // prepare clears the table, marks the row and the column of the chosen node, and writes the names.
  prepare(labels, chosen) {
    const {nodes, top, left, size} = this, all = nodes.length * size
    this.canvas.style.height = `${Math.ceil(top + all)}px`
    this.drawn = []
    this.inks = Object.fromEntries([...Object.keys(states), 'paper', 'shade'].map(s => [s, colour(s)]))
    this.chosen = chosen
    const g = this.g = sharp(this.canvas)
    g.textAlign = 'center'
    g.textBaseline = 'middle'
    if (chosen >= 0) {
      g.fillStyle = this.inks.shade
      g.fillRect(left + chosen * size, 0, size, top + all)
      g.fillRect(0, top + chosen * size, left + all, size)
    }
    g.font = '12px system-ui, sans-serif'
    g.fillStyle = colour('dim')
    labels.forEach((label, i) => {
      const at = (i + 0.5) * size
      g.fillText(label, left / 2, top + at, left - 4)
      g.save()
      g.translate(left + at, top / 2)
      if (top > 34) g.rotate(-Math.PI / 2) // long names are written vertically
      g.fillText(label, 0, 0)
      g.restore()
    })
    g.font = `${Math.round(size * 0.66)}px system-ui, sans-serif`
  }

  // excuse writes the reason into the empty row of a node whose view is unavailable.
  excuse(text, row) {
    const {g} = this
    g.font = '12px system-ui, sans-serif'
    g.fillStyle = this.inks.left
    g.textAlign = 'left'
    g.fillText(text, this.left + 6, this.top + (row + 0.5) * this.size)
  }

  // cellOf draws a cell, and erases its previous content.
  cellOf(row, column, state, before) {
    const {g, size, inks} = this, x = this.left + column * size, y = this.top + row * size
    if (before) {
      g.fillStyle = row === this.chosen || column === this.chosen ? inks.shade : inks.paper
      g.fillRect(x, y, size, size)
    }
    if (state === 'none') return
    g.fillStyle = inks[state === 'self' ? 'left' : state]
    if (state === 'self') part(0.4)(g, x, y, size)
    else if (size >= 11) g.fillText(states[state].mark, x + size / 2, y + size / 2)
    else small[state](g, x, y, size)
  }
}

// In cells that are too small for a symbol, the size of a filled square shows the state.
const part = share => (g, x, y, size) => g.fillRect(x + size * (1 - share) / 2, y + size * (1 - share) / 2, size * share, size * share)
const small = {alive: part(0.35), suspect: part(0.75), dead: part(1), left: part(0.55), unknown() {}}
