// The choice of a ticket type for each seat that was picked on a map. quantities.js counts other seats by type.

import {placeWords} from './hall.js';
import {html} from './markup.js';

/** @typedef {import('./types.js').Party} Party */
/** @typedef {Pick<import('./hallmap.js').HallMap, 'words'>} Names */

export class TicketTypes {
  /** @type {Map<string, string | null>} by the name of a seat */
  #chosen = new Map();
  /**
   * isStated is true once a type, or "No type", was set for any seat. Until then, requests leave ticketTypes out, so
   * that an order keeps the types that it has.
   */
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
   * typeOf returns a seat's ticket type, which defaults to the event's first. If the event has only one type, such as
   * Child, that type marks an exception, so the default is no type.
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
   * render returns a field for each seat. The view's handler ticketType passes it to choose.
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
 * typeChoices returns the ticket types to offer, the default first; null means no type. It includes those in inUse,
 * even if the event no longer offers them.
 * @param {string[]} offered
 * @param {(string | null)[]} inUse
 */
export function typeChoices(offered, ...inUse) {
  return [...new Set([...(offered.length > 1 ? [] : [null]), ...offered, ...inUse])];
}
