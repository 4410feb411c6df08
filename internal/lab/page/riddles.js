import {read} from './story.js'

// riddle parses an exercise: a scenario whose commands are hidden until the user has identified the fault. Its file has these annotations:
//
//   # a title, and below it the question
//   #@ the time at which playback starts
//   #+ the right answer
//   #- wrong answers
//   #! the explanation
export function riddle({name, text}, i, riddles) {
  const all = kind => text.split('\n').filter(line => line.startsWith(`#${kind} `)).map(line => line.slice(kind.length + 2))
  const [title, question] = all(''), story = read(name, text.replace(/^#.*\n/gm, '')), next = riddles[i + 1]
  return {
    ...story, title, known: true, told: 'events',
    about: `${question} Step back in time, compare the nodes' views, or inject faults to find out.`,
    lines: story.lines.map(line => ({...line, hidden: true})),
    moment: parseFloat(all('@')[0]) * 1e9,
    answers: text.split('\n').filter(line => /^#[+-] /.test(line)).map(line => ({text: line.slice(3), right: line[1] === '+'})),
    answer: all('!')[0],
    next: next ? [next.name, 'another exercise'] : ['', 'Sandbox'],
  }
}

// buttons renders the possible answers. onSolved is called when the user picks the correct one.
export function buttons(answers, onSolved) {
  const list = document.createElement('p')
  list.className = 'answers'
  for (const {text, right} of answers) {
    const button = list.appendChild(document.createElement('button'))
    button.textContent = text
    button.onclick = () => {
      if (right) return onSolved()
      button.disabled = true
      button.textContent = `${text} (incorrect)`
    }
  }
  return list
}
