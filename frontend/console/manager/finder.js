// The search for a ticket, an order or a customer among the seats of an event.

import {pageSize} from '../common/browse.js';
import {customerIn} from '../common/customer.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {guestLine} from './guestline.js';
import {loaded, note} from '../common/parts.js';
import {merged, partyOf} from '../common/seats.js';

/** mostFound is how many seats a search shows. An order has no more. */
const mostFound = 100;

const kinds = {customer: 'Customer', ticket: 'Ticket', order: 'Order'};

/** @typedef {import('../common/types.js').Guest & {expires?: string}} Seat */
/** @typedef {{bookings: Seat[], next?: string}} Page */
/** @typedef {{kind: string, text: string, press: number}} Question */

/**
 * Finder asks once for each press of its button. A ticket takes one line of the guest list. An order takes the whole
 * list, because the cluster knows an order only under its customer.
 */
export class Finder {
  kind = 'customer';
  /** @type {Question | undefined} */
  #asked = undefined;
  #presses = 0;

  /** @type {Load<Question, Seat[]>} */
  seats = new Load(() => this.#asked, ({kind, text}, signal) => {
    return kind === 'ticket' ? this.#findTicket(Number(text), signal) : this.#findOrder(text, signal);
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
    if (this.kind !== 'customer') {
      this.#ask({kind: this.kind, text: field.value.trim(), press: ++this.#presses});
      return;
    }

    const customer = customerIn(field, this.panel.view.session.homeCity);
    if (customer) {
      this.panel.showGuest(customer);
    }
  }

  /**
   * findTicket relies on the guest list going on after a ticket's number.
   * @param {number} ticket
   * @param {AbortSignal} signal
   */
  async #findTicket(ticket, signal) {
    const {bookings} = await this.#read({limit: 1, after: ticket - 1}, signal);
    return bookings.filter((seat) => seat.ticket === ticket);
  }

  /**
   * findOrder returns the booked and the held seats of the orders with a name. Two customers can use the same one.
   * @param {string} name
   * @param {AbortSignal} signal
   */
  async #findOrder(name, signal) {
    const seats = [];
    for (const state of ['booked', 'held']) {
      let after;
      do {
        /** @type {Page} */
        const page = await this.#read({state, limit: pageSize, after}, signal);
        seats.push(...page.bookings.filter(({orderID}) => orderID === name));
        after = page.next;
      } while (after && seats.length <= mostFound);
    }
    return seats;
  }

  /**
   * @param {Record<string, string | number | undefined>} query
   * @param {AbortSignal} signal
   * @returns {Promise<Page>}
   */
  #read(query, signal) {
    return this.panel.view.session.api.get(`${this.panel.path}/bookings`, query, signal);
  }

  render() {
    const {hasCatalogue, homeCity} = this.panel.view.session;
    const options = Object.entries(kinds).map(([kind, words]) => html`
      <option value="${kind}" ${kind === this.kind && html`selected`}>${words}</option>`);
    const [pattern, example, name] = {
      customer: ['.*', `${homeCity}C0001`, 'ID of the customer'],
      ticket: ['\\s*[1-9][0-9]{0,14}\\s*', '812', 'Number of the ticket'],
      order: ['\\s*[A-Za-z0-9._:\\|\\-]{1,64}\\s*', 'cart-7', 'Name of the order'],
    }[this.kind] ?? [];

    return html`
      <form class="finder" data-key="finder" data-submit="find">
        ${hasCatalogue && html`<select id="findBy" data-change="findBy" aria-label="Find by">${options}</select>`}
        <input data-key="sought" id="sought" name="sought" pattern="${pattern}" placeholder="${example}" required
          aria-label="${name}" title="${name}, as in ${example}" autocapitalize="off" spellcheck="false"
          autocomplete="off">
        <button data-key="find">Find</button>
      </form>
      ${this.#asked && this.#result()}`;
  }

  #result() {
    const {failure} = this.seats;
    if (failure) {
      const title = 'The search has failed. Press “Find” again.';
      return note({key: 'search', title, text: failure.message, refused: true});
    }
    return loaded(this.seats, 'the seats', (seats) => this.#found(seats));
  }

  /** @param {Seat[]} seats */
  #found(seats) {
    const {kind, text} = this.#asked ?? {};
    const rows = merged(seats.slice(0, mostFound), ({customerID, category}) => `${customerID} ${category}`)
      .map((party) => {
        const facts = [kind === 'ticket' && `ticket ${party.ticket}`, partyOf(party), party.expires && 'held'];
        return html`<li>${guestLine(party.customerID, facts)}</li>`;
      });
    return html`
      <div class="note" data-key="found" role="status">
        ${seats.length === 0 ? html`<p>This event has no ${kind} ${text}.</p>` : html`<ul>${rows}</ul>`}
        ${seats.length > mostFound && html`<p>More customers have an order of that name. Find the customer.</p>`}
        <p class="do"><button class="quiet" data-do="endFinding">Close the result</button></p>
      </div>`;
  }
}
