// Ending what a customer still has at upcoming events, when the customer is erased or may no longer sign in.

import {labelOf} from './captions.js';
import {Failure, asFailure} from './failure.js';
import {customerPath, orderPath} from './ids.js';
import {t} from './language.js';
import {changed, html} from './markup.js';
import {note} from './parts.js';
import {KnownTerms} from './terms.js';
import {keyOf, labelled} from './words.js';

/** goneCodes mean that there was nothing left to end, for example because an earlier response was lost. */
const goneCodes = ['not_waiting', 'not_held', 'not_booked', 'order_not_found'];

/** @typedef {{path: string, label: string}} Commitment A DELETE request for its path ends it. */
/** @typedef {{seats: boolean, waits: boolean}} Wanted Which lists of Commitments to end. */

/**
 * Commitments lists a customer's waiting-list entries, holds and bookings, and ends them. It needs no Action, because
 * it reads what is left before each attempt, so the user can simply try again.
 */
export class Commitments {
  /** @type {Commitment[]} waiting-list entries and their offers */
  waits = [];
  /** @type {Commitment[]} the other holds, and the bookings that the user can cancel */
  seats = [];
  /** hasOtherBookings is true if a booking is missing from seats because it is paid or checked in. */
  hasOtherBookings = false;
  busy = false;
  /** @type {Failure | 'changed' | undefined} why the last read or attempt has failed */
  #problem = undefined;

  /**
   * @param {import('./session.js').Session} session
   * @param {string} customer
   */
  constructor(session, customer) {
    this.session = session;
    this.customer = customer;
    this.terms = new KnownTerms(session.api);
  }

  /** @returns {boolean} whether it is certain that there is nothing to end */
  get areNone() {
    return !this.#problem && this.waits.length + this.seats.length === 0;
  }

  async load() {
    this.#problem = await this.#read().then(() => undefined, asFailure);
  }

  /**
   * prepareErasure is like end, but leaves the waits to the erasure if the cluster ends them itself.
   * @param {boolean} cancelsSeats
   */
  prepareErasure(cancelsSeats) {
    return this.end({seats: cancelsSeats, waits: !this.session.erasureEndsWaits});
  }

  /**
   * end ends what is wanted, and reports whether it has finished. It never cancels seats that the user hasn't seen. If
   * new ones appear, it reports false, so that the user decides about them.
   * @param {Wanted} wanted
   */
  async end(wanted) {
    const seen = new Set(this.seats.map(({path}) => path));
    this.busy = true;
    this.#problem = undefined;
    changed();

    const isDone = await this.#endAll(seen, wanted).catch(asFailure);
    if (isDone !== true) {
      this.#problem = isDone || 'changed';
    }
    this.busy = false;
    return isDone === true;
  }

  /**
   * @param {Set<string>} seen the paths of seats
   * @param {Wanted} wanted
   */
  async #endAll(seen, {seats, waits}) {
    const due = () => [...(waits ? this.waits : []), ...this.seats.filter(({path}) => seats && seen.has(path))];
    await this.#read();

    // An entry can turn into an offer just before it is ended. The second round releases that offer.
    for (let round = 0; round < 2 && due().length > 0; round++) {
      for (const {path} of due()) {
        await this.#delete(path);
      }
      await this.#read();
    }
    return due().length === 0 && this.seats.every(({path}) => seen.has(path));
  }

  /** @param {string} path */
  async #delete(path) {
    const answer = await this.session.api.ask('DELETE', path).catch(asFailure);
    if (answer instanceof Failure && !goneCodes.includes(answer.code)) {
      await this.load(); // the list must not show what has already ended
      throw answer;
    }
  }

  async #read() {
    const {session, customer} = this;
    const root = customerPath(customer);
    /** @type {import('./types.js').Schedule} */
    const {bookings, holds = [], waits = []} = await session.api.get(`${root}/bookings`);
    const upcoming = bookings.filter((booking) => !session.hasEnded(booking));
    const terms = await this.terms.of(upcoming, [], session.api.ended);

    const isPaid = (/** @type {import('./types.js').Booking} */ booking) => terms[keyOf(booking)]?.paid;
    const cancellable = upcoming.filter((booking) => {
      return !booking.tickets.some(({checkedIn}) => checkedIn) && (session.actsForOthers || !isPaid(booking));
    });
    const ofHold = (/** @type {import('./types.js').Hold} */ hold) => {
      const path = hold.orderID ? `${orderPath(customer, hold.orderID)}?state=held` : `${root}/holds/${keyOf(hold)}`;
      return this.#commitment(path, hold, hold.offer ? 'erase.offered' : 'seats.held');
    };

    this.waits = [
      ...waits.map((wait) => this.#commitment(`${root}/waits/${keyOf(wait)}`, wait, 'erase.waiting')),
      ...holds.filter(({offer}) => offer).map(ofHold),
    ];
    this.seats = [
      ...holds.filter(({offer}) => !offer).map(ofHold),
      ...cancellable.map((booking) => {
        const path = `${root}/bookings/${booking.eventID}?eventType=${booking.eventType}`;
        return this.#commitment(path, booking, isPaid(booking) ? 'erase.paid' : 'erase.booked');
      }),
    ];
    this.hasOtherBookings = cancellable.length < upcoming.length;
  }

  /**
   * @param {string} path
   * @param {import('./types.js').Captioned & import('./types.js').Party} event
   * @param {TextKey} state
   */
  #commitment(path, event, state) {
    return {path, label: labelled(labelOf(this.session, event), t(state, {count: event.seats ?? 1}))};
  }

  /** @returns {boolean} whether the user has accepted the offer of renderForErasure */
  get isCancellingTicked() {
    return document.querySelector('#cancelsSeats:checked') !== null;
  }

  /** renderForErasure says what an erasure ends, and offers to cancel the seats. */
  renderForErasure() {
    return html`
      ${this.waits.length > 0 && html`
        <div data-key="waits">
          <p>${t('erase.waitsToo')}</p>
          ${listOf(this.waits)}
        </div>`}
      ${this.seats.length > 0 && html`
        <div data-key="seats">
          <label class="row tick">
            <input type="checkbox" id="cancelsSeats" ${this.busy && html`disabled`}>${t('erase.alsoCancel')}
          </label>
          ${listOf(this.seats)}
        </div>`}
      ${this.#otherBookings()}`;
  }

  renderAll() {
    return html`${listOf([...this.seats, ...this.waits])}${this.#otherBookings()}`;
  }

  #otherBookings() {
    return this.hasOtherBookings && html`
      <p data-key="others">${t(this.session.actsForOthers ? 'erase.checkedInKept' : 'erase.askSeller')}</p>`;
  }

  /** @param {string} title says what has not been done */
  renderProblem(title) {
    const problem = this.#problem;
    const text = problem === 'changed' ? t('erase.changed') : t('erase.failed', {reason: problem?.message});
    return Boolean(problem) && note({key: 'commitments', title, text, refused: true});
  }
}

/** @param {Commitment[]} commitments */
function listOf(commitments) {
  return html`<ul class="commitments">${commitments.map(({label}) => html`<li>${label}</li>`)}</ul>`;
}
