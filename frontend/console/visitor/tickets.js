// Tickets to show at the door, on a phone or on paper. A code leaves the page only in the body of a request.

import {moment} from '../common/captions.js';
import {isPast} from '../common/dates.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, loaded} from '../common/parts.js';
import {count, keyOf} from '../common/words.js';
import {summary} from './summary.js';

/** codesAtOnce is the most that the REST interface draws in one request. */
const codesAtOnce = 100;

/** @typedef {import('../common/types.js').Booking} Booking */
/** @typedef {import('../common/types.js').Ticket} Ticket */

/**
 * Tickets takes the place of the programme while the browser's history says so. So the button Back leads to the
 * programme, and a phone that loads the page again at the door still shows the tickets.
 */
export class Tickets {
  /** @type {AbortSignal | undefined} ends when the view is left */
  #left = undefined;

  /** @type {Load<string[], Record<string, string[]>>} the rows of each code's picture */
  pictures = new Load(() => this.#codes(), (codes, signal) => this.#draw(codes, signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    tickets: (button) => {
      this.view.dropIntentions();
      this.view.action.moveOn();
      this.open(button.value ? [button.value] : undefined);
    },
    print: () => print(),
    programme: () => history.back(),
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#left = signal;
    this.pictures.once(signal);
    addEventListener('popstate', () => this.#arrive(), {signal});
  }

  get areShown() {
    return this.view.customer !== '' && history.state?.ticketsOf === this.view.customer;
  }

  /**
   * open shows the tickets of some events, or of all that are to come.
   * @param {string[]} [events] keys
   */
  open(events) {
    if (!this.#left?.aborted && !this.areShown) {
      history.pushState({ticketsOf: this.view.customer, events}, '');
      this.#arrive();
    }
  }

  #arrive() {
    changed();
    scrollTo(0, 0);
    focusOn('.passes h1, .bookings h2');
  }

  /** @returns {Booking[]} */
  #bookings() {
    const events = history.state?.events;
    const bookings = this.areShown ? this.view.schedule.value?.bookings ?? [] : [];
    return bookings.filter((booking) => events ? events.includes(keyOf(booking)) : !isPast(booking));
  }

  #codes() {
    const codes = this.#bookings().flatMap(({tickets = []}) => tickets.map(({code}) => code));
    return codes.length > 0 ? codes : undefined;
  }

  /**
   * @param {string[]} codes
   * @param {AbortSignal} signal
   */
  async #draw(codes, signal) {
    /** @type {Record<string, string[]>} */
    const pictures = {};
    for (let first = 0; first < codes.length; first += codesAtOnce) {
      const body = {codes: codes.slice(first, first + codesAtOnce)};
      const {qrCodes} = await this.view.session.api.ask('POST', '/v1/qr-codes', {body, signal});
      for (const {code, rows} of qrCodes) {
        pictures[code] = rows;
      }
    }
    return pictures;
  }

  /** @param {unknown} news stands below the heading */
  render(news) {
    const {bookingFor, schedule} = this.view;
    const isDrawing = this.#codes() !== undefined && this.pictures.state === 'loading';

    return html`
      <div class="passes" data-key="passes">
        <div class="head">
          <h1 tabindex="-1">${bookingFor ? `Tickets of ${bookingFor}` : 'Your tickets'}</h1>
          <p class="row">
            <button class="quiet" data-do="programme">Back to the events</button>
            <button class="main" data-do="print" ${blockedIf(isDrawing || !this.#codes())}>Print</button>
          </p>
        </div>
        ${news}
        ${loaded(schedule, 'the tickets', () => this.#list())}
      </div>`;
  }

  #list() {
    const number = this.#codes()?.length;
    if (!number) {
      return html`<p class="advice">These seats are no longer booked, so there are no tickets.</p>`;
    }

    const passes = this.#bookings().map((booking) => booking.tickets?.map((ticket) => this.#pass(booking, ticket)));
    return html`
      <p class="advice">
        ${count(number, 'ticket')}. Show ${number === 1 ? 'it' : 'them'} at the door, on the screen or on paper.
        <span class="soft">A code lets one person in, once, so keep it to yourself.</span>
      </p>
      ${this.pictures.failure && loaded(this.pictures, 'the QR codes', () => false)}
      <ul data-key="list">${passes}</ul>`;
  }

  /**
   * @param {Booking} booking
   * @param {Ticket} ticket
   */
  #pass(booking, ticket) {
    const {tickets = []} = booking;
    const {code, category, orderID, checkedIn} = ticket;
    const share = tickets.length > 1 ? `1 seat (${tickets.indexOf(ticket) + 1} of ${tickets.length})` : '1 seat';
    const numbers = [`Ticket ${ticket.ticket}`, orderID && `order ${orderID}`, this.view.customer];
    const rows = this.pictures.value?.[code];
    const substitute = this.pictures.failure ? 'The door can type the code below.' : 'Loading the QR code.';

    return html`
      <li class="pass" data-key="${ticket.ticket}">
        <div class="for-what">
          ${summary(this.view.session, booking)}
          <p class="claim">${[share, category].filter(Boolean).join(', ')}</p>
          ${checkedIn && html`<p class="claim">Checked in ${moment(checkedIn)}</p>`}
          <p class="id">${numbers.filter(Boolean).join(', ')}</p>
        </div>
        <div class="stub">
          ${rows ? picture(rows, ticket) : html`<p class="blank soft">${substitute}</p>`}
          <code>${code.match(/.{6}$|.{1,5}/g)?.map((group) => html`<span>${group}</span>`)}</code>
        </div>
      </li>`;
  }
}

/**
 * picture is black on white in every colour scheme, since not all scanners read the reverse.
 * @param {string[]} rows
 * @param {Ticket} ticket
 */
function picture(rows, {ticket}) {
  const side = rows.length;
  const runs = rows.flatMap((row, y) => {
    return [...row.matchAll(/1+/g)].map(({0: run, index: x}) => `M${x} ${y}h${run.length}v1H${x}z`);
  });

  return html`
    <svg class="qr" viewBox="0 0 ${side} ${side}" role="img" aria-label="QR code of ticket ${ticket}"
      shape-rendering="crispEdges">
      <rect width="${side}" height="${side}" fill="#fff"/><path d="${runs.join('')}" fill="#000"/>
    </svg>`;
}
