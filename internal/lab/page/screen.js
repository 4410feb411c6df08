import {Ring} from './drawing/ring.js'
import {Beliefs} from './drawing/beliefs.js'
import {Happened} from './drawing/happened.js'
import {cuts, motion} from './causes.js'
import {shape, short} from './words.js'
import {View} from './view.js'

const $ = selector => document.querySelector(selector)

// Screen renders the current playback state in every panel except the explanation card.
export class Screen {
  // The callbacks handle clicks: onPick(name) on a node, onAsk(m) on an event, onWhy(by, of) on one node's view of another, and onLine(at)
  // on a command.
  constructor(playback, {onPick, onAsk, onWhy, onLine}) {
    this.playback = playback
    this.onLine = onLine
    this.ring = new Ring($('#ring'), {onPick, onPickMoving: moving => onAsk(moving.m)})
    this.beliefs = new Beliefs($('#beliefs canvas'), {onPick: onWhy})
    this.happened = new Happened($('#happened'), {onPick: entry => onAsk(entry.m)})
    this.view = new View($('#view'), {onWhy})
    this.dark = matchMedia('(prefers-color-scheme: dark)')
    this.selected = ''
    this.drawn = 0 // when the side panels, which are expensive to render, were last drawn
  }

  select(name) {
    this.selected = name
    $('#node').value = name
  }

  // changed forces a redraw of the side panels.
  changed() { this.key = '' }

  draw(t, {playing, pace, shown}) {
    const {record, focus, story} = this.playback, cluster = this.visible()
    this.ring.draw(cluster, this.moving(t, pace, shown), this.selected, this.timers())
    const key = [cluster.version, record.next, this.selected, focus[0]?.index, story.lines.length, innerWidth, this.dark.matches].join()
    if (key !== this.key && (t - this.drawn > 100 || !playing || focus.length)) {
      this.key = key
      this.drawn = t
      this.drawRest(cluster)
    }
    if (document.activeElement !== $('#moment')) {
      $('#moment').max = Math.max(record.end, 1) / 1e6
      $('#moment').value = record.now / 1e6
    }
    const {target} = this.playback, seconds = ns => (ns / 1e9).toFixed(3)
    $('#clock').textContent = target > record.end ? `simulating: ${seconds(record.end)} of ${seconds(target)} s` : `${seconds(record.now)} s`
    $('#play').textContent = playing ? 'Pause' : 'Play'
  }

  // moving returns the messages to animate: those related to the current step, or all in transit during continuous playback.
  moving(t, pace, shown) {
    const {record, focus, story} = this.playback, share = Math.min(1, (t - shown) / 700)
    const causes = m => m.kind === 'line'
      ? cuts(m, story.lines[m.count || 0]?.text, record.cluster.nodes.map(node => node.name))
      : motion(record, m)
    const all = focus.length ? focus.flatMap(causes).map(m => ({m, share})) : pace ? record.moving(pace * 0.35e9) : []
    return all.map(({m, share}) => ({from: m.from, to: m.to, share, shape: shape(m), words: m.what, fails: !!m.fate, m}))
  }

  // timers returns the suspicion timer that ends first at each running node.
  timers() {
    const {cluster, now} = this.playback.record
    return cluster.nodes.filter(node => node.runs).flatMap(node => {
      const running = Object.entries(node.timers).filter(([, timer]) => timer).sort(([, a], [, b]) => a.ends - b.ends)
      return running.slice(0, 1).map(([suspect, {since, ends, latest}]) => {
        const left = Math.max(0, ends - now), whole = latest - since
        return {node: node.name, words: `${suspect}: ${(left / 1e9).toFixed(1)} s`, left: left / whole, cut: (latest - ends) / whole}
      })
    })
  }

  // visible returns the cluster state to display. An unsolved exercise hides process states, which would reveal the answer. A lesson that
  // follows an update marks the nodes that have it.
  visible() {
    const {record: {cluster}, story} = this.playback
    const noted = note => ({...cluster, nodes: cluster.nodes.map(node => ({...node, note: note(node)}))})
    if (story.lines.some(line => line.hidden)) return noted(() => '')
    if (!story.lesson?.follows) return cluster
    const [owner, key] = story.lesson.follows
    return noted(node => node.note || (node.reads[owner]?.[key] ? 'updated' : ''))
  }

  drawRest(cluster) {
    const names = cluster.nodes.map(n => n.name), nodes = $('#node')
    if (nodes.options.length !== names.length) nodes.replaceChildren(...names.map(name => new Option(name)))
    this.select(names.includes(this.selected) ? this.selected : names[0] || '')
    this.beliefs.draw(cluster, this.selected)
    this.view.draw(cluster, this.selected)
    this.drawHappened()
    this.drawLines()
  }

  drawHappened() {
    const {record, focus, story} = this.playback, entries = []
    for (let i = focus.length ? focus.at(-1).index + 1 : record.next; (i = this.playback.before(i)) >= 0 && entries.length < 80;) {
      const m = record.moments[i]
      entries.push({key: i, time: (m.at / 1e9).toFixed(3), text: short(m, story.lines, record), kind: m.kind, m})
    }
    this.happened.draw(entries, focus[0]?.index)
  }

  drawLines() {
    const {record, story} = this.playback, now = record.line()?.count || 0
    $('#lines').replaceChildren(...story.lines.map((line, i) => {
      const item = document.createElement('li'), button = item.appendChild(document.createElement('button'))
      const begins = record.lines.find(m => (m.count || 0) === i) // undefined if the simulation has not reached this command
      button.textContent = line.hidden ? '?' : line.text
      button.title = 'Go to the start of this command'
      button.disabled = !begins
      button.onclick = () => this.onLine(begins.at)
      item.className = i === now ? 'now' : i > now ? 'later' : ''
      return item
    }))
  }
}
