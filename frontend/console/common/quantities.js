// The one control for numbers of tickets, and the summary of what a button will book.

import {isolated} from './bidi.js';
import {groupBy} from './groups.js';
import {placeWords} from './hall.js';
import {hallWords} from './hallwords.js';
import {t} from './language.js';
import {html} from './markup.js';
import {blockedIf} from './parts.js';
import {seatCount, seatsIn} from './seats.js';
import {typeChoices} from './tickettypes.js';
import {labelled} from './words.js';

/** @typedef {import('./types.js').Party} Party */
/** @typedef {{category: string, type: string | null}} Kind A ticket type in a category. Either may be none. */

/** mostSeats is the cluster's limit for one order. */
export const mostSeats = 100;

/**
 * Quantities has a number for each ticket type in each category. A number changes only through its own field, unless
 * only one seat can be had. The fields are then a choice of its type.
 */
export class Quantities {
  /** @type {Map<string, Kind & {text: string}>} by keyOf */
  #entered = new Map();

  /**
   * @param {() => string[] | undefined} offered returns the ticket types of the event
   * @param {() => number} most returns how many seats can be had
   */
  constructor(offered, most = () => mostSeats) {
    this.offered = () => offered() ?? [];
    this.most = most;
  }

  /**
   * reset empties all fields, and proposes some seats of the first type.
   * @param {number} seats
   */
  reset(seats, category = '') {
    this.#entered.clear();
    if (seats > 0) {
      this.#set({category, type: typeChoices(this.offered())[0]}, String(seats));
    }
  }

  /**
   * propose replaces all numbers with those of some seats.
   * @param {(string | null)[]} types one for each seat
   */
  propose(types) {
    this.reset(0);
    for (const same of groupBy(types, (type) => type ?? '')) {
      this.#set({category: '', type: same[0]}, String(same.length));
    }
  }

  /** @param {HTMLInputElement | HTMLButtonElement} control a field, or one of its two buttons */
  change(control) {
    const field = /** @type {HTMLInputElement} */ (control.closest('.quantity')?.querySelector('input'));
    const kind = kindOf(field);
    if (control !== field) {
      field.value = String(Math.min(Math.max(this.#seatsOf(kind) + Number(control.value), 0), mostSeats));
    }
    this.#set(kind, field.value);

    if (this.most() === 1 && this.#seatsOf(kind) > 0) {
      const fields = field.closest('.quantities')?.querySelectorAll('input') ?? [];
      for (const other of [...fields].filter((one) => one !== field)) {
        other.value = '0'; // after an edit, a field ignores its value attribute
        this.#set(kindOf(other), other.value);
      }
    }
  }

  /**
   * @param {Kind} kind
   * @param {string} text
   */
  #set(kind, text) {
    this.#entered.set(keyOf(kind), {...kind, text});
  }

  /** @param {Kind} kind */
  #textOf(kind) {
    return this.#entered.get(keyOf(kind))?.text ?? '0';
  }

  /** @param {Kind} kind */
  #seatsOf(kind) {
    const text = this.#textOf(kind);
    return isCount(text) ? Number(text) : 0;
  }

  /**
   * kindsIn returns a Kind for each field of a category. A field in use stays even if the event has dropped its type.
   * @param {string} category
   * @returns {Kind[]}
   */
  #kindsIn(category) {
    const used = [...this.#entered.values()].filter((kind) => kind.category === category).map(({type}) => type);
    return typeChoices(this.offered(), ...used).map((type) => ({category, type}));
  }

  /**
   * typesIn returns the type of each seat that is wanted in a category.
   * @returns {(string | null)[]}
   */
  typesIn(category = '') {
    return this.#kindsIn(category).flatMap((kind) => Array(this.#seatsOf(kind)).fill(kind.type));
  }

  /** @returns {{seats: number, ticketTypes?: (string | null)[]}} what an order's item says about a category's seats */
  partyIn(category = '') {
    const types = this.typesIn(category);
    return {seats: types.length, ticketTypes: types.some(Boolean) ? types : undefined};
  }

