// The simulator client of the static build. The simulator runs in a web worker, so that the page stays responsive.

const worker = new Worker('worker.js'), open = new Map()
let count = 0

worker.onmessage = ({data: {id, answer}}) => {
  const {resolve, reject} = open.get(id), parsed = JSON.parse(answer)
  open.delete(id)
  if (parsed.error) reject(new Error(parsed.error))
  else resolve(parsed)
}
worker.onerror = problem => {
  for (const {reject} of open.values()) reject(new Error(problem.message))
}

const ask = (question, body = null) => new Promise((resolve, reject) => {
  open.set(++count, {resolve, reject})
  worker.postMessage({id: count, question, body: JSON.stringify(body)})
})

export const texts = () => ask('texts')
export const play = request => ask('play', request)
