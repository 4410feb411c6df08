// The HTTP client for the simulator that nekton lab serves. The static build replaces this file with wasm/simulator.js.

async function ask(question, body) {
  const post = body && {method: 'POST', headers: {'Content-Type': 'application/json'}, body: JSON.stringify(body)}
  const response = await fetch(question, post)
  if (!response.ok) throw new Error(await response.text())
  return response.json()
}

// texts fetches the scenarios, the command reference and the source locations.
export const texts = () => ask('texts')

// play runs a scenario. The request is {lines, from, until}, and the response is {again, now, moments}. Times are in nanoseconds.
export const play = request => ask('play', request)
