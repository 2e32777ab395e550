// Which of a customer's events are paid. A schedule does not say so, and the listing has only one month.

import {Failure, asFailure} from '../common/failure.js';
import {keyOf} from '../common/words.js';

/** lifetime is for how many milliseconds an answer is believed. */
const lifetime = 60_000;

/** @typedef {import('../common/types.js').EventKey} EventKey */

export class PaidEvents {
  /** @type {Map<string, {paid: boolean, learned: number}>} by key */
  #known = new Map();

  /** @param {import('../common/api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * among returns the keys of those events that are paid. If a look-up fails, the cluster's refusal has to tell.
   * @param {EventKey[]} events
   * @param {import('../common/types.js').Event[]} listed need no look-up
   * @param {AbortSignal} signal
   */
  async among(events, listed, signal) {
    const wanted = new Map(events.map((event) => [keyOf(event), event]));
    for (const event of listed.filter((one) => wanted.has(keyOf(one)))) {
      this.#learn(event, event.paid);
    }

    const isOld = (/** @type {EventKey} */ event) => {
      return performance.now() - (this.#known.get(keyOf(event))?.learned ?? -Infinity) > lifetime;
    };
    await Promise.all([...wanted.values()].filter(isOld).map((event) => this.#lookUp(event, signal)));
    return [...wanted.keys()].filter((key) => this.#known.get(key)?.paid);
  }

  /**
   * @param {EventKey} event
   * @param {AbortSignal} signal
   */
  async #lookUp({eventType, eventID}, signal) {
    const page = await this.api.get('/v1/events', {eventType, eventID}, signal).catch(asFailure);
    if (!(page instanceof Failure)) {
      this.#learn({eventType, eventID}, page.events[0]?.paid);
    }
  }

  /** @param {EventKey} event */
  #learn(event, paid = false) {
    this.#known.set(keyOf(event), {paid, learned: performance.now()});
  }
}
