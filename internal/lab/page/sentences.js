// The explanations for each kind of event. Each links to a section of docs/protocol.md, whose terms it uses, and to a source location from
// source.go.

export const sections = {
  member: ['Membership (SWIM §4.2)', 'membership-swim-42'],
  probe: ['Failure detection (SWIM §3.1)', 'failure-detection-swim-31'],
  suspicion: ['Suspicion (SWIM §4.2, Lifeguard §IV-B)', 'suspicion-swim-42-lifeguard-iv-b'],
  crash: ['Crash detection', 'crash-detection'],
  news: ['Dissemination (SWIM §4.1)', 'dissemination-swim-41'],
  tables: ['Anti-entropy', 'anti-entropy'],
  cutOff: ['Isolated nodes', 'isolated-nodes'],
  voters: ['Voters', 'voters'],
  leaving: ['Graceful leave', 'graceful-leave'],
}

// prose joins the lines of each paragraph.
export const prose = text => text.split(/\n\s*\n/).map(paragraph => paragraph.replace(/\s+/g, ' ').trim()).join('\n\n')

const say = (section, code, title, text = '') => ({section, code, title, text: prose(text)})

// textFor selects the text for a rule set, and falls back to the text for SWIM.
export const textFor = (rules, texts) => texts[rules] ?? texts.swim

const seconds = ns => `${(ns / 1e9).toFixed(1)} s`

// messages holds the explanations of UDP and TCP messages. Each pattern matches one comma-separated part of a trace description.
export const messages = [
  [/^(\S+) left \((\d+)\)/, ({from, to}, other) => say('leaving', 'leave',
    other === from ? `${from} tells ${to} that it is leaving` : `${from} tells ${to} that ${other} has left`, `
    A member that shuts down gracefully sends a leave message first, so that it is not suspected.`)],
  [/^ping-req (.+)/, ({from, to}, other) => say('probe', 'probe', `${from} asks ${to} to ping ${other}`, `
    ${from} received no ack from ${other}, but the fault may be in the link between them. ${from} therefore sends a ping-req to other
    members, which ping ${other} on its behalf. This is an indirect probe. If any of them receives an ack, ${other} is alive.`)],
  [/^ping$/, ({from, to}) => say('probe', 'probe', `${from} pings ${to}`, `
    This is a direct probe: ${from} sends a ping over UDP and waits for an ack. Each member probes one other member per protocol period,
    one second by default, so the load per member does not grow with the cluster.`)],
  [/^ack$/, ({from, to, fate}) => say('probe', 'answer', `${from} sends an ack to ${to}`, `
    An ack is the response to a ping.
    ${fate ? `To ${to}, that is the same as if its ping had been lost.` : `When ${to} reads it, it knows that ${from} is alive.`}`)],
  [/^nack$/, ({from, to, fate}) => say('probe', 'answer', `${from} sends a nack to ${to}`, `
    ${from} could not reach the target of the ping-req either.
    ${fate ? `Without the nack, ${to} has to doubt its own health.` : `The nack shows ${to} that its own network works.`}`)],
  [/^(\S+) suspect \((\d+)\)/, ({from, to}, other, n) => other === to
    ? say('suspicion', 'apply', `${from} tells ${to} that it is suspect`, `
      A suspect must learn of the suspicion in order to refute it. The suspicion names incarnation ${n}, and ${to} can refute it with a
      higher one.`)
    : say('suspicion', 'suspicion', `${from} tells ${to} that ${other} is suspect`, `
      ${other} failed a probe. It remains a member until the suspicion times out. An alive message with an incarnation above ${n} refutes
      the suspicion, and only ${other} can increment its incarnation.`)],
  [/^(\S+) alive \((\d+)\)/, ({from, to}, other, n) => other === from && n > 1
    ? say('suspicion', 'apply', `${from} tells ${to} that it is alive`, `
      ${from} refutes a suspicion. It has raised its incarnation to ${n}, which overrides suspicions of earlier incarnations.`)
    : say('news', 'piggyback', `${from} tells ${to} that ${other} is alive`, `
      Membership updates are piggybacked on pings and acks, or sent in gossip packets. Each receiver forwards them, so they reach all
      members within a few hops.`)],
  [/^(\S+) dead \((\d+)\)/, ({from, to, rules}, other) => say('suspicion', 'apply', `${from} tells ${to} that ${other} is dead`,
    textFor(rules, {
      swim: `${other} did not refute in time. This is SWIM's confirm message, which a receiver accepts at once.`,
      nekton: `${other} did not refute in time. A receiver does not take this on trust: it waits for its own suspicion timeout, or for a
        tenth of a period if its own connection to ${other} was refused.`,
    }))],
  [/^values/, ({from, to}) => say('news', 'round', `${from} sends metadata to ${to}`, `
    Each member can publish metadata as key-value pairs. Small values spread by gossip, like membership updates.`)],
  [/^connect$/, ({from, to, fate, rules}) => rules !== 'nekton'
    ? say('tables', 'push-pull', `${from} connects to ${to}${fate === 'refused' ? ': connection refused' : ''}`, `
      TCP is not part of SWIM. Under these rules, nodes use it to join, for anti-entropy and to reconnect to dead members, but not to
      detect failures.`)
    : fate === 'refused'
    ? say('crash', 'refused', `${from} connects to ${to}: connection refused`, `
      Either no process is listening, or a firewall or proxy rejects the connection. A refusal counts as a crash only if ${to} has also
      closed an idle connection with FIN and sends no ping afterward.`)
    : say('probe', 'probe', `${from} opens a TCP connection to ${to}`, `
      Probes use UDP, and fall back to TCP when an ack is overdue, because some networks drop only UDP. TCP also carries push-pull and
      large values, and members keep idle connections to their neighbors to detect crashes.`)],
  [/^push-pull: values/, ({from, to}) => say('tables', 'push-pull', `${from} sends missing metadata to ${to}`, `
    This is the last step of a push-pull.`)],
  [/^push-pull: rows/, ({from, to}) => say('tables', 'push-pull', `${from} sends ${to} the entries that differ`, `
    The two members compare hashes of their member lists, and exchange only the entries that differ.`)],
  [/^push-pull/, ({from, to}) => say('tables', 'push-pull', `${from} starts a push-pull with ${to}`, `
    Push-pull is the anti-entropy exchange. A joining node uses it to fetch the member list, and members use it to recover updates that
    gossip missed.`)],
  [/^refusal/, ({from, to}) => say('member', 'apply', `${from} rejects a request from ${to}`, `
    The response gives the reason. For example, ${to} belongs to another cluster, or expects a member that is no longer at this address.`)],
  [/^/, ({from, to}) => say('tables', 'push-pull', `${from} sends ${to} a packet without updates`, `
    It carries a fingerprint of the sender's member list, which shows whether the two lists agree.`)],
]

