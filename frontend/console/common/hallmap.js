// The drawing of a hall. Each state of a place has a shape and a word, so none depends on colour.

import {placeWords} from './hall.js';
import {focusOn} from './input.js';
import {html} from './markup.js';
import {blockedIf} from './parts.js';
import {count} from './words.js';

/** @typedef {import('./hall.js').Hall} Hall */
/** @typedef {import('./hall.js').Place} Place */
/** @typedef {import('./hall.js').Row} Row */
/** @typedef {'free' | 'taken' | 'blocked' | 'chosen' | 'yours'} State */

/**
 * @typedef {object} Use The meaning of the places on a map.
 * @property {(place: Place) => State} stateOf
 * @property {(state: State) => boolean} mayPress
 */

/** @type {State[]} */
const states = ['free', 'chosen', 'yours', 'taken', 'blocked'];

/** HallMap is one stop for the key Tab. The arrow keys move within it. */
export class HallMap {
  /** part is the index of the one that is drawn. A hall with several begins with their list. */
  #part = -1;
  /** cursor is the index of the place that Tab leads to. */
  #cursor = -1;

  /** @type {import('./types.js').Handlers} */
  handlers = {
    section: (button) => {
      this.#part = Number(button.value);
      focusOn('.hall [tabindex="0"]');
    },
    sections: () => {
      const opener = `.hall [data-do=section][value="${this.#part}"]`;
      this.#part = -1;
      focusOn(opener);
    },
    place: (button) => {
      this.#cursor = Number(button.value);
      const {rows, y, x} = this.#position(this.#cursor);
      this.press(rows[y][x], rows[y]);
    },
  };

  /**
   * @param {() => Hall | undefined} hall
   * @param {(place: Place, row: Place[]) => void} press
   */
  constructor(hall, press) {
    this.hall = hall;
    this.press = press;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    document.addEventListener('keydown', (event) => this.#move(event), {signal});

    // A hall that is wider than the screen opens at its middle.
    /** @type {Element | null} */
    let centred = null;
    addEventListener('draw', () => {
      const floor = document.querySelector('.hall .floor');
      if (floor && floor !== centred) {
        floor.scrollLeft = (floor.scrollWidth - floor.clientWidth) / 2;
      }
      centred = floor;
    }, {signal});
  }

  reset() {
    this.#part = -1;
    this.#cursor = -1;
  }

  /** @returns {import('./hall.js').Part | undefined} */
  get #shown() {
    const parts = this.hall()?.parts ?? [];
    return parts[parts.length === 1 ? 0 : this.#part];
  }

  /** @param {number} index of a place that is drawn */
  #position(index) {
    const rows = this.#shown?.rows.map(({places}) => places) ?? [];
    const y = rows.findIndex((row) => row.some((place) => place.index === index));
    return {rows, y, x: rows[y].findIndex((place) => place.index === index)};
  }

  /** @param {KeyboardEvent} event */
  #move(event) {
    const button = /** @type {HTMLButtonElement} */ (event.target);
    const step = {
      ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0],
      Home: [0, -Infinity], End: [0, Infinity],
    }[event.key];
    if (!step || event.altKey || !button.matches('.hall [data-do=place]')) {
      return;
    }

    // Rows are centred, so the place behind another has the same distance from the middle.
    const {rows, y, x} = this.#position(Number(button.value));
    const row = rows[y + step[0]] ?? rows[y];
    const wanted = x + step[1] + Math.trunc((row.length - rows[y].length) / 2);
    this.#cursor = row[Math.min(Math.max(wanted, 0), row.length - 1)].index;

    event.preventDefault();
    focusOn('.hall [tabindex="0"]');
  }

  /** @param {Use} use */
  render(use) {
    const parts = this.hall()?.parts ?? [];
    const shown = this.#shown;
    const back = shown && parts.length > 1 && html`
      <p data-key="back"><button type="button" data-do="sections">All sections</button></p>`;

    return html`
      <div class="hall" data-key="hall">
        ${back}${shown ? this.#floor(shown.rows, use) : html`
          <ul class="sections" data-key="sections" aria-label="Sections">
            ${parts.map((part, index) => this.#section(part, index, use))}
          </ul>`}
      </div>`;
  }

  /**
   * @param {import('./hall.js').Part} part
   * @param {number} index
   * @param {Use} use
   */
  #section({name, rows}, index, use) {
    const all = rows.flatMap(({places}) => places.map(use.stateOf));
    const [free, chosen] = ['free', 'chosen'].map((state) => all.filter((one) => one === state).length);
    return html`
      <li>
        <button type="button" data-do="section" value="${index}">
          <b><bdi>${name}</bdi></b>
          <span class="small">${free.toLocaleString('en')} of ${count(all.length, 'place')} free</span>
          ${chosen > 0 && html`<b class="small">${chosen} chosen</b>`}
          <progress max="${all.length}" value="${all.length - free}" aria-hidden="true"></progress>
        </button>
      </li>`;
  }

  /**
   * @param {Row[]} rows
   * @param {Use} use
   */
  #floor(rows, use) {
    const places = rows.flatMap((row) => row.places);
    const cursor = places.find(({index}) => index === this.#cursor) ?? places[Math.floor(rows[0].places.length / 2)];
    const present = new Set(places.map(use.stateOf));
    const captions = rows.map(captionOf);

    const lines = rows.map((row, y) => html`
      ${captions[y] && captions[y] !== captions[y - 1] && html`<p class="tier"><bdi>${captions[y]}</bdi></p>`}
      <div class="rank">
        <b aria-hidden="true"><bdi>${row.name}</bdi></b>
        <span>${row.places.map((place) => this.#place(place, row, place === cursor, use))}</span>
      </div>`);
    const legend = states.filter((state) => state === 'free' || present.has(state)).map((state) => html`
      <span><i class="spot is-${state}"></i>${state}</span>`);

    return html`
      <div class="floor" data-key="floor ${this.#part}" role="toolbar" aria-label="Map of the hall. Arrow keys move.">
        <div><p class="front">Front</p>${lines}</div>
      </div>
      <p class="signs small" data-key="signs" aria-hidden="true">${legend}</p>`;
  }

  /**
   * @param {Place} place
   * @param {Row} row
   * @param {boolean} isCursor
   * @param {Use} use
   */
  #place(place, row, isCursor, use) {
    const {index, name, label, category, followsAisle} = place;
    const state = use.stateOf(place);
    const words = [placeWords([name]), categoryBeside(row, category), state].filter(Boolean).join(', ');
    const isOther = category !== row.places[0].category;

    return html`<button type="button" class="spot is-${state} ${followsAisle && 'aisle'} ${isOther && 'other'}"
      data-do="place" value="${index}" tabindex="${isCursor ? 0 : -1}" aria-label="${words}" title="${words}"
      aria-pressed="${String(state === 'chosen')}" ${blockedIf(!use.mayPress(state))}><span
      >${label}</span></button>`;
  }
}

/**
 * categoryBeside returns a category, unless it only repeats the section.
 * @param {Row} row
 */
function categoryBeside({section}, category = '') {
  return category === section.toLowerCase() ? '' : category;
}

/**
 * captionOf names the section and the categories of a row.
 * @param {Row} row
 */
function captionOf(row) {
  const [first, ...others] = new Set(row.places.map(({category}) => category));
  const underlined = others.length > 0 && `underlined: ${others.join(', ')}`;
  return [row.section, categoryBeside(row, first), underlined].filter(Boolean).join(' · ');
}
