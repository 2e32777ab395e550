// Tickets with their QR codes, for the screen and for paper. A code leaves the page only in the body of a request.

import {moment} from './captions.js';
import {placeWords} from './hall.js';
import {t} from './language.js';
import {Load} from './load.js';
import {html} from './markup.js';
import {spelledName} from './names.js';
import {loaded} from './parts.js';
import {seatCount} from './seats.js';
import {summary} from './summary.js';

/** codesAtOnce is the most that the REST interface draws in one request. */
const codesAtOnce = 100;

/** @typedef {import('./types.js').Booking & {customerID?: string}} Booking */
/** @typedef {import('./types.js').Ticket} Ticket */

/** Passes draws the tickets of some bookings. */
export class Passes {
  /** @type {Load<string[], Record<string, string[]>>} the rows of each code's picture */
  pictures = new Load(() => this.codes(), (codes, signal) => this.#draw(codes, signal));
  /** @type {{code: string, rows: string[]}[]} pictures that came with an order, and so need no request */
  supplied = [];

  /**
   * @param {import('./session.js').Session} session
   * @param {() => Booking[]} bookings returns those whose tickets are shown
   * @param {(booking: Booking, ticket: Ticket) => unknown} [buttons] for a ticket
   */
  constructor(session, bookings, buttons) {
    this.buttons = buttons;
    this.session = session;
    this.bookings = bookings;
  }

  /** @returns {string[] | undefined} nothing if there is no ticket */
  codes() {
    const codes = this.bookings().flatMap(({tickets}) => tickets.map(({code}) => code));
    return codes.length > 0 ? codes : undefined;
  }

  /** @returns {boolean} whether there are tickets, and no QR code is still awaited */
  get arePrintable() {
    return this.codes() !== undefined && this.pictures.state !== 'loading';
  }

  /**
   * @param {string[]} codes
   * @param {AbortSignal} signal
   */
  async #draw(codes, signal) {
    /** @type {Record<string, string[]>} */
    const pictures = Object.fromEntries(this.supplied.map(({code, rows}) => [code, rows]));
    const missing = codes.filter((code) => !pictures[code]);
    for (let first = 0; first < missing.length; first += codesAtOnce) {
      const body = {codes: missing.slice(first, first + codesAtOnce)};
      const {qrCodes} = await this.session.api.ask('POST', '/v1/qr-codes', {body, signal});
      for (const {code, rows} of qrCodes) {
        pictures[code] = rows;
      }
    }
    return pictures;
  }

  /** @param {string} customer who has the tickets, unless their booking names another */
  render(customer) {
    const passes = this.bookings().map((booking) => {
      return booking.tickets.map((one) => this.#pass(booking.customerID ?? customer, booking, one));
    });
    return html`
      ${this.pictures.failure && loaded(this.pictures, t('load.qrCodes'), () => false)}
      <ul data-key="list">${passes}</ul>`;
  }

  /**
   * @param {string} customer
   * @param {Booking} booking
   * @param {Ticket} ticket
   */
  #pass(customer, booking, ticket) {
    const {tickets} = booking;
    const {code, category, orderID, checkedIn} = ticket;
    const position = tickets.indexOf(ticket) + 1;
    const share = tickets.length > 1 ? t('ticket.share', {position, total: tickets.length}) : seatCount(1);
    const label = this.session.ownName || this.session.addressBook?.labelOf(customer);
    const name = label || (this.session.addressBook?.nameInID(customer) ?? spelledName(customer));
    const showsID = !label && !(name && customer.includes('_')); // nobody can read a name that is encoded in an ID
    const ids = this.session.hidesIDs ? [] : [orderID && t('order.named', {id: orderID}), showsID && customer];
    const numbers = [t('ticket.number', {number: String(ticket.ticket)}), ...ids];
    const rows = this.pictures.value?.[code];
    const entered = checkedIn && moment(checkedIn, this.session.zoneAt(booking));
    const substitute = t(this.pictures.failure ? 'ticket.typeCode' : 'ticket.loadingCode');

    return html`
      <li class="pass" data-key="${ticket.ticket}">
        <div class="for-what">
          ${summary(this.session, booking)}
          ${name && html`<p class="claim"><b><bdi>${name}</bdi></b></p>`}
          ${ticket.ticketType && html`<p class="claim where"><b><bdi>${ticket.ticketType}</bdi></b></p>`}
          ${ticket.place && html`<p class="claim where">${placeWords([ticket.place])}</p>`}
          <p class="claim">${[share, this.session.halls.labelOf(booking, category)].filter(Boolean).join(', ')}</p>
          ${entered && html`<p class="claim">${t('ticket.checkedIn', {time: entered})}</p>`}
          <p class="id">${numbers.filter(Boolean).join(', ')}</p>
        </div>
        <div class="stub">
          ${rows ? picture(rows, ticket) : html`<p class="blank soft">${substitute}</p>`}
          <code>${code.match(/.{6}$|.{1,5}/g)?.map((group) => html`<span>${group}</span>`)}</code>
        </div>
        ${this.buttons?.(booking, ticket)}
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
    <svg class="qr" viewBox="0 0 ${side} ${side}" role="img" shape-rendering="crispEdges"
      aria-label="${t('ticket.qrCode', {number: String(ticket)})}">
      <rect width="${side}" height="${side}" fill="#fff"/><path d="${runs.join('')}" fill="#000"/>
    </svg>`;
}
