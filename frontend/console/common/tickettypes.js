// The choice of ticket types for seats that are about to be ordered. A seat that was picked on a map gets its own type,
// and so does a customer's only seat. Other seats are counted by type.

import {placeWords} from './hall.js';
import {fill} from './hallwords.js';
import {html} from './markup.js';

/** @typedef {import('./types.js').Party} Party */
/** @typedef {Pick<import('./hallmap.js').HallMap, 'words' | 'nameOf'>} Names */

/** mostSeats is the cluster's limit for one order. */
const mostSeats = 100;

export class TicketTypes {
  /** @type {Map<string, string | null>} by the name of a place, or the category and number of another seat */
  #chosen = new Map();
  /** isStated is true once any seat was given a type, or none. An order keeps the types that a request leaves out. */
  #isStated = false;
  /** @type {Map<string, Map<string | null, number>>} the counts that were entered, by category and type */
  #counts = new Map();

  /**
   * @param {() => string[] | undefined} offered returns those of the event
   * @param {() => number} [most] returns how many seats the customer may have
   */
  constructor(offered, most = () => mostSeats) {
    this.offered = () => offered() ?? [];
    this.most = most;
  }

  /** @param {HTMLSelectElement | HTMLInputElement} field the type of a seat, or the count of a type */
  choose({dataset: {seat, category = '', type}, value}) {
    if (seat !== undefined) {
      this.set(seat, value || null);
      return;
    }

    const counts = this.#counts.get(category) ?? new Map();
    this.#counts.set(category, counts);
    if (value === '') {
      counts.delete(type || null);
    } else {
      counts.set(type || null, Math.max(Math.floor(Number(value)), 0));
    }
  }

  /**
   * @param {string} seat
   * @param {string | null} [type]
   */
  set(seat, type) {
    this.#chosen.set(seat, type ?? null);
    this.#isStated ||= type !== undefined;
  }

  clear() {
    this.#chosen.clear();
    this.#counts.clear();
    this.#isStated = false;
  }

  /**
   * typeOf proposes the event's first type, once. An only one, such as Child, is an exception, and is not proposed.
   * @param {string} seat
   */
  typeOf(seat) {
    const [first, second] = this.offered();
    if (second && !this.#chosen.has(seat)) {
      this.set(seat, first);
    }
    return this.#chosen.get(seat) ?? null;
  }

  /** enteredIn adds up the counts that were entered for a category. They can stand for the number of seats. */
  enteredIn(category = '') {
    return sumOf(this.#counts.get(category)?.values() ?? []);
  }

  /** @param {Party} party */
  #isCounted({places, category}) {
    return !places && this.most() > 1 && (this.offered().length > 0 || this.enteredIn(category) > 0);
  }

  /**
   * countsOf returns how many seats of a party have each type. Unless a count was entered for it, the type that typeOf
   * would propose gets the seats that are left.
   * @param {Party} party
   */
  #countsOf({seats = 1, category = ''}) {
    const entered = this.#counts.get(category) ?? new Map();
    const rest = Math.max(seats - this.enteredIn(category), 0);
    return new Map(this.#choices(...entered.keys()).map((type, index) => {
      return [type, entered.get(type) ?? (index === 0 ? rest : 0)];
    }));
  }

  /**
   * mismatch says so if the counts of a party's types are not its number of seats. Otherwise it is empty.
   * @param {Party[]} parties
   */
  mismatch(parties) {
    for (const party of parties.filter((one) => one.seats && this.#isCounted(one))) {
      const sum = sumOf(this.#countsOf(party).values());
      if (sum !== party.seats) {
        return `The ticket types add up to ${sum}, but the number of seats is ${party.seats}.`;
      }
    }
    return '';
  }

  /**
   * addTo returns a party with the types of its seats, if any are stated.
   * @template {Party} T
   * @param {T} party
   * @returns {T & Party}
   */
  addTo(party) {
    if (this.#isCounted(party)) {
      const counts = [...this.#countsOf(party)];
      const counted = counts.flatMap(([type, seats]) => Array(Math.min(seats, mostSeats)).fill(type));
      return counted.some(Boolean) ? {...party, ticketTypes: counted} : party;
    }

    const ticketTypes = seatsOf(party).map((seat) => this.typeOf(seat));
    return this.#isStated ? {...party, ticketTypes} : party;
  }

  /**
   * render has a field for each seat, or for each type.
   * @param {Party[]} parties
   * @param {Names} names
   * @param {string} handler of the view, which passes a field to choose
   */
  render(parties, names, isDisabled = false, handler = 'ticketType') {
    const handled = html`data-input="${handler}" data-change="${handler}"`;
    const wanted = parties.filter(({seats = 1}) => seats > 0);
    const fields = wanted.flatMap((party) => {
      const category = wanted.length > 1 ? names.nameOf(party.category ?? '') : '';
      return this.#isCounted(party) ?
        this.#countFields(party, category, names.words.noType, handled) :
        this.#seatFields(party, names, handled);
    });

    const hasCounts = wanted.some((party) => this.#isCounted(party));
    const hasTypes = this.offered().length > 0 || this.#isStated || hasCounts;
    const legend = hasCounts && html`<legend>Seats by ticket type</legend>`;
    return hasTypes && fields.length > 0 && html`
      <fieldset class="ticket-types" data-key="ticket types" aria-label="${names.words.ticketTypes}"
        ${isDisabled && html`disabled`}>${legend}${fields}</fieldset>`;
  }

  /**
   * @param {Party} party
   * @param {string} categoryName empty if there is only one category
   * @param {string} none
   * @param {unknown} handled
   */
  #countFields(party, categoryName, none, handled) {
    const {category = ''} = party;
    return [...this.#countsOf(party)].map(([type, seats]) => html`
      <label data-key="count ${category} ${type}">
        <span><bdi>${type ?? none}</bdi>${categoryName && `, ${categoryName}`}</span>
        <input type="number" min="0" max="${mostSeats}" placeholder="${seats}" ${handled}
          value="${this.#counts.get(category)?.get(type)}" data-category="${category}" data-type="${type}">
      </label>`);
  }

  /**
   * @param {Party} party
   * @param {Names} names
   * @param {unknown} handled
   */
  #seatFields(party, names, handled) {
    const {words} = names;
    return seatsOf(party).map((seat, index) => {
      const counted = [fill(words.seat, {number: index + 1}), names.nameOf(party.category ?? '')].filter(Boolean);
      const own = this.typeOf(seat);
      const options = this.#choices(own).map((type) => html`
        <option value="${type}" ${type === own && html`selected`}>${type ?? words.noType}</option>`);
      return html`
        <label data-key="${seat}">
          <span>${party.places ? placeWords([seat], words) : counted.join(', ')}</span>
          <select ${handled} data-seat="${seat}">${options}</select>
        </label>`;
    });
  }

  /**
   * choices keeps the types that are in use, also if one is none or the event has dropped it.
   * @param {(string | null)[]} inUse
   */
  #choices(...inUse) {
    const offered = this.offered();
    return [...new Set([...(offered.length > 1 ? [] : [null]), ...offered, ...inUse])];
  }
}

/** @param {Party} party */
function seatsOf({places, seats = 1, category = ''}) {
  return places ?? Array.from({length: Math.min(seats, mostSeats)}, (_, index) => `${category} ${index}`);
}

/** @param {Iterable<number>} numbers */
function sumOf(numbers) {
  return [...numbers].reduce((sum, number) => sum + number, 0);
}
