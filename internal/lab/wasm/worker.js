// The web worker that runs the simulator. lab.wasm calls ready() after it has defined ask().
importScripts('wasm_exec.js')

const started = new Promise(resolve => { self.ready = resolve })
const go = new Go()
fetch('lab.wasm')
  .then(file => {
    if (!file.ok) throw new Error(`lab.wasm: ${file.status} ${file.statusText}`)
    return file.arrayBuffer()
  })
  .then(bytes => WebAssembly.instantiate(bytes, go.importObject))
  .then(program => go.run(program.instance))
  .catch(problem => setTimeout(() => { throw problem })) // throws outside the promise, to trigger the page's onerror

onmessage = async ({data: {id, question, body}}) => {
  await started
  postMessage({id, answer: ask(question, body)})
}
