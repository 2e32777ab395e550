// The search for a ticket, an order or a customer among the seats of an event.

import {pageSize} from './pages.js';
import {soughtIn, resembles} from '../common/customer.js';
import {seatingOf} from '../common/hall.js';
import {isOwn} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {guestLine} from '../common/guestline.js';
import {loaded, note} from '../common/parts.js';
import {merged} from '../common/seats.js';

/** mostFound is how many seats a search shows. An order has no more. */
const mostFound = 100;

const kinds = {customer: 'Customer', ticket: 'Ticket', order: 'Order'};

/** @typedef {import('../common/types.js').Guest & {expires?: string, position?: number}} Seat */
/** @typedef {{bookings: Seat[], waits?: Seat[], next?: string}} Page */
/** @typedef {{kind: string, text: string, press: number}} Question */

/**
 * Finder searches once for each click, and doesn't poll. Finding a ticket reads one line of the guest list. Finding an
 * order or part of a name reads the whole list, because the cluster finds seats only by a customer's ID.
 */
export class Finder {
  kind = 'customer';
  /** @type {Question | undefined} */
  #asked = undefined;
  #presses = 0;

  /** @type {Load<Question, Seat[]>} */
  seats = new Load(() => this.#asked, ({kind, text}, signal) => {
    if (kind === 'customer') {
      return this.#findName(text, signal);
    }
    const isOfOrder = (/** @type {Seat} */ {orderID}) => orderID === text;
    return kind === 'ticket' ? this.#findTicket(Number(text), signal) : this.findAll(isOfOrder, signal);
  });

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    findBy: (select) => {
      this.kind = select.value;
      select.form.elements.sought.setCustomValidity('');
      this.#ask(undefined);
    },
    find: (form) => this.#find(form.elements.sought),
    endFinding: () => {
      this.#ask(undefined);
      focusOn('#sought');
    },
  };

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    signal.addEventListener('abort', () => this.#ask(undefined)); // the seats may be cancelled before the panel is back
  }

  /**
   * ask ends the search that is under way, and begins the next.
   * @param {Question | undefined} question
   */
  #ask(question) {
    this.#asked = question;
    this.seats.refresh();
  }

  /** @param {HTMLInputElement} field */
  #find(field) {
    const text = field.value.trim();
    const customer = this.kind === 'customer' ? soughtIn(field, this.panel.view.session.homeCity) : '';
    const isWhole = isOwn(text) || !isOwn(customer ?? '');
    if (customer && isWhole) {
      this.panel.showGuest(customer);
    } else if (customer !== undefined) {
      this.#ask({kind: this.kind, text, press: ++this.#presses});
    }
  }

  /**
   * findTicket relies on the guest list's cursor being a ticket number.
   * @param {number} ticket
   * @param {AbortSignal} signal
   */
  async #findTicket(ticket, signal) {
    const {bookings} = await this.#read({limit: 1, after: ticket - 1}, signal);
    return bookings.filter((seat) => seat.ticket === ticket);
  }

  /**
   * findName returns the seats and waiting-list entries of the customers whose names resemble a text.
   * @param {string} text
   * @param {AbortSignal} signal
   */
  async #findName(text, signal) {
    const {addressBook} = this.panel.view.session;
    const isInID = resembles(text);
    const {ids, more} = await addressBook.search(text, signal);
    const matches = (/** @type {Seat} */ {customerID}) => ids.includes(customerID) || isInID(customerID);
    if (!more) {
      return this.findAll(matches, signal);
    }

    // The cluster returns the best matches among all customers, which may leave out this event's.
    const seats = await this.findAll(() => true, signal, Infinity);
    const contacts = await addressBook.read(seats.map(({customerID}) => customerID), signal);
    const words = folded(text).split(/[\s,]+/);
    return seats.filter((seat) => {
      const {name = '', email = ''} = contacts.get(seat.customerID) ?? {};
      return matches(seat) || words.every((word) => folded(`${name} ${email}`).includes(word));
    });
  }

  /**
   * findAll returns the booked seats, held seats and waiting-list entries for which passes returns true.
   * @param {(seat: Seat) => boolean} passes
   * @param {AbortSignal} signal
   */
  async findAll(passes, signal, enough = mostFound + 1) {
    /** @type {{list: string, state?: string}[]} */
    const lists = [
      {list: 'bookings', state: 'booked'},
      {list: 'bookings', state: 'held'},
      ...this.panel.shown.waiting ? [{list: 'waits'}] : [],
    ];

    const seats = [];
    for (const {list, state} of lists) {
      let after;
      do {
        /** @type {Page} */
        const page = await this.#read({state, limit: pageSize, after}, signal, list);
        seats.push(...(page.waits ?? page.bookings).filter(passes));
        after = page.next;
      } while (after && seats.length < enough);
    }
    return seats;
  }

  /**
   * @param {Record<string, string | number | undefined>} query
   * @param {AbortSignal} signal
   * @returns {Promise<Page>}
   */
  #read(query, signal, list = 'bookings') {
    return this.panel.view.session.api.get(`${this.panel.path}/${list}`, query, signal);
  }

  render() {
    const options = Object.entries(kinds).map(([kind, words]) => html`
      <option value="${kind}" ${kind === this.kind && html`selected`}>${words}</option>`);
    const [pattern, example, name] = {
      customer: ['.*', 'Lee', 'Customer name or ID'],
      ticket: ['\\s*[1-9][0-9]{0,14}\\s*', '812', 'Ticket number'],
      order: ['\\s*[A-Za-z0-9._:\\|\\-]{1,64}\\s*', 'cart-7', 'Order ID'],
    }[this.kind] ?? [];

    return html`
      <form class="finder" data-key="finder" data-submit="find">
        <select id="findBy" data-change="findBy" aria-label="Search by">${options}</select>
        <input data-key="sought" id="sought" name="sought" pattern="${pattern}" placeholder="${example}" required
          aria-label="${name}" title="${name}, such as ${example}" autocapitalize="off" spellcheck="false"
          autocomplete="off">
        <button data-key="find">Find</button>
      </form>
      ${this.#asked && this.#result()}`;
  }

  #result() {
    const {failure} = this.seats;
    if (failure) {
      const title = 'The search failed. Click “Find” to try again.';
      return note({key: 'search', title, text: failure.message, refused: true});
    }
    return loaded(this.seats, 'the seats', (seats) => this.#found(seats));
  }

  /** @param {Seat[]} seats */
  #found(seats) {
    const {kind, text} = this.#asked ?? {};
    return html`
      <div class="note" data-key="found" role="status">
        ${seats.length === 0 ? html`<p>This event has no ${kind} ${text}.</p>` : seatList(this.panel, seats, kind)}
        <p class="do"><button class="quiet" data-do="endFinding">Close the results</button></p>
      </div>`;
  }
}

/**
 * folded returns text in lower case, without accents.
 * @param {string} text
 */
function folded(text) {
  return text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
}

/**
 * seatList has a line for each customer and category.
 * @param {import('./eventpanel.js').EventPanel} panel
 * @param {Seat[]} seats
 * @param {string} [kind] of the search
 */
function seatList(panel, seats, kind) {
  const parties = merged(seats.slice(0, mostFound), ({customerID, category}) => `${customerID} ${category}`);
  const rows = parties.map((party) => {
    const state = [party.expires && 'held', party.position && 'waiting'];
    const facts = [kind === 'ticket' && `ticket ${party.ticket}`, seatingOf(party), panel.partyOf(party), ...state];
    return html`<li>${guestLine(panel.view.session, party.customerID, facts)}</li>`;
  });
  return html`
    <ul>${rows}</ul>
    ${seats.length > mostFound && html`
      <p>There are more results. Enter the customer's full name to narrow the search.</p>`}`;
}
