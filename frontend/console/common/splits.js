// Finding the bookings whose places are not together. A schedule does not say, since a booking can have several items.

import {isPast} from './dates.js';
import {asFailure} from './failure.js';
import {hallOf, isSplit} from './hall.js';
import {readPlan} from './occupancy.js';
import {keyOf} from './words.js';

/** @typedef {import('./types.js').Booking} Booking */

/** Splits reads the hall of an event once. */
export class Splits {
  /** @type {Map<string, import('./hall.js').Plan>} by its ID, and by the key of each event that has it */
  #plans = new Map();
  #isReading = false;

  /** @param {import('./api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * mark sets split. Tickets never wait for a hall: it begins to read a missing one, which a later call uses.
   * @param {Booking[]} bookings
   * @param {AbortSignal} signal
   */
  mark(bookings, signal) {
    const parties = bookings.filter((booking) => booking.places?.[1] && !isPast(booking));
    const missing = parties.map(keyOf).find((key) => !this.#plans.has(key));
    if (missing && !this.#isReading) {
      this.#isReading = true;
      this.#read(missing, signal).catch(asFailure).finally(() => {
        this.#isReading = false; // after a failure, the next call tries again
      });
    }

    for (const party of parties) {
      party.split = isSplit(hallOf(this.#plans.get(keyOf(party))), party.places ?? []);
    }
  }

  /**
   * @param {string} key of an event
   * @param {AbortSignal} signal
   */
  async #read(key, signal) {
    const {plan: id} = await this.api.get(`/v1/events/${key}/places`, {}, signal);
    const plan = this.#plans.get(id) ?? await readPlan(this.api, id, signal);
    this.#plans.set(id, plan).set(key, plan);
  }
}
