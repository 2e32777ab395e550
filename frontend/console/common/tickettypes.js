// The choice of a ticket type for each seat that was picked on a map. quantities.js counts other seats by type.

import {placeWords} from './hall.js';
import {html} from './markup.js';

/** @typedef {import('./types.js').Party} Party */
/** @typedef {Pick<import('./hallmap.js').HallMap, 'words'>} Names */

export class TicketTypes {
  /** @type {Map<string, string | null>} by the name of a place */
  #chosen = new Map();
  /** isStated is true once any seat was given a type, or none. An order keeps the types that a request leaves out. */
  #isStated = false;

  /** @param {() => string[] | undefined} offered returns those of the event */
  constructor(offered) {
    this.offered = () => offered() ?? [];
  }

  /** @param {HTMLSelectElement} field */
  choose({dataset: {seat = ''}, value}) {
    this.set(seat, value || null);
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
    const ticketTypes = party.places?.map((seat) => this.typeOf(seat));
    return this.#isStated ? {...party, ticketTypes} : party;
  }

  /**
   * render has a field for each seat. The view's handler ticketType passes it to choose.
   * @param {Party[]} parties
   * @param {Names} names
   */
  render(parties, {words}, isDisabled = false) {
    const fields = parties.flatMap(({places = []}) => places).map((seat) => {
      const own = this.typeOf(seat);
      const options = typeChoices(this.offered(), own).map((type) => html`
        <option value="${type}" ${type === own && html`selected`}>${type ?? words.noType}</option>`);
      return html`
        <label data-key="${seat}">
          <span>${placeWords([seat], words)}</span>
          <select data-input="ticketType" data-change="ticketType" data-seat="${seat}">${options}</select>
        </label>`;
    });

    return (this.offered().length > 0 || this.#isStated) && fields.length > 0 && html`
      <fieldset class="ticket-types" data-key="ticket types" aria-label="${words.ticketTypes}"
        ${isDisabled && html`disabled`}>${fields}</fieldset>`;
  }
}

/**
 * typeChoices begins with the default. It keeps the types that are in use, also if one is none or has been dropped.
 * @param {string[]} offered
 * @param {(string | null)[]} inUse
 */
export function typeChoices(offered, ...inUse) {
  return [...new Set([...(offered.length > 1 ? [] : [null]), ...offered, ...inUse])];
}
