// The seat map of a seating plan that has a drawing. A content security policy may forbid styles in markup, so
// positions and colours are set after each rendering.

import {Geometry, colorOf, distance} from './drawing.js';
import {mostDrawn} from './hall.js';
import {html} from './markup.js';

/** @typedef {import('./hall.js').Place} Place */

/** block is how many steps a large hall must be scrolled before the seats that have buttons are chosen again. */
const block = 4;

/** widestCanvas is in pixels. Phones refuse a much larger one. */
const widestCanvas = 2400;

/** cornerSets gives each category a shape, so that colour is not needed. Each bit makes one corner of a seat square. */
const cornerSets = [0, 15, 5, 3, 10, 12, 1, 4, 9, 6, 2, 8, 7, 13, 11, 14];

/**
 * DrawnFloor renders a button for each seat. A large hall has buttons only in the visible area, and is painted as dots
 * on a canvas while it is zoomed out.
 */
export class DrawnFloor {
  /** @type {number[]} the left, top, right and bottom of the part that has buttons; empty when zoomed out */
  #view = [];
  /** @type {string[]} of each seat */
  #states = [];
  /** @type {string | undefined} the states as one text, once they are painted */
  #joined = undefined;
  /** @type {WeakSet<Element>} */
  #styled = new WeakSet();
  /** @type {WeakMap<Element, string>} what a canvas shows */
  #painted = new WeakMap();

  /**
   * @param {import('./hall.js').Hall} hall
   * @param {import('./drawing.js').Drawing} drawing
   */
  constructor(hall, drawing) {
    this.hall = hall;
    this.geometry = new Geometry(drawing, hall.rows);
    this.isLarge = hall.places.length > mostDrawn;
  }

  /**
   * @param {Place} cursor always has a button
   * @param {string[]} states of each seat
   * @param {(place: Place, row: import('./hall.js').Row) => unknown} button
   */
  render(cursor, states, button) {
    const {geometry} = this;
    const [left, top, right, bottom] = this.#view;
    const isSeen = (/** @type {Place} */ {index}) => {
      const [x, y] = geometry.positions[index];
      return !this.isLarge || (x >= left && x <= right && y >= top && y <= bottom);
    };
    this.#states = states;
    this.#joined = undefined;

    const buttons = this.hall.rows.map((row) => {
      return row.places.filter((place) => place === cursor || isSeen(place)).map((place) => button(place, row));
    });
    const names = this.hall.rows.filter((row) => geometry.showsName(row) && row.places.some(isSeen)).map((row) => {
      return geometry.endsOf(row).map(({at: [x, y]}) => html`<text x="${30 * x}" y="${30 * y + 4}">${row.name}</text>`);
    });
    return html`
      ${geometry.scenery}
      <svg class="names" data-key="names" viewBox="0 0 ${30 * geometry.width} ${30 * geometry.height}"
        aria-hidden="true">${names}</svg>
      ${this.isLarge && html`<canvas data-key="dots" aria-hidden="true"></canvas>`}
      <div data-key="places">${buttons}</div>`;
  }

