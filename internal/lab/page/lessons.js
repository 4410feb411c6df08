import {prose, textFor} from './sentences.js'
import {read, withRules} from './story.js'

// The lessons, ordered for a reader who is new to SWIM. Each key is the name of a built-in scenario. A lesson runs under any rules, so it
// has a title, a question, and answers from which textFor selects. These fields are optional:
//
//   told       a detail level that overrides the scenario's own
//   packets    selects the packets that are steps
//   timers     makes each confirmation that shortens a suspicion a step
//   follows    the member and the metadata key whose spread the nodes show
const lessons = {
  'probe': {
    title: 'Probes',
    question: `
      Three processes on three hosts form a cluster. Each needs to know which of the others are alive, and there is no central server. With
      the SWIM protocol, the members find out by probing each other.

      In a moment, all traffic from a to b is blocked. Will a declare b dead? Press Next to see each step.`,
    answers: {
      swim: `No. When b did not respond, a asked c to probe b on its behalf. c reached b, so a knows that b is alive. This indirect probe
        keeps a broken link between two members from causing a false positive (SWIM §3.1).`,
    },
  },
  'lost-packet': {
    title: 'Packet loss',
    question: `Networks sometimes drop packets. What does a do when its ping to b is lost?`,
    answers: {
      swim: `It cannot tell a lost packet from a broken link, so it starts an indirect probe after half a second. That costs four more
        packets for each relay, and causes no suspicion. Under nekton's rules, a first pings b again.`,
      nekton: `It pings b again as soon as the ack is overdue. A lost packet costs one retry, and causes no suspicion.`,
    },
  },
  'piggyback': {
    title: 'Piggybacking',
    question: `
      a changes its metadata, and seven other members have to learn of it. Gossip rounds are switched off, as in the SWIM paper, so
      the only UDP packets are pings and acks. How does the update reach them all?`,
    answers: {
      swim: `It rides on the probes. A member that has the update adds it to its next few pings and acks, and each receiver does the same.
        The time to reach all members grows only with the logarithm of their number, and no extra packet is sent. Suspicions and
        refutations spread in the same way (SWIM §4.1).`,
      nekton: `It rides on the probes. A member that has the update adds it to its next few pings and acks, and each receiver does the same.
        The time to reach all members grows only with the logarithm of their number (SWIM §4.1). Under nekton's rules, members also start
        a push-pull if their lists differ for 0.4 s, but here the probes were faster.`,
    },
    follows: ['a', 'color'],
  },
  'gossip-rounds': {
    title: 'Gossip rounds',
    question: `
      Piggybacking takes whole protocol periods, because a member sends only about two packets in each. Here a makes the same change, but
      gossip rounds are on. How much sooner does it arrive? Watch the clock.`,
    answers: {
      swim: `It takes a fraction of a period. About every 200 ms, each member that has the update sends it to three random members, until
        it has reached the retransmit limit. Those packets are the price. The Lifeguard paper has such rounds, but SWIM's does not.`,
      nekton: `It takes milliseconds. A member starts a round as soon as it has a new update, and sends it to three members that follow from
        the shared ring. The extra packets are the price. Choose SWIM under Rules to see rounds that run every 200 ms.`,
    },
    follows: ['a', 'color'],
  },
  'refutation': {
    title: 'Suspicion and refutation',
    question: `b is paused briefly, as by garbage collection or an overloaded host, and misses its probes. How does it stay a member?`,
    answers: {
      swim: `b learns that it is suspect, increments its incarnation number, and announces that it is alive. Only b may increment that
        number, so its message overrides the suspicion. The suspicion timeout exists to leave time for this refutation (SWIM §4.2).`,
    },
  },
  'host-failure': {
    title: 'Host failure',
    question: `
      The host of d loses power, and d goes silent. How long does it stay a member? The steps show only the packets that concern d. Once a
      node suspects d, the arc around that node shows what is left of its suspicion timeout.`,
    answers: {
      swim: `Until the first probe has failed, and then for the suspicion timeout, here 4 s. SWIM's timeout is fixed, however many members
        find d silent (SWIM §4.2). Choose Lifeguard under Rules to see confirmations shorten it.`,
      lifeguard: `Until the first probe has failed, and then for the suspicion timeout. That began at 24 s, and shrank each time another
        member's own probe of d failed. Three confirmations bring it down to 4 s, while a lone accuser has to wait (Lifeguard §IV-B).`,
      nekton: `Until the first probe has failed, and then for the suspicion timeout. That began at 24 s, and shrank each time another
        member's own probe of d failed. Three confirmations bring it down to 4 s (Lifeguard §IV-B). Under nekton's shared schedule, another
        member probes d in every period, so they arrive in time.`,
    },
    packets: m => m.to === 'd' && /^ping/.test(m.what) || /^(ping-req d|nack)/.test(m.what),
    timers: true,
  },
  'slow-member': {
    title: 'A slow member: SWIM, Lifeguard and nekton',
    question: `
      a is overloaded, and stalls twice in the middle of a probe. All other members are healthy. Does a's problem harm them?

      Step through the run. Then choose other Rules, and step through the same fault again.`,
    answers: {
      swim: `Under SWIM, a reads an ack too late and suspects a healthy member. It reads the refutation too late as well, and declares that
        member dead. Under Lifeguard, the suspicion starts with a longer timeout, because no other member confirms it, and the refutation
        is in time. nekton notices its own stall and extends its deadlines, so that a suspects no healthy member.`,
    },
  },
  'crash': {
    title: 'Process crash',
    question: `d crashes, and restarts later. How do the other members detect the crash?`,
    answers: {
      swim: `As they detect a host failure: a probe fails, and the suspicion times out. The papers use only UDP, which does not reveal that
        the process has exited. After the restart, d joined again as a new instance. Under nekton's rules, detection takes 0.1 s.`,
      nekton: `Members keep idle TCP connections to their neighbors. When d exited, its kernel closed these with FIN and refused new
        connections. A live process behind a restarting proxy would have reported the closed connections with a UDP ping. d sent none, so
        it was declared dead after 0.1 s instead of the full suspicion timeout. After the restart, d joined again as a new instance.`,
    },
  },
  'partition': {
    title: 'Network partition',
    question: `The network splits into {a, b, c} and {d, e}. All five nodes are voters, and keep running. Which side may continue to work?`,
    answers: {
      swim: `{a, b, c} has three of five voters and keeps quorum. d and e lose quorum, so an application there should reject writes to avoid
        split brain. When the partition heals, the two sides merge automatically. The papers have neither quorum nor healing: nekton adds
        both under all rules.`,
    },
  },
  'cut-off': {
    title: 'Isolated node',
    question: `a loses its network connection, so all other members seem to have failed. Does that harm them when a returns?`,
    answers: {
      swim: `It can, and here it did. a declared all three dead, and still had one of those updates to gossip when it returned. Its receivers
        accepted it at once, so the healthy b was removed until it refuted. Under nekton's rules, an isolated node gossips no such update.`,
      lifeguard: `A little. No member confirmed a's suspicions, so they were still running when a returned. a gossiped them, and all three
        healthy members had to refute. After a longer isolation, a would have declared them dead. Under nekton's rules, it accuses none.`,
      nekton: `No. While it was isolated, a listed them as dead, but it gossiped none of that: when no member responds, the most likely
        cause is the node's own network. It withdrew its conclusions at the first response, so the others never suspected each other.`,
    },
  },
  'join': {
    title: 'Joining',
    question: `b, c and d know only the address of a, their seed. How do they discover each other?`,
    answers: {
      swim: `Each fetches the member list from a with a push-pull, and pings the members in it, which learn of the new member that way.
        The cluster converges within milliseconds. nekton does this under all rules. In the SWIM paper, a join spreads like any other
        update.`,
    },
    told: 'events',
  },
  'farewell': {
    title: 'Graceful leave',
    question: `d shuts down on purpose. How does it avoid being reported as failed?`,
    answers: {
      swim: `It pings other members with a leave message, and waits for three acks. In a larger cluster, those members gossip the message to
        the rest.`,
    },
  },
}

// teach adds the lesson's texts to a scenario, for nekton's rules. variants are the scenarios that lessons play under the papers' rules
// instead of their own. It returns a scenario without a lesson unchanged.
export function teach(story, variants = []) {
  const lesson = lessons[story.name]
  if (!lesson) return story
  const names = Object.keys(lessons), i = names.indexOf(story.name), next = names[i + 1]
  const variant = variants.find(({name}) => name === story.name)
  return under({
    ...story, title: lesson.title, about: prose(lesson.question), told: lesson.told, first: i === 0,
    next: next ? [next, lessons[next].title] : ['', 'Sandbox'],
    lesson: {...lesson, lines: story.lines, variant: variant && read(story.name, variant.text).lines},
  }, 'nekton')
}

// under returns a lesson with its commands and its answer for a rule set.
export function under(story, rules) {
  const {lines, variant, answers} = story.lesson, isVariant = rules !== 'nekton' && variant
  return {
    ...withRules({...story, lines: isVariant ? variant : lines}, rules), known: true, answer: prose(textFor(rules, answers)),
    file: `${isVariant ? 'internal/lab/variants' : 'sim/stories'}/${story.name}.txt`,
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
