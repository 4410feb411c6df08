// shorten abbreviates names to `most` characters. It removes a common suffix such as ".eu.example.com", then a common prefix such as
// "payments-7d9f8b6c5-", and finally elides the middle of names that are still too long.
export function shorten(names, most) {
  const fit = names => names.every(name => name.length <= most), end = common(names.map(backwards)).length
  if (fit(names)) return names
  const heads = names.map(name => name.slice(0, name.length - end) || name), begin = common(heads).length
  if (fit(heads)) return heads
  return heads.map(name => name.slice(begin) || name).map(name =>
    name.length <= most ? name : `${name.slice(0, most - most / 2)}…${name.slice(1 - most / 2)}`)
}

// common returns the longest common prefix of the names that ends in a dash, dot or underscore.
function common(names) {
  const first = names.reduce((a, b) => a < b ? a : b, '\uffff'), last = names.reduce((a, b) => a > b ? a : b, '')
  let i = 0
  while (names.length > 1 && i < first.length && first[i] === last[i]) i++
  return first.slice(0, i).replace(/[^-._]*$/, '')
}

const backwards = name => [...name].reverse().join('')
