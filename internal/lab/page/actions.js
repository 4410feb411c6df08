// The fault injection controls. Each one produces a simulator command.

export const actions = [
  {word: 'Kill', line: who => `kill ${who}`},
  {word: 'Power off', line: who => `poweroff ${who}`},
  {word: 'Start', line: who => `start ${who}`},
  {word: 'Pause for 3 s', line: who => `pause ${who} for 3s`},
  {word: 'Isolate', line: who => `split ${who} from others`},
  {word: 'Leave', line: who => `leave ${who}`},
  {word: 'Set metadata', line: who => `publish ${who} color`},
]

export const troubles = [
  {word: 'Heal all faults', line: () => 'heal'},
  {word: '5% packet loss', line: () => 'lose 5%'},
  {word: '20% packet loss', line: () => 'lose 20%'},
  {word: '50% packet loss', line: () => 'lose 50%'},
  {word: 'Delay packets by up to 300 ms', line: () => 'delay 300ms'},
  {word: 'Block UDP', line: () => 'block packets'},
  {word: 'Partition into halves', line: names => `split ${names.slice(0, names.length >> 1).join()} from others`},
]
