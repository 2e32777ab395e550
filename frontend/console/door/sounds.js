// The two sounds by which staff tell one result from the next without looking at the screen.

import {html} from '../common/markup.js';
import {device} from '../common/storage.js';
import {pause} from '../common/time.js';

const mutedKey = 'dems-door-muted';

/** latestStart is in milliseconds. A sound that came later could be taken for the next guest's. */
const latestStart = 1000;

const volume = 0.3;

/** @typedef {'pass' | 'stop'} Sound */

/**
 * tones differ in pitch, length and rhythm, so that they can be told apart in a loud foyer. Times are in seconds.
 * @type {Record<Sound, {type: OscillatorType, hertz: number, starts: number[], length: number}>}
 */
const tones = {
  pass: {type: 'sine', hertz: 1320, starts: [0], length: 0.15},
  stop: {type: 'square', hertz: 260, starts: [0, 0.3], length: 0.22},
};

export class Sounds {
  /** @type {AudioContext | undefined} */
  #context = undefined;

  get areOn() {
    return !device.get(mutedKey);
  }

  /**
   * start prepares the speaker at each click or key until signal aborts. Browsers allow that only during such an event,
   * and take the speaker away again for a call or when the phone sleeps.
   * @param {AbortSignal} signal
   */
  start(signal) {
    for (const type of ['click', 'keydown']) {
      document.addEventListener(type, () => this.#wake(), {signal});
    }
    signal.addEventListener('abort', () => {
      this.#context?.close();
      this.#context = undefined;
    });
  }

  toggle() {
    device.set(mutedKey, this.areOn || undefined);
  }

  button() {
    return html`<button data-do="sounds">Turn sounds ${this.areOn ? 'off' : 'on'}</button>`;
  }

  /** @param {Sound} sound */
  async play(sound) {
    await Promise.race([this.#wake(), pause(latestStart)]);
    const context = this.#context;
    if (!this.areOn || context?.state !== 'running') {
      return;
    }

    const {type, hertz, starts, length} = tones[sound];
    for (const start of starts) {
      const oscillator = new OscillatorNode(context, {type, frequency: hertz});
      oscillator.connect(new GainNode(context, {gain: volume})).connect(context.destination);
      oscillator.start(context.currentTime + start);
      oscillator.stop(context.currentTime + start + length);
    }
  }

  async #wake() {
    if (!this.areOn) {
      return;
    }
    try {
      this.#context ??= new AudioContext();
      await this.#context.resume();
    } catch {
      // A device without sound still shows each result.
    }
  }
}
