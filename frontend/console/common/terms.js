// The terms of sale of a customer's events. A schedule does not have them, and the listing has only one page.

import {pageAge} from './browse.js';
import {Failure, asFailure} from './failure.js';
import {lastTouch} from './polling.js';
import {pause} from './time.js';
import {keyOf} from './words.js';

/** lifetime is for how many milliseconds terms are cached. They are looked up again only if the page is in use. */
const lifetime = 60_000;

/** @typedef {import('./types.js').EventKey} EventKey */
/** @typedef {{paid?: boolean, seatsPerCustomer?: number, ticketTypes?: string[]}} Terms */

export class KnownTerms {
  /** @type {Map<string, {terms: Terms, learned: number}>} by key */
  #known = new Map();

  /** @param {import('./api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * of returns the terms of events by their keys. If a lookup fails, the terms may be missing, and the user learns of a
   * restriction only when the cluster rejects a request.
   * @param {EventKey[]} events
   * @param {import('./types.js').Event[]} listed need no look-up
   * @param {AbortSignal} signal
   * @returns {Promise<Record<string, Terms | undefined>>}
   */
  async of(events, listed, signal) {
    const wanted = new Map(events.map((event) => [keyOf(event), event]));
    for (const event of listed.filter((one) => wanted.has(keyOf(one)))) {
      this.#learn(event, event);
    }

    const isOld = (/** @type {EventKey} */ event) => {
      return lastTouch() - (this.#known.get(keyOf(event))?.learned ?? -Infinity) > lifetime;
    };
    await Promise.all([...wanted.values()].filter(isOld).map((event) => this.#lookUp(event, signal)));
    return Object.fromEntries([...wanted.keys()].map((key) => [key, this.#known.get(key)?.terms]));
  }

  /**
   * @param {EventKey} event
   * @param {AbortSignal} signal
   */
  async #lookUp({eventType, eventID}, signal) {
    const read = () => this.api.get('/v1/events', {eventType, eventID}, signal).catch(asFailure);
    let page = await read();
    if (page.events?.length === 0) { // the page can be older than the event, which would then pass for a free one
      await pause(pageAge);
      page = await read();
    }
    if (!(page instanceof Failure)) {
      this.#learn({eventType, eventID}, page.events[0] ?? {});
    }
  }

  /**
   * @param {EventKey} event
   * @param {Terms} terms
   */
  #learn(event, {paid, seatsPerCustomer, ticketTypes}) {
    this.#known.set(keyOf(event), {terms: {paid, seatsPerCustomer, ticketTypes}, learned: performance.now()});
  }
}
