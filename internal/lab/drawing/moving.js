import {colour, sharp} from './states.js'

// Moving draws the messages in transit. Each kind has its own shape, so the display does not depend on color alone.
export class Moving {
  constructor(canvas) {
    this.canvas = canvas
    this.drawn = []
    canvas.setAttribute('aria-hidden', 'true')
  }

  // draw renders messages in the format of Ring.draw. `at` maps node names to positions, and size is the diameter of a node.
  draw(moving, at, size) {
    const g = sharp(this.canvas), few = moving.length <= 8
    g.font = '600 12.5px system-ui, sans-serif'
    this.drawn = []
    this.labels = []
    for (const m of moving) {
      if (!at.has(m.from) || !at.has(m.to) || m.from === m.to) continue
      const [from, to] = way(at.get(m.from), at.get(m.to), size / 2 + 9), share = m.fails ? Math.min(m.share, 0.55) : m.share
      const x = from.x + (to.x - from.x) * share, y = from.y + (to.y - from.y) * share
      g.strokeStyle = g.fillStyle = colour(m.shape)
      g.globalAlpha = few ? 0.55 : 0.2
      g.lineWidth = m.shape === 'stream' ? 5 : 1.5
      g.beginPath()
      g.moveTo(from.x, from.y)
      g.lineTo(x, y)
      g.stroke()
      g.globalAlpha = 1
      if (m.fails && m.share > 0.5) cross(g, x, y)
      else shapes[m.shape](g, x, y, few ? 7 : 4)
      if (few && m.words) this.label(g, m.words, from, to, Math.min(share, 0.6))
      this.drawn.push({x, y, m})
    }
  }

  // label writes a text beside a message's path, and moves it down to avoid other labels.
  label(g, words, from, to, share) {
    const wide = g.measureText(words).width, x = from.x + (to.x - from.x) * share + 12
    const left = Math.max(4, Math.min(this.canvas.clientWidth - wide - 4, x))
    let y = from.y + (to.y - from.y) * share
    while (this.labels.some(l => Math.abs(l.y - y) < 20 && l.left < left + wide + 8 && left < l.left + l.wide + 8)) y += 20
    this.labels.push({left, y, wide})
    g.fillStyle = colour('paper')
    g.globalAlpha = 0.88
    g.fillRect(left - 4, y - 11, wide + 8, 20)
    g.globalAlpha = 1
    g.fillStyle = colour('ink')
    g.fillText(words, left, y + 4)
  }

  // near returns the message closest to a point, if it is within clicking distance.
  near(x, y) {
    const [best] = this.drawn.map(d => [Math.hypot(d.x - x, d.y - y), d.m]).sort((a, b) => a[0] - b[0])
    return best && best[0] < 22 ? best[1] : undefined
  }
}

// way returns the line segment between the edges of two nodes.
function way(a, b, edge) {
  const long = Math.hypot(b.x - a.x, b.y - a.y), dx = (b.x - a.x) / long * edge, dy = (b.y - a.y) / long * edge
  return [{x: a.x + dx, y: a.y + dy}, {x: b.x - dx, y: b.y - dy}]
}

const polygon = (...points) => (g, x, y, r) => {
  g.beginPath()
  for (const [dx, dy] of points) g.lineTo(x + dx * r, y + dy * r)
  g.closePath()
  g.fill()
}

const shapes = {
  ask(g, x, y, r) {
    g.beginPath()
    g.arc(x, y, r, 0, 7)
    g.fill()
  },
  answer(g, x, y, r) {
    g.lineWidth = r / 2
    g.beginPath()
    g.arc(x, y, r * 0.8, 0, 7)
    g.stroke()
  },
  help: polygon([0, -1.3], [1.3, 0], [0, 1.3], [-1.3, 0]),
  news: polygon([0, -1.2], [1.2, 1], [-1.2, 1]),
  stream: polygon([-1, -1], [1, -1], [1, 1], [-1, 1]),
}

function cross(g, x, y) {
  g.strokeStyle = colour('dead')
  g.lineWidth = 3
  g.beginPath()
  g.moveTo(x - 6, y - 6)
  g.lineTo(x + 6, y + 6)
  g.moveTo(x + 6, y - 6)
  g.lineTo(x - 6, y + 6)
  g.stroke()
}
