import {Node} from './node.js'
import {Moving} from './moving.js'
import {shorten} from './names.js'
import {Timers} from './timers.js'

// A Ring shows the nodes of a cluster as buttons, and the messages in flight between them.
//
//   onPick(name)      the user has selected a node
//   onPickMoving(m)   or a message
export class Ring {
  constructor(element, {onPick, onPickMoving = () => {}}) {
    this.element = element
    this.onPick = onPick
    this.timers = new Timers(element.appendChild(document.createElement('canvas')))
    this.moving = new Moving(element.appendChild(document.createElement('canvas')))
    this.nodes = new Map()
    element.addEventListener('click', e => {
      const box = element.getBoundingClientRect(), near = this.moving.near(e.clientX - box.left, e.clientY - box.top)
      if (near && !e.target.closest('.node')) onPickMoving(near)
    })
  }

  // draw shows a cluster and its messages in transit: {from, to, share, shape, words, fails}. share is the progress from 0 to 1, and shape
  // is ask, answer, help, news or stream. A message that fails stops halfway, and is marked with a cross. timers.js has the form of
  // timers.
  draw(cluster, moving = [], selected = '', timers = []) {
    const key = [cluster.version, selected, this.element.clientWidth, this.element.clientHeight].join()
    if (key !== this.key) {
      this.key = key
      this.place(cluster.nodes)
      cluster.nodes.forEach((node, i) => {
        this.nodes.get(node.name).draw(cluster, node, this.labels[i], this.at.get(node.name), this.size, node.name === selected)
      })
      this.element.classList.toggle('calm', this.element.getElementsByClassName('doubted').length <= 12)
    }
    this.timers.draw(timers, this.at, this.size)
    this.moving.draw(moving, this.at, this.size)
  }

  // pulse draws attention to a node.
  pulse(name) { this.nodes.get(name)?.pulse() }

  // widest returns the width of the widest label, in pixels.
  widest(names) {
    const g = document.createElement('canvas').getContext('2d')
    g.font = `bold 14px ${getComputedStyle(this.element).fontFamily}` // as in cluster.css
    return Math.max(...names.map(name => g.measureText(name).width))
  }

  // place computes the node positions. A large cluster uses concentric rings, so that each node stays large enough to tap.
  place(nodes) {
    const w = this.element.clientWidth, h = this.element.clientHeight, n = nodes.length
    const names = nodes.map(node => node.name), outside = names.some(name => name.length > 4), named = n <= (outside ? 24 : 60)
    this.labels = shorten(names, w < 600 ? 9 : named ? 16 : 28)
    const [beside, above] = outside && named ? [this.widest([...this.labels, 'no answer']) + 8, 32] : [0, 0] // margins for labels and notes
    const least = 17, radius = Math.min(w / 2 - beside, h / 2 - above) - (named ? 42 : 26)
    let rings = 1
    while (rings < 6 && n * least > 2 * Math.PI * (radius - (rings - 1) * least * 0.6) * rings * 0.92) rings++
    this.size = Math.max(12, Math.min(58, rings > 1 ? least - 2 : 2 * Math.PI * radius / n * 0.7))
    this.at = new Map(nodes.map((node, i) => {
      const angle = 2 * Math.PI * i / n - Math.PI / 2, r = radius - i % rings * (this.size + 3)
      const cos = Math.cos(angle), sin = Math.sin(angle)
      const inner = r - radius + (rings - 1) * (this.size + 3) + this.size / 2 + 8 // distance to the inside of the innermost ring
      return [node.name, {x: w / 2 + r * cos, y: h / 2 + r * sin, cos, sin, inner}]
    }))
    this.element.classList.toggle('close', outside || this.size < 40) // names do not fit into the buttons
    this.element.classList.toggle('long', outside && named) // names and notes fit beside the buttons
    this.element.classList.toggle('crowded', !named || rings > 1) // names do not fit beside the buttons either
    for (const [name, node] of this.nodes) {
      if (this.at.has(name)) continue
      node.button.remove()
      this.nodes.delete(name)
    }
    for (const {name} of nodes) {
      if (!this.nodes.has(name)) this.nodes.set(name, new Node(this.element, name, () => this.onPick(name)))
    }
  }
}
