// Reading the hall of an event without a token, for <dems-hall>.

import {Clock} from './common/clock.js';
import {Connection} from './common/connection.js';
import {hasEnded, zonesIn} from './common/ended.js';
import {hallOf} from './common/hall.js';
import {cityOf} from './common/ids.js';
import {deadline, either} from './common/time.js';

/** @typedef {'noEvent' | 'noPlaces' | 'notPublic' | 'notAllowed' | 'down'} Problem */

/**
 * @typedef {object} Sales The part of an event that says what can be bought.
 * @property {string} [opens]
 * @property {string} [closes]
 * @property {number} [available]
 * @property {Record<string, {available: number}>} [byCategory]
 */

/** salesAge is after how many milliseconds the event is read again. */
const salesAge = 5000;

/** patience is how many milliseconds to wait for a response to begin. After that, the next poll tries again. */
const patience = 5000;

/** @type {Record<string, Problem>} */
const problemsByCode = {
  event_not_found: 'noEvent',
  plan_not_found: 'noPlaces',
  unauthenticated: 'notPublic',
  forbidden_origin: 'notAllowed',
};

/** HallReader keeps the last hall through an outage. */
export class HallReader {
  /** @type {import('./common/hall.js').Hall | undefined} */
  hall = undefined;
  /** letters has the state of each seat. */
  letters = '';
  /** @type {Problem | undefined} */
  problem = undefined;
  /** @type {Sales} empty while it is unknown, as behind a proxy that passes only maps and plans */
  sales = {};
  /** @type {string[] | undefined} they survive a failed read of the event, since the customer's items have them */
  ticketTypes = undefined;
  /** trouble is what the last response has said about the server's load. */
  trouble = {isBusy: false, retryAfter: 0};
  clock = new Clock();
  #salesAt = -Infinity;
  #plan = '';
  /** @type {{event: import('./common/types.js').Captioned, zone?: string} | undefined} as it was last read */
  #timing = undefined;

  /**
   * @param {string} endpoint
   * @param {string} event as in play/TOR:hamlet
   * @param {AbortSignal} signal
   */
  constructor(endpoint, event, signal) {
    this.endpoint = endpoint.replace(/\/+$/, '');
    this.connection = new Connection(`${this.endpoint}/`);
    this.event = event;
    this.signal = signal;
  }

  /** @returns {string | undefined} the time zone of the event's city */
  get zone() {
    return this.#timing?.zone;
  }

  /** @returns {boolean} */
  get hasEnded() {
    return this.#timing !== undefined && hasEnded(this.#timing.event, this.#timing.zone, this.clock.now());
  }

  async refresh() {
    this.problem = await this.#read().catch(() => this.#explainSilence());
    if (this.problem && this.problem !== 'down') {
      this.hall = undefined;
    }
  }

  /** @returns {Promise<Problem | undefined>} */
  async #read() {
    if (!/^\w[\w.-]*\/\w[\w.:-]*$/.test(this.event)) {
      return 'noEvent';
    }

    const places = await this.#ask(`v1/events/${this.event}/places`);
    const retryAfter = 1000 * Number(places.headers.get('Retry-After')) || 0;
    this.trouble = {isBusy: [429, 503].includes(places.status), retryAfter};
    if (!places.ok) {
      return problemOf(places);
    }

    const {plan, state} = await places.json();
    const sales = this.#readSales(state).catch(() => ({}));
    if (plan !== this.#plan || state.length !== this.hall?.places.length) {
      const answer = await this.#ask(`v1/plans/${plan}`);
      if (!answer.ok) {
        return problemOf(answer);
      }
      this.hall = hallOf((await answer.json()).plan);
      this.#plan = plan;
    }
    this.letters = state;
    this.sales = await sales;
    return undefined;
  }

  /**
   * readSales reads the event early if a seat may have come free where none was available.
   * @param {string} letters the new state of each seat
   * @returns {Promise<Sales>}
   */
  async #readSales(letters) {
    const wasFull = [this.sales, ...Object.values(this.sales.byCategory ?? {})].some(({available}) => available === 0);
    const hasFreed = wasFull && [...letters].some((letter, index) => letter === '.' && this.letters[index] !== '.');
    if (performance.now() - this.#salesAt < salesAge && !hasFreed) {
      return this.sales;
    }

    this.#salesAt = performance.now();
    const [eventType, eventID] = this.event.split('/');
    const answer = await this.#ask(`v1/events?eventType=${eventType}&eventID=${eventID}`);
    this.clock.learn(answer.headers.get('Date'), this.#salesAt);
    const event = (await answer.json()).events?.[0];
    this.ticketTypes = event ? event.ticketTypes : this.ticketTypes;
    this.#timing = event ? {event, zone: zonesIn(answer)[cityOf(event.eventID)]} : this.#timing;
    return event ?? {};
  }

  /**
   * explainSilence distinguishes an origin that CORS blocks from an outage, which look alike to a page. Any origin may
   * load the script, so if that works while the API does not, the origin is blocked.
   * @returns {Promise<Problem>}
   */
  async #explainSilence() {
    const answers = (/** @type {string} */ path) => this.#ask(path, 'HEAD').then(({ok}) => ok, () => false);
    const isRefused = !this.hall && await answers('embed/hall.js') && !await answers('v1/identity');
    return isRefused ? 'notAllowed' : 'down';
  }

  /**
   * ask leaves the ETag to the browser. Setting If-None-Match here would cost a preflight request.
   * @param {string} path
   */
  #ask(path, method = 'GET') {
    const silent = new AbortController();
    const alarm = setTimeout(() => silent.abort(), patience);
    const signal = either(this.signal, silent.signal, deadline());
    const answer = this.connection.fetch(`${this.endpoint}/${path}`, {method, cache: 'no-cache', signal});
    return answer.finally(() => clearTimeout(alarm));
  }
}

/**
 * @param {Response} response
 * @returns {Promise<Problem>}
 */
async function problemOf(response) {
  const {code} = await response.json();
  return problemsByCode[code] ?? (response.status === 400 ? 'noEvent' : 'down');
}