  /**
   * style sizes the floor, and moves and colours its seats and the symbols of the legend.
   * @param {HTMLElement} floor
   */
  style(floor) {
    const {width, height, step, positions} = this.geometry;
    setProperties(floor, {wide: width, long: height, step});

    const spots = /** @type {NodeListOf<HTMLElement>} */ (floor.parentElement?.querySelectorAll('[data-like]'));
    for (const spot of [...spots].filter((one) => !this.#styled.has(one))) {
      const index = Number(spot.dataset.like);
      const [x, y] = positions[index];
      const {category = '', label} = this.hall.places[index];
      const {number = 0, color} = this.hall.categories.get(category) ?? {};
      const corners = [1, 2, 4, 8].map((bit) => cornerSets[number % cornerSets.length] & bit ? '12%' : '50%').join(' ');
      const line = number < cornerSets.length ? '' : 'dashed';
      setProperties(spot, {x, y, corners, line, tint: colorOf(color), letters: Math.min(label.length, 6)});
      this.#styled.add(spot);
    }
  }

  /**
   * follow reports whether a large hall needs different buttons after it was zoomed or scrolled. They don't change
   * during a pinch, because removing the button under a finger would end the gesture.
   * @param {import('./zoom.js').Zoom} zoom
   */
  follow({floor, view, isFar, isPinched}) {
    const canvas = floor?.querySelector('canvas');
    if (canvas && (isFar || isPinched)) {
      this.#paint(canvas, canvas.getBoundingClientRect().width);
    }
    if (!canvas || isPinched) {
      return false;
    }

    const {width, height} = this.geometry;
    const before = this.#view.join();
    const blocks = view.map((fraction, side) => Math.round(fraction * (side % 2 ? height : width) / block));
    this.#view = isFar ? [] : blocks.map((edge, side) => block * (side < 2 ? edge - 1 : edge + 1));
    return this.#view.join() !== before;
  }

  /**
   * paint shows a free seat as a dot, one that is not as a speck, and the customer's own as a large square.
   * @param {HTMLCanvasElement} canvas
   * @param {number} shown its width on the screen
   */
  #paint(canvas, shown) {
    const {width, height, positions} = this.geometry;
    const {color: ink} = getComputedStyle(canvas);
    const sharp = 2 ** Math.round(Math.log2(2 * shown / width)); // a power of 2, so a pinch paints only a few times
    const scale = Math.min(sharp, widestCanvas / Math.max(width, height));
    this.#joined ??= this.#states.join();
    const content = [ink, scale, this.#joined].join();
    const pen = canvas.getContext('2d');
    if (!pen || this.#painted.get(canvas) === content) {
      return;
    }

    this.#painted.set(canvas, content);
    Object.assign(canvas, {width: Math.ceil(width * scale), height: Math.ceil(height * scale)});
    pen.scale(canvas.width / width, canvas.height / height);
    /** @type {(color: string, size: number, places: Place[]) => void} */
    const dot = (color, size, places) => {
      pen.fillStyle = color;
      for (const {index} of places) {
        pen.fillRect(positions[index][0] - size / 2, positions[index][1] - size / 2, size, size);
      }
    };

    const [free, gone, own] = [['free'], ['taken', 'blocked'], ['chosen', 'yours']].map((states) => {
      return this.hall.places.filter(({index}) => states.includes(this.#states[index]));
    });
    for (const [name, {color}] of this.hall.categories) {
      dot(colorOf(color) || ink, scale <= 4 ? 1.1 : 0.8, free.filter(({category = ''}) => category === name));
    }
    dot('gray', 0.35, gone);
    dot(ink, Math.max(1.2, 12 / scale), own);
  }

  /**
   * next returns the seat that an arrow key leads to. Keys go by rows, in the direction in which those are drawn.
   * @param {{rows: Place[][], y: number, x: number}} from
   * @param {number[]} step in rows and in places
   */
  next({rows, y, x}, [down, across]) {
    const at = (/** @type {Place} */ {index}) => this.geometry.positions[index];
    const signOf = (/** @type {Place[]} */ row) => at(row[row.length - 1])[0] < at(row[0])[0] - 0.5 ? -1 : 1;
    if (down === 0) {
      return rows[y][Math.min(Math.max(x + across * signOf(rows[y]), 0), rows[y].length - 1)];
    }

    const away = (/** @type {Place} */ place) => distance(at(place), at(rows[y][x]));
    const row = rows[y + down * signOf(rows[0])] ?? rows[y];
    return row.reduce((nearest, place) => away(place) < away(nearest) ? place : nearest);
  }
}

/**
 * @param {HTMLElement} element
 * @param {Record<string, string | number>} values of custom properties
 */
function setProperties({style}, values) {
  for (const [name, value] of Object.entries(values)) {
    style.setProperty(`--${name}`, `${value}`);
  }
}
