// Happened is a list of events, the latest first. Each entry is a button.
//
//   onPick(entry)     the user has selected an entry
export class Happened {
  constructor(list, {onPick, most = 80}) {
    this.list = list
    this.most = most
    this.onPick = onPick
  }

  // draw shows entries of the form {key, time, text, kind}, and highlights the one whose key is `chosen`.
  draw(entries, chosen) {
    const shown = entries.slice(0, this.most), key = shown.map(e => e.key).join() + '/' + chosen
    if (key === this.key) return
    this.key = key
    this.list.replaceChildren(...shown.map(entry => {
      const item = document.createElement('li'), button = document.createElement('button'), time = document.createElement('time')
      time.textContent = entry.time
      button.className = entry.kind
      button.append(time, entry.text)
      button.setAttribute('aria-current', entry.key === chosen)
      button.onclick = () => this.onPick(entry)
      item.append(button)
      return item
    }))
  }
}
