// Reading the events that the manager's view shows: a month, a day, or those that a search finds.

import {pageSize, readEvents} from './pages.js';
import {shownUntil} from '../common/dates.js';
import {daysOf, keyOf} from '../common/words.js';

/** mostInCell is how many events a day of the month shows. */
export const mostInCell = 9;

/** mostFound is how many events a search shows. */
export const mostFound = 50;

/** mostPages bounds a month that is read whole, for its sales. */
const mostPages = 20;

/** restPerEvent is the pause before the programme is read again, in milliseconds for each event in it. */
const restPerEvent = 1;

/** @typedef {import('../common/api.js').Api} Api */
/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {import('./pages.js').IndexedPage} Page */
/**
 * @typedef {{city: string, today: string, month: string, day: string, pages: number, q: string, isWhole: boolean}}
 *   Question
 */

/** @typedef {{date: string, events: Listed[], hasMore: boolean}} Day */
/**
 * @typedef {object} Reading
 * @property {Listed[]} events all that are shown; a month repeats an event for each of its days
 * @property {Day[]} [days] of a month
 * @property {boolean} [hasMore] the day or the search has further events
 * @property {number} sequence the log index of the oldest page
 */
/** @typedef {Reading & {restsUntil: number}} Programme */

/**
 * ProgrammeReader reads the events again only if the cluster's log has grown. While seats sell, it reads a long
 * programme less often than a short one.
 */
export class ProgrammeReader {
  /** @type {WeakMap<AbortSignal, Promise<Programme>>} by the signal, which a Load has for each question */
  #underWay = new WeakMap();

  /** @param {Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * answer lets a poll join the reading that is under way.
   * @param {Question} question
   * @param {AbortSignal} signal
   * @param {Programme} [previous]
   */
  answer(question, signal, previous) {
    const reading = this.#underWay.get(signal) ??
      this.#refresh(question, signal, previous).finally(() => this.#underWay.delete(signal));
    this.#underWay.set(signal, reading);
    return reading;
  }

  /**
   * @param {Question} question
   * @param {AbortSignal} signal
   * @param {Programme} [previous]
   * @returns {Promise<Programme>}
   */
  async #refresh(question, signal, previous) {
    if (previous && await this.#isCurrent(previous, question.city, signal)) {
      return previous;
    }

    const reading = await read(this.api, question, signal);
    return {...reading, restsUntil: performance.now() + reading.events.length * restPerEvent};
  }

  /**
   * @param {Programme} programme
   * @param {string} city
   * @param {AbortSignal} signal
   */
  async #isCurrent({sequence, restsUntil}, city, signal) {
    if (performance.now() < restsUntil) {
      return true;
    }

    const newest = await this.api.get('/v1/events', {city, limit: 1}, signal);
    return newest.sequence === sequence;
  }
}

/**
 * @param {Api} api
 * @param {Question} question
 * @param {AbortSignal} signal
 * @returns {Promise<Reading>}
 */
async function read(api, {city, today, month, day, pages, q, isWhole}, signal) {
  if (q) {
    /** @type {Page} */
    const page = await api.get('/v1/events', {city, q, from: `${month}-01`, limit: mostFound}, signal);
    return {events: page.events, hasMore: Boolean(page.next), sequence: page.sequence};
  }
  if (day) {
    const {events, next, sequence} = await readEvents(api, {city, from: day, until: day}, signal, pages);
    return {events: eventsOn(day, events, today), hasMore: Boolean(next), sequence};
  }
  if (isWhole) {
    const [from, until] = [`${month}-01`, daysOf(month).at(-1)];
    const {events, next, sequence} = await readEvents(api, {city, from, until}, signal, mostPages);
    const within = events.filter((event) => shownUntil(event, today) >= from);
    return {events: within, hasMore: Boolean(next), sequence};
  }
  return readMonth(api, {city, today, month}, signal);
}

/**
 * readMonth returns the first mostInCell events of each day. It reads ever larger pages. When a day has more events
 * than it can show, it skips the rest by starting a new query at the next day.
 * @param {Api} api
 * @param {Pick<Question, 'city' | 'today' | 'month'>} question
 * @param {AbortSignal} signal
 * @returns {Promise<Reading>}
 */
async function readMonth(api, {city, today, month}, signal) {
  const dates = daysOf(month);
  const until = dates.at(-1);
  /** @type {Day[]} */
  const days = [];
  let sequence = Infinity;
  /** @type {Run | undefined} */
  let run;

  for (const date of dates) {
    run ??= new Run(api, {city, from: date, until}, today);
    while (!run.isPast(date) && run.on(date).length <= mostInCell) {
      sequence = Math.min(sequence, await run.readOn(signal));
    }

    const events = run.on(date);
    days.push({date, events: events.slice(0, mostInCell), hasMore: events.length > mostInCell});
    if (!run.isPast(date)) {
      run = undefined;
    }
  }
  return {events: days.flatMap(({events}) => events), days, sequence};
}

/** Run is the pages of a list that have been read so far. */
class Run {
  /** @type {Map<string, Listed>} */
  #events = new Map();
  /** @type {Page | undefined} */
  #last = undefined;

  /**
   * @param {Api} api
   * @param {import('../common/browse.js').Query} query
   * @param {string} today
   */
  constructor(api, query, today) {
    this.api = api;
    this.query = query;
    this.today = today;
  }

  /**
   * readOn reads the next page, as large as all earlier ones together up to pageSize, and returns its log index.
   * @param {AbortSignal} signal
   */
  async readOn(signal) {
    const limit = Math.min(Math.max(this.#events.size, mostInCell + 1), pageSize);
    /** @type {Page} */
    const page = await this.api.get('/v1/events', {...this.query, limit, after: this.#last?.next}, signal);
    for (const event of page.events) {
      this.#events.set(keyOf(event), event);
    }
    this.#last = page;
    return page.sequence;
  }

  /**
   * isPast reports whether all events of a day are read.
   * @param {string} date
   */
  isPast(date) {
    if (!this.#last) {
      return false;
    }
    return !this.#last.next || date < (this.#last.events.at(-1)?.date ?? '');
  }

  /** @param {string} date */
  on(date) {
    return eventsOn(date, [...this.#events.values()], this.today);
  }
}

/**
 * eventsOn returns the events of a day.
 * @param {string} date
 * @param {Listed[]} events
 * @param {string} today
 */
function eventsOn(date, events, today) {
  return events.filter((event) => event.date <= date && date <= shownUntil(event, today));
}
