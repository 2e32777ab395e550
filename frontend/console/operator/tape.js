// The nodes' results for requests, as they arrive.

import {changed} from '../common/markup.js';
import {either, repeat} from '../common/time.js';

const rowsShown = 11;

/** rowInterval is the least time between two rows in which all agree, in milliseconds. */
const rowInterval = 900;

/** @typedef {import('../common/types.js').Vote} Vote */
/** @typedef {Vote & {key: number, received: number}} Row */

/** Tape keeps the newest votes: one a second where all agree, and every one in which a node differs. */
export class Tape {
  /** @type {Row[]} newest first */
  rows = [];
  /** @type {'loading' | 'loaded' | 'failed'} like the state of a Load */
  state = 'loading';

  /**
   * @param {import('../common/api.js').Api} api
   * @param {() => boolean} isPaused
   */
  constructor(api, isPaused) {
    this.api = api;
    this.isPaused = isPaused;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    repeat(1000, signal, async () => {
      const over = new AbortController();
      const ended = either(signal, over.signal);
      document.addEventListener('visibilitychange', () => over.abort(), {signal: ended});

      await this.#read(ended).catch(() => undefined); // a broken stream is asked for again, like one that ends
      this.state = ended.aborted ? 'loading' : 'failed';
      over.abort();
    });
  }

  /** @param {AbortSignal} signal */
  async #read(signal) {
    const stream = await this.api.ask('GET', '/v1/votes', {signal, as: 'stream'});
    const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
    this.state = 'loaded';

    let rest = '';
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      const lines = (rest + piece.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines.filter(Boolean)) {
        this.#add(JSON.parse(line));
      }
    }
  }

  /** @param {Vote} vote */
  #add(vote) {
    const [newest] = this.rows;
    const received = performance.now();
    const isDue = !newest || received - newest.received > rowInterval;
    if (!this.isPaused() && (isDue || !isUnanimous(vote))) {
      this.rows = [{...vote, received, key: (newest?.key ?? 0) + 1}, ...this.rows].slice(0, rowsShown);
      changed();
    }
  }
}

/**
 * differs reports whether a node has answered, and no majority of those that answered says the same.
 * @param {Vote} vote
 * @param {string} id
 */
export function differs({nodes}, id) {
  const all = Object.values(nodes);
  const own = nodes[id];
  const same = all.filter(({results, state}) => results === own?.results && state === own.state);
  return own !== undefined && same.length * 2 <= all.length;
}

/** @param {Vote} vote */
export function isUnanimous(vote) {
  return !Object.keys(vote.nodes).some((id) => differs(vote, id));
}
