import {sends} from './record.js'

// A Walk drives playback, continuously or step by step, and keeps the explanation card up to date.
export class Walk {
  // onStep(step) is called for each step, and onNext(name) when the user steps past the end into the next scenario.
  constructor(playback, card, {onStep, onNext}) {
    Object.assign(this, {playback, card, onStep, onNext})
    this.playing = false
    this.pace = 0 // virtual seconds per real second; 0 means step by step
    this.shown = -Infinity // when the card was last updated, on the browser's clock
    this.busy = false // a search for the next step is in progress
    this.last = 0
  }

  // frame is called for each animation frame.
  frame(t) {
    const took = Math.min(100, t - this.last), {focus} = this.playback
    this.last = t
    if (this.playback.problem) this.playing = false
    if (!this.playing) return
    if (this.pace) {
      this.playback.run(took * 1e6, this.pace)
      if (t - this.shown > 3000) this.comment(t)
    } else if (t - this.shown > (focus.some(sends) ? 1100 : 2600)) this.step(1)
  }

  // comment explains the latest event during continuous playback.
  comment(t) {
    const {playback} = this
    let i = playback.record.next
    while ((i = playback.stepBefore(i)) >= 0 && sends(playback.record.moments[i]));
    if (i < 0 || i === this.commented) return
    this.commented = i
    this.shown = t
    this.card.show(playback.step(i))
  }

  // step goes to the next step, or back to the one before.
  async step(by) {
    if (this.busy) return
    const {playback, card} = this
    if (by > 0 && playback.over && playback.story.next) return this.onNext(playback.story.next[0])
    this.busy = true
    const found = by > 0 ? await playback.forward() : playback.back()
    this.busy = false
    this.shown = performance.now()
    if (found) {
      card.show(playback.focus)
      this.onStep(playback.focus)
    } else if (by < 0) card.story(playback.story)
    else card.rest()
    if (!found || playback.over) this.playing = false
  }

  // line explains the command that the user has just added.
  line(text) {
    const {playback, card} = this
    if (!playback.showLine(text)) return
    this.shown = performance.now()
    card.show(playback.focus)
  }

  toggle() {
    if (this.playing) this.playback.catchUp()
    this.playing = !this.playing
    this.shown = -Infinity
  }
}
