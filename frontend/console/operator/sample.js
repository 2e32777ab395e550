// Sample customers for development clusters, so that there is something to vote on. They book seats
// and give them back.

import {asFailure} from '../common/failure.js';
import {cityOf, shortEventID} from '../common/ids.js';
import {pause} from '../common/time.js';
import {defaultTypes} from '../common/words.js';

/** @typedef {import('../common/types.js').EventKey} EventKey */

export class Sample {
  /** @type {AbortController | undefined} */
  #run = undefined;

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
  }

  /**
   * isPossible reports whether drills are enabled and authentication is off, so that the page can act as any customer.
   */
  get isPossible() {
    return this.session.isBelieved && this.session.runsDrills;
  }

  get isRunning() {
    return this.#run?.signal.aborted === false;
  }

  start() {
    if (!this.isRunning && this.isPossible) {
      const run = new AbortController();
      this.#run = run;
      this.#visit(run.signal).catch(asFailure).finally(() => run.abort());
    }
  }

  stop() {
    this.#run?.abort();
  }

  /**
   * visit has one customer after the other book a seat and give it back.
   * @param {AbortSignal} stopped
   */
  async #visit(stopped) {
    const {api} = this.session;
    const events = await this.#freeEvents();
    for (let turn = 0; !stopped.aborted && !api.ended.aborted && !document.hidden; turn++) {
      const event = events[turn % events.length];
      const user = `${cityOf(event.eventID)}C${9000 + turn % 100}`;
      const path = `/v1/customers/${user}/bookings`;
      const headers = {'Dems-User': user};

      await api.ask('POST', path, {body: event, headers}).catch(asFailure);
      await pause(250);
      await api.ask('DELETE', `${path}/${event.eventID}?eventType=${event.eventType}`, {headers}).catch(asFailure);
      await pause(250);
    }
  }

  /**
   * freeEvents returns some events with free seats. Where none is to come, it adds a few in every city. Events that
   * are there stay as they are, even if all are full: rejections are voted on, too.
   * @returns {Promise<EventKey[]>}
   */
  async #freeEvents() {
    const {api} = this.session;
    for (const available of ['true', '']) {
      /** @type {{events: EventKey[]}} */
      const {events} = await api.get('/v1/events', {available, limit: 20, from: this.session.firstCurrentDay()});
      if (events.length > 0) {
        return events.map((event) => ({eventID: event.eventID, eventType: event.eventType}));
      }
    }

    const {cities} = await api.get('/v1/registry');
    const added = [];
    for (let index = 0; index < 12; index++) {
      const date = new Date(Date.now() + (1 + 2 * index) * 86_400_000).toISOString().slice(0, 10);
      const {city} = cities[index % cities.length];
      const eventType = Object.keys(defaultTypes)[Math.floor(index / 4)];
      const event = {eventID: shortEventID(city, date, index % 3), eventType};
      const options = {body: {capacity: 12 + 9 * index}, headers: {'Dems-User': `${city}M0001`}};
      await api.ask('PUT', `/v1/events/${event.eventType}/${event.eventID}`, options);
      added.push(event);
    }
    return added;
  }
}
