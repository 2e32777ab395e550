// The panel with the tickets that have moved to other seats, and so need to be printed again.

import {movesIn} from '../common/changes.js';
import {readAllChanges} from '../common/feed.js';
import {groupBy} from '../common/groups.js';
import {placeWords} from '../common/hall.js';
import {handout} from './handout.js';
import {customerPath} from '../common/ids.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {Passes} from '../common/passes.js';
import {Sheet} from './sheet.js';
import {eventOf} from '../common/words.js';

/** ticketsAtOnce bounds a printing, which takes a request for each customer. */
const ticketsAtOnce = 50;

/** @typedef {import('../common/changes.js').Move} Move */
/** @typedef {import('../common/passes.js').Booking} Booking */

export class ReprintPanel {
  /** @type {Sheet} */
  sheet = new Sheet(() => this.view.session, 'the list', {
    report: () => this.moves.value && this.#report(this.moves.value),
    refresh: () => this.#refresh(),
  });
  /** @type {number | undefined} the index of the first move whose ticket is shown. If unset, the list is shown. */
  #first = undefined;

  /** @type {Load<boolean, Move[]>} */
  moves = new Load(always, async (_, signal) => this.given ?? this.#readMoves(signal));
  /** @type {Load<number, Booking[]>} */
  bookings = new Load(() => this.moves.value && this.#first, (first, signal) => this.#readTickets(first, signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.sheet.handlers,
    batch: ({value}) => {
      this.#first = value ? Number(value) : undefined;
    },
    back: () => this.view.goTo(this.former),
  };

  /**
   * @param {import('./city.js').CityView} view
   * @param {import('./city.js').Panel | undefined} former
   * @param {Move[]} [given] by default the recent ones of the former panel's event
   */
  constructor(view, former, given) {
    this.view = view;
    this.former = former;
    this.key = former?.key;
    this.given = given;
    this.passes = new Passes(view.session, () => this.bookings.value ?? []);
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    for (const load of [this.moves, this.bookings, this.passes.pictures]) {
      load.keep(signal);
    }
  }

  /** refresh reads again what is shown: the list, or some tickets. */
  async #refresh() {
    if (this.#first === undefined) {
      return this.moves.refresh();
    }

    const failure = await this.bookings.refresh();
    if (!failure && !this.passes.arePrintable) { // a ticket without its QR code can still be typed in
      await this.passes.pictures.refresh();
    }
    return failure;
  }

  /**
   * readMoves returns the last move of each ticket, the newest first.
   * @param {AbortSignal} signal
   */
  async #readMoves(signal) {
    const changes = await readAllChanges(this.view.session.api, eventOf(this.key), signal);
    const moves = changes.reverse().flatMap(movesIn).filter(({event}) => event === this.key);
    return groupBy(moves, ({ticket}) => `${ticket}`).map(([last]) => last);
  }

  /**
   * readTickets returns tickets as they are now, so it leaves out those that were cancelled since.
   * @param {number} first
   * @param {AbortSignal} signal
   */
  async #readTickets(first, signal) {
    const moves = this.moves.value?.slice(first, first + ticketsAtOnce) ?? [];
    const numbers = new Set(moves.map(({ticket}) => ticket));

    /** @type {Booking[]} */
    const found = [];
    for (const customerID of new Set(moves.flatMap((move) => move.customerID ?? []))) {
      /** @type {import('../common/types.js').Schedule} */
      const {bookings} = await this.view.session.api.get(`${customerPath(customerID)}/bookings`, {}, signal);
      for (const booking of bookings) {
        found.push({...booking, customerID, tickets: booking.tickets.filter(({ticket}) => numbers.has(ticket))});
      }
    }
    return found;
  }

  render() {
    const toList = html`<button data-do="batch">Show the list</button>`;
    const content = this.#first === undefined ?
      loaded(this.moves, 'the changes', (moves) => this.#list(moves)) :
      loaded(this.bookings, 'the tickets', () => handout(this.passes, '', toList));

    return html`
      <div class="panel broad printed" data-key="reprints">
        <div class="head">
          <h2 tabindex="-1">Who needs a new ticket</h2>
          <button class="quiet" data-do="${this.former ? 'back' : 'close'}">${this.former ? 'Back' : 'Close'}</button>
        </div>
        ${content}
      </div>`;
  }

  /** @param {Move[]} moves */
  #list(moves) {
    if (moves.length === 0) {
      return html`<p class="soft">No seats have changed.</p>`;
    }

    const batches = Array.from({length: Math.ceil(moves.length / ticketsAtOnce)}, (_, index) => {
      const first = index * ticketsAtOnce;
      const range = moves.length > ticketsAtOnce && ` ${first + 1} to ${Math.min(first + ticketsAtOnce, moves.length)}`;
      return html`<button class="main" data-do="batch" value="${first}">Show the new tickets${range}</button>`;
    });
    return html`
      <p class="fact">These tickets are still valid, but printed copies show the old seat.</p>
      <p class="row">${batches}</p>
      ${this.sheet.render()}`;
  }

  /**
   * @param {Move[]} moves
   * @returns {import('./sheet.js').Report<Move>}
   */
  #report(moves) {
    return {
      name: 'new-tickets',
      rows: moves,
      columns: {
        Customer: ({customerID = ''}) => this.sheet.guestCell(customerID),
        Ticket: ({ticket}) => ticket,
        Before: ({former}) => placeWords([former]),
        Now: ({place}) => placeWords([place]) || {text: '', markup: 'no numbered seat'},
      },
    };
  }
}
