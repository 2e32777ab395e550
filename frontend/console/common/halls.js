// The halls of the events that a page names. Bookings and guest lists do not have the labels of categories, nor does a
// schedule say whether a booking of several items sits together.

import {isolated} from './bidi.js';
import {isPast} from './dates.js';
import {Failure, asFailure} from './failure.js';
import {categoryWords, hallOf, isSplit} from './hall.js';
import {changed} from './markup.js';
import {lastTouch} from './polling.js';
import {partyOf} from './seats.js';
import {keyOf} from './words.js';

/** lifetime is for how many milliseconds an answer is believed, and pause how long a failure is. */
const [lifetime, pause] = [60_000, 3000];

/** @typedef {import('./types.js').EventKey & {plan?: string, capacity?: number}} Event */

/** Halls makes nothing wait. It begins to read a hall that is asked for, and has the page drawn when that is there. */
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

  /** @param {Event} event a whole one names its plan, but a booking does not */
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
   * nameOf is for where categories have to be told apart, if only by their IDs.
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

  /** @param {import('./types.js').Booking[]} bookings get split set */
  markSplits(bookings) {
    for (const party of bookings.filter((booking) => booking.places?.[1] && !isPast(booking))) {
      party.split = isSplit(this.of(party), party.places ?? []);
    }
  }

  /** expire has every hall read again when it is next asked for. */
  expire() {
    for (const known of this.#known.values()) {
      known.due = 0;
    }
  }

  /**
   * planAt returns the member plan of the last answer. One request at a time leaves the connections to the others.
   * @param {string} path
   */
  #planAt(path) {
    const {api, hasPlaces, isStaff} = this.session;
    const kept = !this.#known.has(path) && api.kept(path); // a seat map has just read it
    if (kept) {
      this.#known.set(path, {answer: kept.content, due: kept.at + lifetime});
    }

    // A visitor's page doesn't read a hall again until somebody uses it.
    const {answer, due = 0} = this.#known.get(path) ?? {};
    const now = isStaff || !answer ? performance.now() : lastTouch();
    if (now >= due && !this.#isReading && hasPlaces) {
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
