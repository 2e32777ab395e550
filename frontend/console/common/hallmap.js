// The seat map, from the seating plan's drawing or else from its rows. The floor is the box that scrolls and zooms.
// Each state of a seat has a shape and a word, so none depends on colour.

import {chartOfLines, showBearings} from './bearings.js';
import {isolated} from './bidi.js';
import {DrawnFloor} from './drawnfloor.js';
import {watchGestures} from './gestures.js';
import {groupBy} from './groups.js';
import {categoryWords, placeWords} from './hall.js';
import {fill, hallWords} from './hallwords.js';
import {changed, html} from './markup.js';
import {Zoom} from './zoom.js';

/** @typedef {import('./hall.js').Hall} Hall */
/** @typedef {import('./hall.js').Place} Place */
/** @typedef {import('./hall.js').Row} Row */
/** @typedef {'free' | 'taken' | 'blocked' | 'chosen' | 'yours'} State */

/**
 * @typedef {object} Use The meaning of the seats on a map.
 * @property {(place: Place) => State} stateOf
 * @property {(state: State, place: Place) => boolean} mayPress
 */

/**
 * @typedef {object} Stage The part of a page that has one map.
 * @property {ParentNode} root
 * @property {() => void} draw
 * @property {EventTarget} drawn gets the event draw after each drawing
 */

/** mostTiles is how many sections have room for their counts on a phone. */
const mostTiles = 9;

const cursorPlace = '.hall [tabindex="0"]';

/** @type {State[]} */
const states = ['free', 'chosen', 'yours', 'taken', 'blocked'];

/** HallMap is a single tab stop. The arrow keys move within it. */
export class HallMap {
  words = hallWords;
  formatNumber = (/** @type {number} */ number) => number.toLocaleString('en');
  /** @type {Map<string, string>} a text for some categories, such as a price */
  labels = new Map();
  #zoom = new Zoom(() => this.#follow());
  #floorGone = new AbortController();
  /** @type {import('./bearings.js').Chart | undefined} of a floor without a drawing, until it is drawn again */
  #measured = undefined;
  /** part is the index of the part of the hall that is shown. While it is -1, a hall with several parts lists them. */
  #part = -1;
  /** cursor is the index of the seat that Tab leads to. */
  #cursor = -1;
  /** @type {DrawnFloor | undefined} */
  #lastDrawn = undefined;
  /** listsParts is true while a hall with a drawing shows the list of its parts instead. */
  #listsParts = false;

  /** @type {import('./types.js').Handlers} */
  handlers = {
    section: (button) => {
      this.#part = Number(button.value);
      if (this.#drawn) {
        this.#listsParts = false;
        this.#cursor = middleOf(this.#drawn.hall.parts[this.#part].rows[0]).index;
        this.stage.draw();
        this.#zoom.approach(this.#cursorPoint);
      }
      this.#focusOn(cursorPlace);
    },
    sections: () => {
      const opener = `.hall [data-do=section][value="${Math.max(this.#part, 0)}"]`;
      this.#part = -1;
      this.#listsParts = !this.#listsParts;
      this.#focusOn(this.#shown ? '.hall [data-do=sections]' : opener);
    },
    zoomIn: () => this.#step(1),
    zoomOut: () => this.#step(-1),
    place: (button) => {
      this.#cursor = Number(button.value);
      const {rows, y, x} = this.#position(this.#cursor);
      this.press(rows[y][x], rows[y]);
    },
  };

  /**
   * @param {() => Hall | undefined} hall
   * @param {(place: Place, row: Place[]) => void} press
   * @param {Stage} stage
   */
  constructor(hall, press, stage = {root: document, draw: changed, drawn: window}) {
    this.stage = stage;
    this.hall = hall;
    this.press = press;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    const {root, drawn} = this.stage;
    root.addEventListener('keydown', (event) => this.#move(/** @type {KeyboardEvent} */ (event)), {signal});
    drawn.addEventListener('draw', () => this.#fit(root.querySelector('.hall .floor')), {signal});
    signal.addEventListener('abort', () => this.#fit(null));
  }

  /** drawn is undefined for a hall without a drawing. */
  get #drawn() {
    const hall = this.hall();
    if (hall !== this.#lastDrawn?.hall) {
      this.#lastDrawn = hall?.drawing && new DrawnFloor(hall, hall.drawing);
    }
    return this.#lastDrawn;
  }

  get #cursorPoint() {
    const box = this.stage.root.querySelector(cursorPlace)?.getBoundingClientRect();
    return box && {x: box.x + box.width / 2, y: box.y + box.height / 2};
  }

  /**
   * step zooms at the seat that was pressed last, or else at the middle.
   * @param {number} direction
   */
  #step(direction) {
    this.#zoom.step(direction, this.#cursor >= 0 ? this.#cursorPoint : undefined);
  }

