import {colour, sharp} from './states.js'

// Timers draws suspicion timers, each as an arc around the node that runs it, with a label toward the center of the ring.
export class Timers {
  constructor(canvas) { this.canvas = canvas }

  // draw renders timers of the form {node, words, left, cut}. left is the share of the initial timeout that remains, and cut the share that
  // confirmations have taken off. `at` maps node names to positions, and size is the diameter of a node.
  draw(timers, at, size) {
    const text = timers.map(({node, words}) => `at ${node} for ${words}`).join(', ')
    if (!text && !this.text) return // the canvas is blank already
    this.text = text
    this.canvas.setAttribute('role', 'img')
    this.canvas.setAttribute('aria-label', `Suspicion timers: ${text || 'none'}`)
    const g = sharp(this.canvas), radius = size / 2 + 9
    for (const {node, words, left, cut} of timers) {
      const {x, y, cos, sin} = at.get(node), angle = share => 2 * Math.PI * share - Math.PI / 2
      const arc = (from, to, width, ink, dashes = []) => {
        g.lineWidth = width
        g.strokeStyle = colour(ink)
        g.setLineDash(dashes)
        g.beginPath()
        g.arc(x, y, radius, angle(from), angle(to))
        g.stroke()
      }
      arc(left, Math.min(1, left + cut), 2, 'dim', [3, 4])
      arc(0, left, 5, 'news')

      g.font = '600 13px system-ui, sans-serif'
      g.fillStyle = colour('news')
      g.textAlign = 'center'
      g.textBaseline = 'middle'
      g.fillText(words, x - cos * (radius + 8 + g.measureText(words).width / 2), y - sin * (radius + 14))
    }
  }
}
