// A cache of the seating plans of the events on a page. It supplies what responses lack: the labels of categories for
// bookings and guest lists, and whether the seats of a booking with several items are together.

import {isolated} from './bidi.js';
import {Failure, asFailure} from './failure.js';
import {categoryWords, hallOf, isSplit} from './hall.js';
import {changed} from './markup.js';
import {lastTouch} from './polling.js';
import {partyOf} from './seats.js';
import {keyOf} from './words.js';

/** lifetime is how long a response is cached, and pause is the wait after an outage. Both are in milliseconds. */
const [lifetime, pause] = [60_000, 3000];

/** @typedef {import('./types.js').EventKey & {plan?: string, capacity?: number}} Event */

/** Halls returns what it has without waiting. It loads a missing plan in the background, and then redraws the page. */
export class Halls {
  /** @type {Map<string, {answer?: {plan: any}, due: number}>} by path */
  #known = new Map();
  /** @type {Map<string, {plan: import('./hall.js').Plan, revision?: number, due: number}>} by event */
  #preloaded = new Map();
  #isReading = false;

  /** @param {import('./session.js').Session} session */
  constructor(session) {
    this.session = session;
  }

  /** @param {Event} event a listed event has the ID of its plan; for a booking, the ID is looked up */
  of(event) {
    const id = event.plan ?? (event.capacity === undefined && this.#planAt(`/v1/events/${keyOf(event)}/places`));
    return this.planned(id);
  }

  /** @param {string | undefined} id of a plan */
  planned(id) {
    return id ? hallOf(this.#planAt(`/v1/plans/${id}`)) : undefined;
  }

  /**
   * preload reads the plan of an event ahead of its use, and returns the failure if there is one.
   * @param {import('./types.js').Event} event
   * @param {number} span for how many milliseconds the plan is not read again
   */
  async preload(event, span) {
    const path = `/v1/plans/${event.plan}`;
    const answer = await this.session.api.get(path).catch(asFailure);
    if (answer instanceof Failure) {
      return answer;
    }

    const due = performance.now() + span;
    this.#known.set(path, {answer, due});
    this.#preloaded.set(keyOf(event), {plan: answer.plan, revision: event.revision, due});
    return undefined;
  }

  /**
   * preloaded returns the plan that preload has read. Its rows can't change while an event uses it, so they are
   * current unless the event has been edited.
   * @param {import('./types.js').EventKey & {revision?: number}} event
   */
  preloaded(event) {
    const {plan, revision, due = 0} = this.#preloaded.get(keyOf(event)) ?? {};
    return revision === event.revision && performance.now() < due ? plan : undefined;
  }

  /**
   * labelOf returns what people read for a category, which may be nothing.
   * @param {Event} event
   */
  labelOf(event, category = '') {
    return category && isolated(categoryWords(this.of(event), category));
  }

  /**
   * nameOf is like labelOf, but falls back to the category's ID, for use where categories must be distinguishable.
   * @param {Event} event
   */
  nameOf(event, category = '') {
    return this.labelOf(event, category) || category;
  }

  /**
   * partyOf says what is special about some seats of an event.
   * @param {Event} event
   * @param {import('./types.js').Party} party
   */
  partyOf(event, party) {
    return partyOf({...party, category: this.labelOf(event, party.category)});
  }

  /**
   * isSplit reports whether the seats of a booking are known not to be together. Call it while drawing, and don't store
   * the result, because it changes when the plan arrives.
   * @param {import('./types.js').Booking} booking
   */
  isSplit(booking) {
    const {places = [], split = false} = booking;
    const isWorthReadingPlan = places.length > 1 && !this.session.isPast(booking);
    return isWorthReadingPlan ? isSplit(this.of(booking), places) : split;
  }

  /** expire has every hall read again when it is next asked for. */
  expire() {
    for (const known of this.#known.values()) {
      known.due = 0;
    }
  }

  /**
   * planAt returns the field plan of the cached response from path, and starts to refresh it if that is due. Only one
   * request runs at a time, which leaves the browser's connections free for other requests.
   * @param {string} path
   */
  #planAt(path) {
    const {api, isKnown, isStaff} = this.session;
    const kept = !this.#known.has(path) && api.kept(path); // a seat map has just read it
    if (kept) {
      this.#known.set(path, {answer: kept.content, due: kept.at + lifetime});
    }

    // A visitor's page doesn't read a hall again until somebody uses it.
    const {answer, due = 0} = this.#known.get(path) ?? {};
    const now = isStaff || !answer ? performance.now() : lastTouch();
    if (now >= due && !this.#isReading && isKnown) {
      this.#read(path, answer);
    }
    return answer?.plan;
  }

  /**
   * @param {string} path
   * @param {{plan: any}} [last]
   */
  async #read(path, last) {
    this.#isReading = true;
    const next = await this.session.api.ask('GET', path).catch(asFailure);
    const hasFailed = next instanceof Failure;
    const isOutage = hasFailed && next.isOutage;
    const due = performance.now() + (isOutage ? pause : lifetime);

    this.#known.set(path, {answer: hasFailed ? last ?? (isOutage ? undefined : {plan: undefined}) : next, due});
    this.#isReading = false;
    changed();
  }
}
