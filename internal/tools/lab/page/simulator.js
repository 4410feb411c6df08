// How the page reaches the simulator. This file asks the server nekton lab; wasm/simulator.js takes its place in a folder of files.

async function ask(question, body) {
  const post = body && {method: 'POST', headers: {'Content-Type': 'application/json'}, body: JSON.stringify(body)}
  const response = await fetch(question, post)
  if (!response.ok) throw new Error(await response.text())
  return response.json()
}

// texts are the stories, the language, and places in the code.
export const texts = () => ask('texts')

// play asks what happens: {lines, from, until} gives {again, now, moments}, all times in nanoseconds.
export const play = request => ask('play', request)