  /** @param {HTMLElement | null} floor */
  #fit(floor) {
    if (floor !== this.#zoom.floor) {
      this.#floorGone.abort();
      this.#floorGone = new AbortController();
    }
    if (floor && floor !== this.#zoom.floor) {
      const {signal} = this.#floorGone;
      watchGestures(floor, this.#zoom, signal);
      floor.addEventListener('scroll', () => this.#follow(), {signal});
    }
    if (floor) {
      this.#drawn?.style(floor);
    }
    this.#measured = undefined;
    this.#zoom.fit(floor);
  }

  /** follow updates everything that depends on which area of the map is visible. */
  #follow() {
    const zoom = this.#zoom;
    const drawn = this.#drawn;
    const content = /** @type {HTMLElement | undefined} */ (zoom.floor?.querySelector('.extent > div'));
    const rows = this.#shown?.rows;
    if (!content?.offsetWidth || !rows) {
      return;
    }
    if (drawn?.follow(zoom)) {
      this.stage.draw(); // this calls follow again
      return;
    }

    if (zoom.isCut && !drawn && this.#measured?.rows !== rows) {
      this.#measured = chartOfLines(content, rows);
    }
    const [left, , right] = zoom.view;
    const shift = `${(left + right - 1) / 2 * content.offsetWidth}px`;
    showBearings(zoom, zoom.isCut ? drawn?.geometry ?? this.#measured : undefined, this.words);
    for (const caption of content.querySelectorAll('.tier')) { // position: sticky does not know the scale
      /** @type {HTMLElement} */ (caption).style.translate = shift;
    }
  }

  /** @param {string} selector */
  #focusOn(selector) {
    this.stage.draw();
    const element = /** @type {HTMLElement | null} */ (this.stage.root.querySelector(selector));
    element?.focus({preventScroll: true});
    element?.scrollIntoView({block: 'nearest', inline: 'nearest'});
  }

  reset() {
    this.#part = -1;
    this.#cursor = -1;
    this.#listsParts = false;
    this.#fit(null);
  }

  /** @returns {import('./hall.js').Part | undefined} */
  get #shown() {
    if (this.#drawn) {
      return this.#listsParts ? undefined : {isCut: false, rows: this.#drawn.hall.rows};
    }

    const parts = this.hall()?.parts ?? [];
    return parts[parts.length === 1 ? 0 : this.#part];
  }