// answer explains pings and acks whose purpose depends on earlier messages. See context in causes.js.
export function answer({from, to, what, fate, rules}, {because, unanswered, asked, unlisted}) {
  const reason = because?.what || '', other = because?.from
  if (what.startsWith(`ack, ${to} left`)) {
    return say('leaving', 'leave', `${from} acknowledges that ${to} is leaving`, `${to} waits for three such acks before it exits.`)
  }
  if (what === 'ack' && reason.startsWith('ack') && other !== to) {
    return say('probe', 'answer', `${from} relays the ack from ${other} to ${to}`, fate
      ? `${other} has responded, but ${to} does not learn of that through ${from}.`
      : `When ${to} reads it, it knows that ${other} is alive, although its direct probe failed.`)
  }
  if (/^ping(,|$)/.test(what) && unlisted && !reason.startsWith('ping-req')) {
    return say('member', 'met', `${from} pings ${to}, which it does not list`, `
      This ping is not the probe of a protocol period. A node pings a new or returning member, and lists it only after the ack.`)
  }
  if (what !== 'ping') return
  if (reason.startsWith('ping-req')) {
    return say('probe', 'answer', `${from} pings ${to} on behalf of ${other}`, `
      ${other} requested this with a ping-req. If ${to} responds, ${from} relays the ack.`)
  }
  if (rules !== 'nekton') return // the papers have neither of the following pings
  if (asked) {
    return say('probe', 'probe', `${from} also pings ${to}`, `
      If ${to} does not respond either, ${from} may be isolated. In that case it does not gossip its suspicions.`)
  }
  if (unanswered) {
    return say('probe', 'probe', `${from} pings ${to} again`, `
      The ack is overdue. A single packet may have been lost, so ${from} retries before it starts an indirect probe.`)
  }
}

