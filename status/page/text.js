// Helpers that put text on the page. Most of it comes from members, so none of it is ever parsed as HTML.

export const $ = selector => document.querySelector(selector)

// compare orders names so that store-2 comes before store-10.
export const {compare} = new Intl.Collator([], {numeric: true})

export const plural = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`

// setText leaves an element alone if it already has the text, so that an update does not clear what the user has selected.
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text
}

// setProse is setText for sentences, in which a short name is not broken at its dashes.
export function setProse(element, text) {
  if (element.textContent === text) return
  element.replaceChildren(...text.split(/([\w.]+(?:-[\w.]+)+)/).map((part, i) => {
    if (i % 2 === 0 || part.length > 30) return part
    return Object.assign(document.createElement('span'), {className: 'whole', textContent: part})
  }))
}

// fill gives a parent one child per item. It reuses the children that it has, so that an update loses neither a click nor the focus.
export function fill(parent, items, create, update) {
  while (parent.children.length > items.length) parent.lastChild.remove()
  items.forEach((item, i) => update(parent.children[i] ?? parent.appendChild(create(i)), item))
}

// make creates an element with a class and children.
export function make(tag, className = '', ...children) {
  const element = Object.assign(document.createElement(tag), {className})
  element.append(...children)
  return element
}