  /** @param {number} index of a seat that is drawn */
  #position(index) {
    const rows = this.#shown?.rows.map(({places}) => places) ?? [];
    const y = rows.findIndex((row) => row.some((place) => place.index === index));
    return {rows, y, x: rows[y].findIndex((place) => place.index === index)};
  }

  /** @param {KeyboardEvent} event */
  #move(event) {
    const target = /** @type {Element} */ (event.target);
    const button = target.matches('.floor') ? target.querySelector(cursorPlace) : target;
    const step = {
      ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0],
      Home: [0, -Infinity], End: [0, Infinity],
    }[event.key];
    const direction = {'+': 1, '=': 1, '-': -1}[event.key];
    if (event.altKey || !button?.matches('.hall [data-do=place]')) {
      return;
    }
    if (direction && !event.ctrlKey && !event.metaKey) { // those zoom the page
      event.preventDefault();
      this.#zoom.step(direction, this.#cursorPoint);
    }
    if (!step) {
      return;
    }

    // Rows are centred, so the seat behind another has the same distance from the middle.
    const {rows, y, x} = this.#position(Number(button.getAttribute('value')));
    const row = rows[y + step[0]] ?? rows[y];
    const wanted = x + step[1] + Math.trunc((row.length - rows[y].length) / 2);
    const next = this.#drawn?.next({rows, y, x}, step) ?? row[Math.min(Math.max(wanted, 0), row.length - 1)];
    this.#cursor = next.index;

    event.preventDefault();
    this.#zoom.approach(this.#cursorPoint);
    this.#focusOn(cursorPlace);
  }

  /**
   * describe names picked seats for people.
   * @param {{category?: string, places: string[]}[]} parties
   */
  describe(parties) {
    return parties.map(({category, places}) => {
      const kind = places.map((name) => this.#categoryBeside(name.split('/')[0], category)).find(Boolean);
      return placeWords(places, this.words) + (kind ? ` (${kind})` : '');
    }).join('; ');
  }

  /** @param {Use} use */
  render(use) {
    const parts = this.hall()?.parts ?? [];
    const shown = this.#shown;

    return html`
      <div class="hall" data-key="hall">
        ${shown ? this.#floor(shown.rows, use) : html`
          <ul class="sections ${parts.length > mostTiles && 'many'}" data-key="sections" tabindex="-1"
            aria-label="${this.words.sections}">
            ${parts.map((part, index) => this.#section(part, index, use))}
          </ul>
          ${this.#drawn && html`
            <p data-key="whole"><button type="button" data-do="sections">${this.words.whole}</button></p>`}`}
      </div>`;
  }

  /**
   * @param {import('./hall.js').Part} part
   * @param {number} index
   * @param {Use} use
   */
  #section({isCut, rows}, index, use) {
    const {words} = this;
    const [{section, places: [first]}] = rows;
    const name = isCut ? fill(words.from, {place: placeWords([first.name], words)}) : section || words.unnamed;
    const categories = new Set(rows.flatMap(({places}) => places.map(({category = ''}) => category)));
    const labels = [...categories].flatMap((category) => isolated(this.labels.get(category)) || []);

    const all = rows.flatMap(({places}) => places.map(use.stateOf));
    const [free, chosen] = ['free', 'chosen'].map((state) => all.filter((one) => one === state).length);
    const room = fill(words.room, {free: this.formatNumber(free), all: this.formatNumber(all.length)});
    return html`
      <li>
        <button type="button" data-do="section" value="${index}">
          <b><bdi>${name}</bdi></b>
          <span class="small">${room}</span>
          ${labels.length > 0 && html`<span class="small">${labels.join(', ')}</span>`}
          ${chosen > 0 && html`<b class="small">${chosen} ${words.chosen}</b>`}
          ${sketch(rows, use)}
        </button>
      </li>`;
  }

  /**
   * @param {Row[]} rows
   * @param {Use} use
   */
  #floor(rows, use) {
    const drawn = this.#drawn;
    const places = drawn?.hall.places ?? rows.flatMap((row) => row.places);
    const cursor = places.find(({index}) => index === this.#cursor) ?? middleOf(rows[0]);
    const present = places.map(use.stateOf);
    const {words} = this;

    const content = drawn?.render(cursor, present, (place, row) => {
      return this.#place(place, {row, usual: place.category, cursor}, use);
    }) ?? html`<p class="front">${words.front}</p>${this.#lines(rows, cursor, use)}`;
    const kinds = [...drawn?.hall.categories ?? []].filter(([name]) => name).map(([name, {first}]) => html`
      <span data-key="${name}">
        <i class="spot is-free" data-like="${first.index}"></i><bdi>${this.#categoryBeside('', name)}</bdi>
      </span>`);
    const isExplained = (/** @type {State} */ state) => state === 'free' ? kinds.length === 0 : present.includes(state);
    const legend = states.filter(isExplained).map((state) => html`
      <span><i class="spot is-${state}"></i>${words[state]}</span>`);

    const back = (drawn?.isLarge ?? this.hall()?.parts.length !== 1) && html`
      <button type="button" data-key="back" data-do="sections">${words.sections}</button>`;

    // Without a tabindex, Firefox makes a floor that scrolls a separate tab stop.
    return html`
      <div class="${this.#zoom.classes}${drawn && ' drawn'}" data-key="floor ${drawn ? 'drawn' : this.#part}"
        role="toolbar" aria-label="${words.map}" tabindex="-1">
        <div class="extent"><div>${content}</div></div>
      </div>
      <div class="edges" data-key="edges" data-own aria-hidden="true"></div>
      <div class="bearings" data-key="bearings" data-own></div>
      <div class="below" data-key="below">
        ${back}<p class="signs small" data-key="signs" aria-hidden="true">${kinds}${legend}</p>
      </div>`;
  }

  /**
   * lines shows rows that have no drawing, between captions.
   * @param {Row[]} rows
   * @param {Place} cursor
   * @param {Use} use
   */
  #lines(rows, cursor, use) {
    const {words} = this;
    const captions = rows.map((row) => this.#captionOf(row));
    return rows.map((row, y) => {
      const [usual] = categoriesOf(row);
      const spots = row.places.map((place) => this.#place(place, {row, usual, cursor}, use));
      const {title, rest} = captions[y];
      const isNewTitle = title !== captions[y - 1]?.title;
      const isNewRest = isNewTitle || rest !== captions[y - 1].rest;
      return html`
        ${title && isNewTitle && html`<p class="tier"><bdi>${title}</bdi></p>`}
        ${rest && isNewRest && html`<p class="tier rest"><bdi>${words.underlined}: ${rest}</bdi></p>`}
        <div class="rank"><b aria-hidden="true"><bdi>${row.name}</bdi></b><span>${spots}</span></div>`;
    });
  }

  /**
   * @param {Place} place
   * @param {{row: Row, usual?: string, cursor: Place}} around usual is the category that is not underlined
   * @param {Use} use
   */
  #place(place, {row, usual, cursor}, use) {
    const {index, name, label, category, followsAisle} = place;
    const state = use.stateOf(place);
    const kind = this.#categoryBeside(row.section, category);
    const words = [placeWords([name], this.words), kind, this.words[state]].filter(Boolean).join(', ');
    const isOther = category !== usual;

    return html`<button type="button" class="spot is-${state} ${followsAisle && 'aisle'} ${isOther && 'other'}"
      ${this.#lastDrawn && html`data-key="${index}" data-like="${index}"`}
      data-do="place" value="${index}" tabindex="${place === cursor ? 0 : -1}" aria-label="${words}" title="${words}"
      aria-pressed="${String(state === 'chosen')}" ${!use.mayPress(state, place) && html`aria-disabled="true"`}><span
      >${label}</span></button>`;
  }

  /**
   * nameOf returns what people read for a category.
   * @param {string} category
   */
  nameOf(category) {
    return categoryWords(this.hall(), category, this.words) || category;
  }

  /**
   * categoryBeside returns a category and its label. It leaves out a name that only repeats the section.
   * @param {string} section
   */
  #categoryBeside(section, category = '') {
    const shown = this.nameOf(category);
    const name = shown.toLowerCase() !== section.toLowerCase() && isolated(shown);
    return [name, isolated(this.labels.get(category))].filter(Boolean).join(' ');
  }

  /**
   * captionOf names the section and the categories of a row.
   * @param {Row} row
   */
  #captionOf(row) {
    const [usual, ...others] = categoriesOf(row);
    const title = [row.section, this.#categoryBeside(row.section, usual)].filter(Boolean).join(' · ');
    return {title, rest: others.map((category) => this.#categoryBeside('', category)).join(', ')};
  }
}

/** @param {Row} row */
function middleOf({places}) {
  return places[Math.floor(places.length / 2)];
}

/**
 * categoriesOf returns those of a row, the most frequent first.
 * @param {Row} row
 */
function categoriesOf({places}) {
  const groups = groupBy(places, ({category = ''}) => category);
  return groups.sort((one, other) => other.length - one.length).map(([{category}]) => category);
}

/**
 * sketch draws the rows of a section as lines, which are strong where seats are free.
 * @param {Row[]} rows
 * @param {Use} use
 */
function sketch(rows, use) {
  const letters = rows.map(({places}) => places.map((place) => use.stateOf(place) === 'free' ? '.' : 'x').join(''));
  const width = Math.max(...letters.map(({length}) => length));
  const path = (/** @type {RegExp} */ runs) => letters.flatMap((row, y) => {
    const left = (width - row.length) / 2;
    return [...row.matchAll(runs)].map(({0: run, index = 0}) => `M${left + index} ${y + 0.5}h${run.length}`);
  }).join('');

  return html`
    <svg viewBox="0 0 ${width} ${rows.length}" aria-hidden="true">
      <path d="${path(/x+/g)}"/><path class="open" d="${path(/\.+/g)}"/>
    </svg>`;
}