// beliefs holds the explanations of member state changes. `by` and `of` can list several nodes, so the caller passes the matching verb
// forms: `s` is "s" or "", and `is` is "is" or "are".
export const beliefs = {
  alive({by, of, was, accusation = 'suspect'}, s) {
    if (by === of) {
      return say('suspicion', 'apply', `${by} refutes ${accusation === 'dead' ? 'its death' : 'the suspicion'}`, `
        ${by} has learned that another member holds it as ${accusation}. Every update about a member carries that member's incarnation
        number, shown in parentheses. Only ${by} may increment its number. It does so and announces that it is alive. The higher
        incarnation overrides the accusation.`)
    }
    if (was === 'suspect') {
      return say('suspicion', 'apply', `${by} mark${s} ${of} alive again`, `
        An alive message with a higher incarnation has refuted the suspicion.`)
    }
    return say('member', 'met', `${by} add${s} ${of} to the member list${was ? ' again' : ''}`, was
      ? `In the SWIM paper, death is final. Here a member returns when it responds again, whether or not it has restarted.`
      : `A member is added only after it has responded, so a stray or forged update cannot create one.`)
  },
  suspect({by, of, from, isHearsay, refused, because, rules}, s, is) {
    if (isHearsay) {
      return say('suspicion', 'apply', `${by} learn${s} that ${of} ${is} suspect`, because?.what?.startsWith('push-pull')
        ? `The accusation came in a push-pull with ${because.from}. Even a dead entry there only starts a suspicion, because it may be the
          view from the other side of a partition.`
        : `The suspicion comes from ${from}. Each member gossips it further, so that it also reaches the suspect, which can then refute.`)
    }
    return refused && rules === 'nekton'
      ? say('crash', 'suspicion', `${by} suspect${s} ${of}`, `
        ${of} did not respond to a ping, and a TCP connection to it was refused. If ${of} has also closed an idle connection with FIN, it
        has probably crashed, and has only a tenth of a period to show that it is alive. A refusal alone may come from a firewall, so
        without the FIN the suspicion timeout applies.`)
      : say('suspicion', 'suspicion', `${by} suspect${s} ${of}`, `
        No ack from ${of} was read in time, direct or indirect. That may mean a failure, but also a slow process at either end, or a fault
        of the network. A suspect therefore remains a member, and can refute the suspicion until it times out.`)
  },
  dead({by, of, from, isHearsay, rules}, s, is) {
    if (isHearsay) {
      return say('suspicion', 'apply', `${by} learn${s} that ${of} ${is} dead`, `
        The update began at ${from}, where the suspicion timed out. ${textFor(rules, {
          swim: `This is SWIM's confirm message. A receiver accepts it at once, whatever its own timer says.`,
          nekton: `Under nekton's rules, a receiver verifies it first.`,
        })}`)
    }
    return say('suspicion', 'expire', `${by} declare${s} ${of} dead`, `
      A suspect is declared dead if no refutation is read in time. The API calls that state Failed. ${textFor(rules, {
        swim: `SWIM's timeout is fixed, even if no other member confirms the suspicion.`,
        lifeguard: `Lifeguard's timeout starts at six times that of SWIM, and shrinks as more members confirm the suspicion. A late
          confirmation can end it at once.`,
        nekton: `The timeout shrinks as more members confirm the suspicion. After a process crash, which closes idle connections and refuses
          new ones, it is only a tenth of a period.`,
      })}`)
  },
  left: ({by, of}, s) => by === of
    ? say('leaving', 'leave', `${by} starts a graceful leave`, 'It sends a leave message to several members, and waits for their acks.')
    : say('leaving', 'leave', `${by} learn${s} that ${of} left`, `${of} left gracefully, so no suspicion is needed.`),
  unknown: ({by, of}) => say('member', 'apply', `${by} does not know ${of}`),
}

// confirmation explains a confirmation that has shortened the suspicion timers of the nodes `by`.
export const confirmation = ({by, of, from, count, took, ends, at}, s) => say('suspicion', 'suspicion',
  by === from ? `${from} confirms the suspicion of ${of}` : `${by} count${s} ${from}'s confirmation`, `
  ${from}'s own probe of ${of} has failed too, which makes confirmation ${count}. Several accusers are unlikely to be wrong, so the time
  that ${of} has left shrinks by ${seconds(took)}, to ${seconds(ends - at)}. The dashed arc is the time that confirmations have taken off.`)

// metadata explains how a change of metadata begins, or how it has reached a node.
function metadata({by, of, because}) {
  if (by === of) {
    return say('news', 'round', `${by} updates its metadata`, `
      Each member can publish metadata as key-value pairs. ${by} queues the change, which spreads like a membership update.`)
  }
  const [carrier] = because?.what?.split(', ') || [], title = `${by} receives the metadata of ${of}`
  if (because?.kind !== 'packet') return say('tables', 'push-pull', title, 'Metadata also travels in a push-pull, and with a new member.')
  return /^(ping|n?ack)/.test(carrier)
    ? say('news', 'piggyback', `${title}, piggybacked`, `
      ${because.from} has added the update to its ${carrier.split(' ')[0]}, which it would have sent anyway. ${by} passes it on too.`)
    : say('news', 'round', `${title} in a gossip round`, `
      ${because.from} has sent a packet just for its queued updates. ${by} passes the update on too.`)
}

// events holds the explanations of all other node events.
export const events = [
  [/^isolated/, ({by}) => say('cutOff', 'distrust', `${by} is isolated`, `
    No member responds to ${by}, so its own network is the likely cause. It does not gossip its suspicions, because they would only harm
    healthy members.`)],
  [/^reconnected/, ({by}) => say('cutOff', 'take back', `${by} is reconnected`, `
    A member has responded, so ${by} withdraws the suspicions that it raised while it was isolated.`)],
  [/InMajority false/, ({by}) => say('voters', 'core', `${by} loses quorum`, `
    ${by} no longer reaches more than half of the voters, and Node.InMajority returns false. An application should reject writes now,
    because the other side of a partition may continue.`)],
  [/InMajority true/, ({by}) => say('voters', 'core', `${by} has quorum`, `
    ${by} reaches more than half of the voters, and Node.InMajority returns true.`)],
  [/SUSPECT_NOT_IN_QUORUM/, ({by}) => say('voters', 'core', `${by} has legacy status SUSPECT_NOT_IN_QUORUM`, `
    The legacy API, package gossip, reports lost quorum in two steps. It now waits for QuorumTimeout, in case the voters return.`)],
  [/NOT_IN_QUORUM/, ({by}) => say('voters', 'core', `${by} has legacy status NOT_IN_QUORUM`, `
    This is the final status of a node without quorum in the legacy API, package gossip.`)],
  [/STATUS_UP/, ({by}) => say('voters', 'core', `${by} has legacy status UP`, `
    This is the status of a node with quorum in the legacy API, package gossip.`)],
  [/STATUS_DOWN/, ({by}) => say('member', 'apply', `${by} has legacy status DOWN`)],
  [/^leave acknowledged/, ({by}) => say('leaving', 'leave', `${by} has completed its leave`, `
    Enough members have acknowledged the leave message, so the process can exit.`)],
  [/metadata updated/, metadata],
  [/^exits/, ({by}) => say('member', 'apply', `${by} exits`, `
    A newer process has the same name. When both respond, the newer one keeps the name and the older one is evicted.`)],
]

const scope = words => words.map(word => ` ${word}`).join('')
const lasts = time => time ? `For ${time}` : 'From now on'

// lines holds the explanations of common scenario commands. The others use the simulator's help text.
export const lines = {
  start: who => /,|\.\./.test(who)
    ? `${who} start. They know only the address of a seed node.`
    : `${who} starts. It knows only the address of a seed node.`,
  kill: who => `Process ${who} crashes. Its host stays up, closes the process's connections and refuses new ones.`,
  poweroff: who => `The host of ${who} loses power. It stops responding, and closes no connections.`,
  pause: (who, _, time) => `Process ${who} is paused for ${time}. Incoming traffic is queued until it resumes.`,
  stall: (who, _, time) => `Process ${who} blocks for ${time} when it sends its next ping. Its traffic is queued, and its timers expire.`,
  leave: who => `${who} shuts down gracefully.`,
  cut: (who, _, whom, __, time) => `${lasts(time)}, all traffic from ${who} to ${whom} is dropped. The reverse direction still works.`,
  split: (who, _, whom, __, time) => `${lasts(time)}, all traffic between ${who} and ${whom} is dropped.`,
  partition: (who, direction, ...rest) => lines[direction === 'to' ? 'cut' : 'split'](who, direction, ...rest),
  heal: () => 'All network faults end.',
  publish: (who, key) => `${who} sets a new value for the metadata key "${key}", which then spreads to the other members.`,
  lose: (share, ...where) => `${share} of packets${scope(where)} are dropped.`,
  delay: (time, ...where) => `Each packet${scope(where)} is delayed by a random time of up to ${time}.`,
  block: (what, ...where) => what === 'packets' && `All UDP traffic${scope(where)} is dropped. TCP still works.`,
}
