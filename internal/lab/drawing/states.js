// The states in which a node sees a member. Each has a mark, so that none depends on colour alone.
export const states = {
  alive: {mark: '●', word: 'alive'},
  suspect: {mark: '◐', word: 'suspect'},
  dead: {mark: '✕', word: 'dead'},
  left: {mark: '←', word: 'left'},
  unknown: {mark: '·', word: 'unknown'},
}

// tells reports whether a node's view is available.
export const tells = node => node.runs && !!node.holds

// believed counts the peers that see a member in each state.
export function believed(cluster, name) {
  const count = {alive: 0, suspect: 0, dead: 0, left: 0, unknown: 0}
  let others = 0
  for (const node of cluster.nodes) {
    if (!tells(node) || node.name === name) continue
    count[node.holds[name] || 'unknown']++
    others++
  }
  return {count, others}
}

// colour returns the value of a color variable in the style sheet.
export const colour = name => getComputedStyle(document.documentElement).getPropertyValue('--' + name).trim()

// sharp clears a canvas, scales it to the device pixel ratio, and returns its drawing context.
export function sharp(canvas) {
  const d = devicePixelRatio || 1, w = canvas.clientWidth, h = canvas.clientHeight
  if (canvas.width !== Math.round(w * d) || canvas.height !== Math.round(h * d)) {
    canvas.width = Math.round(w * d)
    canvas.height = Math.round(h * d)
  }
  const g = canvas.getContext('2d')
  g.setTransform(d, 0, 0, d, 0, 0)
  g.clearRect(0, 0, w, h)
  return g
}
