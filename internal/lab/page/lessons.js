import {prose} from './sentences.js'
import {read} from './story.js'

// The lessons, ordered for a reader who is new to SWIM. Each key is the name of a built-in scenario. Each value has a title, a question,
// the answer, and optionally a detail level that overrides the scenario's own.
const lessons = {
  'probe': ['Probes', `
    Three processes on three hosts form a cluster. Each needs to know which of the others are alive, and there is no central server. With
    the SWIM protocol, the members find out by probing each other.

    In a moment, all traffic from a to b is blocked. Will a declare b dead? Press Next to see each step.`, `
    No. When b did not respond, a asked c to probe b on its behalf. c reached b, so a knows that b is alive. This indirect probe keeps
    a broken link between two members from causing a false positive (SWIM §3.1).`],
  'lost-packet': ['Packet loss', `
    Networks sometimes drop packets. What does a do when its ping to b is lost?`, `
    It pings b again as soon as the ack is overdue. A lost packet costs one retry, and causes no suspicion.`],
  'refutation': ['Suspicion and refutation', `
    b is paused briefly, as by garbage collection or an overloaded host, and misses its probes. How does it stay a member?`, `
    b learns that it is suspect, increments its incarnation number, and announces that it is alive. Only b may increment that number, so
    its message overrides the suspicion. The suspicion timeout exists to leave time for this refutation (SWIM §4.2).`],
  'slow-member': ['A slow member: SWIM, Lifeguard and nekton', `
    a is overloaded, and stalls twice in the middle of a probe. All other members are healthy. Does a's problem harm them?

    Step through the run. Then choose SWIM or Lifeguard under Rules, and step through the same fault again.`, `
    Under SWIM, a reads an ack too late and suspects a healthy member. It reads the refutation too late as well, and declares that member
    dead. Under Lifeguard, the suspicion starts with a longer timeout, because no other member confirms it, and the refutation is in time.
    nekton notices its own stall and extends its deadlines, so that a suspects no healthy member.`],
  'crash': ['Process crash', `
    d crashes, and restarts later. How do the other members detect the crash?`, `
    Members keep idle TCP connections to their neighbors. When d exited, its kernel closed these with FIN and refused new connections.
    A live process behind a restarting proxy would have reported the closed connections with a UDP ping. d sent none, so it was declared
    dead after 0.1 s instead of the full suspicion timeout. After the restart, d joined again as a new instance.`],
  'partition': ['Network partition', `
    The network splits into {a, b, c} and {d, e}. All five nodes are voters, and keep running. Which side may continue to work?`, `
    {a, b, c} has three of five voters and keeps quorum. d and e lose quorum, so an application there should reject writes to avoid split
    brain. When the partition heals, the two sides merge automatically.`],
  'cut-off': ['Isolated node', `
    a loses its network connection, so all other members seem to have failed. Does it report them as dead?`, `
    No. When no member responds, the most likely cause is the node's own network. a does not gossip its suspicions, and withdraws them
    as soon as a member responds again. The healthy members never suspect each other.`],
  'join': ['Joining', `
    b, c and d know only the address of a, their seed. How do they discover each other?`, `
    Each fetches the member list from a with a push-pull, and a gossips the new members. Every node pings a new member before adding it
    to its list. The cluster converges within milliseconds.`, 'events'],
  'farewell': ['Graceful leave', `
    d shuts down on purpose. How does it avoid being reported as failed?`, `
    It sends a leave message and waits for three acks. The members that received the message gossip it to the rest.`],
}

// teach adds the lesson's texts to a scenario. It returns a scenario without a lesson unchanged.
export function teach(story) {
  if (!lessons[story.name]) return story
  const [title, question, answer, told] = lessons[story.name]
  const names = Object.keys(lessons), i = names.indexOf(story.name), next = names[i + 1]
  return {
    ...story, title, told, about: prose(question), answer: prose(answer), first: i === 0,
    next: next ? [next, lessons[next][0]] : ['', 'Sandbox'],
  }
}

// groups returns the scenarios, grouped and ordered for the menu.
export function groups(stories) {
  const isLesson = story => lessons[story.name], isRiddle = story => story.answers
  return [
    {label: 'Lessons', stories: Object.keys(lessons).map(name => stories.find(story => story.name === name))},
    {label: 'Exercises: find the fault', stories: stories.filter(isRiddle)},
    {label: 'More scenarios', stories: stories.filter(story => !isLesson(story) && !isRiddle(story))},
  ]
}

// yours is the title and introduction of the sandbox.
export const yours = {
  title: 'Sandbox',
  about: 'Select a node and inject a fault. Each action adds a command to the scenario. You can go back to any time and try something else.',
}

// free returns a sandbox scenario with the given number of nodes. settings is a list such as "ProbeInterval 2s, SuspicionMult 6".
export function free(nodes, settings) {
  const lines = settings.split(',').map(s => s.trim()).filter(Boolean).map(s => `set ${s}`)
  return {...read('', [...lines, `start n0..n${nodes - 1}`].join('\n')), ...yours}
}
