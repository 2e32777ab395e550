// The choice of a ticket type for each seat that is about to be ordered.

import {placeWords} from './hall.js';
import {fill} from './hallwords.js';
import {html} from './markup.js';

/** @typedef {import('./types.js').Party} Party */

export class TicketTypes {
  /** @type {Map<string, string | null>} by the name of a place, or the category and number of another seat */
  #chosen = new Map();
  /** isStated is true once any seat was given a type, or none. An order keeps the types that a request leaves out. */
  #isStated = false;

  /** @param {() => string[] | undefined} offered returns those of the event */
  constructor(offered) {
    this.offered = () => offered() ?? [];
  }

  /** @param {HTMLSelectElement} select */
  choose({dataset, value}) {
    this.set(dataset.seat ?? '', value || null);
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

  /**
   * addTo returns a party with the types of its seats, if any are stated.
   * @template {Party} T
   * @param {T} party
   * @returns {T & Party}
   */
  addTo(party) {
    const ticketTypes = seatsOf(party).map((seat) => this.typeOf(seat));
    return this.#isStated ? {...party, ticketTypes} : party;
  }

  /**
   * render has a field for each seat. The view handles ticketType.
   * @param {Party[]} parties
   * @param {import('./hallmap.js').HallMap} map has the words
   */
  render(parties, map, isDisabled = false) {
    const {words} = map;
    const fields = parties.flatMap((party) => seatsOf(party).map((seat, index) => {
      const counted = [fill(words.seat, {number: index + 1}), map.nameOf(party.category ?? '')].filter(Boolean);
      const name = party.places ? placeWords([seat], words) : counted.join(', ');
      return html`
        <label data-key="${seat}">
          <span>${name}</span>
          <select data-input="ticketType" data-change="ticketType" data-seat="${seat}"
            >${this.#options(this.typeOf(seat), words.noType)}</select>
        </label>`;
    }));

    const hasTypes = this.offered().length > 0 || this.#isStated;
    return hasTypes && fields.length > 0 && html`
      <fieldset class="ticket-types" data-key="ticket types" aria-label="${words.ticketTypes}"
        ${isDisabled && html`disabled`}>${fields}</fieldset>`;
  }

  /**
   * options keeps a seat's own type, also if that is none or the event has dropped it.
   * @param {string | null} own
   * @param {string} none
   */
  #options(own, none) {
    const offered = this.offered();
    return [...new Set([...(offered.length > 1 ? [] : [null]), ...offered, own])].map((type) => html`
      <option value="${type}" ${type === own && html`selected`}>${type ?? none}</option>`);
  }
}

/** @param {Party} party */
function seatsOf({places, seats = 1, category = ''}) {
  return places ?? Array.from({length: Math.min(seats, 100)}, (_, index) => `${category} ${index}`);
}
