import {states} from './drawing/states.js'

// View is the panel that lists how each peer sees the selected node. Clicking a peer shows the reason.
export class View {
  constructor(element, {onWhy}) {
    this.element = element
    this.onWhy = onWhy
  }

  draw({nodes}, name) {
    const node = nodes.find(n => n.name === name)
    if (!node) return this.element.replaceChildren()
    const head = document.createElement('b'), parts = [head]
    head.textContent = `Selected node: ${name}${node.note ? ` (${node.note})` : ''}`
    for (const state of Object.keys(states)) {
      const who = nodes.filter(n => n.runs && n !== node && (n.holds[name] || 'unknown') === state)
      if (!who.length) continue
      const line = document.createElement('div')
      const others = who.length > 12 ? `${who.length} peers, including` : ''
      line.append(`${states[state].mark} ${state === 'unknown' ? 'unknown to' : states[state].word + ' according to'} ${others} `)
      for (const by of who.slice(0, 12)) {
        const button = document.createElement('button')
        button.textContent = by.name
        button.title = `Show why ${by.name} sees this state`
        button.onclick = () => this.onWhy(by.name, name)
        line.append(button)
      }
      parts.push(line)
    }
    for (const [key, number] of Object.entries(node.values)) {
      const others = nodes.filter(n => n.runs && n !== node), have = others.filter(n => n.reads[name]?.[key] === number)
      const line = document.createElement('div')
      line.textContent = `metadata ${key}, version ${number}: received by ${have.length} of ${others.length} peers`
      parts.push(line)
    }
    this.element.replaceChildren(...parts)
  }
}