  /** obstacle says why the numbers cannot be booked. Otherwise it is empty. */
  obstacle(categories = ['']) {
    const kinds = categories.flatMap((category) => this.#kindsIn(category));
    if (!kinds.every((kind) => isCount(this.#textOf(kind)))) {
      return t('quantity.invalid', {most: mostSeats});
    }
    return kinds.some((kind) => this.#seatsOf(kind) > 0) ? '' : t('quantity.none');
  }

  /**
   * render returns the fields of a category.
   * @param {object} options
   * @param {string} options.id of the first field
   * @param {string} [options.category]
   * @param {string} [options.name] of the category, if the form has several
   * @param {string} [options.remark] such as the number of seats that are left
   * @param {boolean} [options.takesFocus]
   * @param {string} [options.handler] of the view, which passes the control to change
   */
  render({id, category = '', name = '', remark = '', takesFocus = false, handler = 'quantity'}) {
    const kinds = this.#kindsIn(category);
    const hasTypes = kinds.some(({type}) => type);
    const mostInField = this.most() === 1 ? 1 : mostSeats; // a higher limit is explained when the sum exceeds it
    const small = remark && html` <span class="small soft">${remark}</span>`;

    const rows = kinds.map((kind, index) => {
      const label = hasTypes ? kind.type ?? hallWords.noType : name || t('quantity.seats');
      const fullName = hasTypes && name ? `${label}, ${name}` : label;
      const fieldID = index === 0 ? id : `${id}-${index}`;
      const seats = this.#seatsOf(kind);

      // The arrow keys do what the buttons do, so Tab goes from field to field.
      const step = (/** @type {number} */ by, /** @type {string} */ sign, /** @type {string} */ words) => html`
        <button type="button" tabindex="-1" data-do="${handler}" value="${by}"
          aria-label="${labelled(words, fullName)}"
          ${blockedIf(by < 0 ? seats === 0 : seats >= mostInField)}>${sign}</button>`;
      return html`
        <p class="quantity" data-key="${keyOf(kind)}">
          <label for="${fieldID}"><bdi>${label}</bdi>${!hasTypes && small}</label>
          ${step(-1, '−', t('quantity.fewer'))}
          <input id="${fieldID}" name="seats" type="number" inputmode="numeric" min="0" max="${mostSeats}"
            value="${this.#textOf(kind)}" data-category="${category}" data-type="${kind.type}" data-input="${handler}"
            aria-label="${fullName}" ${index === 0 && takesFocus && html`autofocus`}>
          ${step(1, '+', t('quantity.more'))}
        </p>`;
    });

    return html`
      <div class="quantities" data-key="quantities ${category}">
        ${hasTypes && (name || remark) && html`<p data-key="name"><b><bdi>${name}</bdi></b>${small}</p>`}
        ${rows}
      </div>`;
  }
}

/**
 * @param {HTMLInputElement} field
 * @returns {Kind}
 */
function kindOf({dataset}) {
  return {category: dataset.category ?? '', type: dataset.type || null};
}

/** @param {Kind} kind */
function keyOf({category, type}) {
  return JSON.stringify([category, type]);
}

/**
 * isCount accepts an empty field, which means none.
 * @param {string} text
 */
function isCount(text) {
  const number = Number(text);
  return Number.isInteger(number) && number >= 0 && number <= mostSeats;
}

/**
 * total renders the summary beside a button, which describes the items that the button sends.
 * @param {Party[]} parties
 * @param {(category: string) => string} nameOf
 */
export function total(parties, nameOf) {
  const lines = parties.map(({seats = 1, category, places, ticketTypes}) => {
    const groups = groupBy(ticketTypes?.some(Boolean) ? ticketTypes : [], (type) => type ?? '');
    const types = groups.map((same) => `${same.length} × ${isolated(same[0] ?? hallWords.noType)}`);
    const what = types.join(', ') || (parties.length > 1 ? seatCount(seats) : '');
    const name = category && isolated(nameOf(category));
    const numbers = places && placeWords(places);
    const where = name && numbers ? labelled(name, numbers) : name || numbers;
    return what && where ? `${what} (${where})` : what || where;
  }).filter(Boolean);

  return html`
    <span class="total" data-key="total" role="status">${parties.length > 0 && html`
      <b>${t('quantity.total', {count: seatsIn(parties)})}</b> ${lines.join('; ')}`}</span>`;
}
