// The geometry of a hall that has a drawing: its size, its shapes, and where the names of rows have room.

import {html} from './markup.js';

/** @typedef {import('./hall.js').Row} Row */
/** @typedef {number[]} Point x and y */

/**
 * @typedef {object} Shape
 * @property {string} kind
 * @property {Point} at
 * @property {number} [width]
 * @property {number} [height]
 * @property {number} [rotation]
 * @property {Point[]} [points]
 * @property {string} [text]
 * @property {string} [color]
 * @property {string} [border]
 */

/**
 * @typedef {object} Drawing
 * @property {Point[]} positions
 * @property {Shape[]} [shapes]
 * @property {Record<string, {label?: string, color?: string}>} [categories]
 */

/** mostSteps limits the width and height of a map, in steps. Browsers cannot lay out anything much larger. */
const mostSteps = 20_000;

/**
 * fewTexts limits both the number of texts and the length of each one that is enlarged to stay legible on a small map.
 * More would cover the map.
 */
const fewTexts = 12;

const likeStage = /^(stage|screen|bühne|scène|escenario|palco|podium)$/i;

/**
 * @param {Point} one
 * @param {Point} other
 */
export function distance(one, other) {
  return Math.hypot(one[0] - other[0], one[1] - other[1]);
}

/** colorOf returns text if it is a colour such as #aabbcc, or else an empty string, so it is safe to use in a style. */
export function colorOf(text = '') {
  return /^#[\da-f]{6}$/i.test(text) ? text : '';
}

/**
 * Geometry measures a drawing from its upper left corner. Its unit is the step, the distance between adjacent seats.
 */
export class Geometry {
  /** @type {Map<number, Point[]> | undefined} the positions in each square of one step */
  #squares = undefined;

  /**
   * @param {Drawing} drawing
   * @param {Row[]} rows
   */
  constructor({positions, shapes = []}, rows) {
    const all = positions.concat(shapes.flatMap(cornersOf));
    const [left, top] = [0, 1].map((axis) => all.reduce((least, point) => Math.min(least, point[axis]), Infinity));
    const [right, bottom] = [0, 1].map((axis) => all.reduce((most, point) => Math.max(most, point[axis]), -Infinity));
    const step = Math.max(stepOf(positions, rows), (right - left) / mostSteps, (bottom - top) / mostSteps);
    const margin = 1.75 * step;

    /** step is in the unit of the drawing. */
    this.step = step;
    this.rows = rows;
    this.width = (right - left + 2 * margin) / step;
    this.height = (bottom - top + 2 * margin) / step;
    const inSteps = (/** @type {Point} */ [x, y]) => [(x - left + margin) / step, (y - top + margin) / step];
    this.positions = positions.map(inSteps);

    const texts = shapes.filter(({kind}) => kind === 'text');
    const [tallest] = [...texts].sort((one, other) => (other.height ?? 0) - (one.height ?? 0));
    const sign = texts.find(({text = ''}) => likeStage.test(text)) ?? tallest;
    this.landmark = sign && {text: sign.text, at: inSteps(sign.at)};

    const outlines = html`<g class="shapes" stroke-width="${step / 12}">${shapes.map(outline)}</g>`;
    this.outlines = html`<g transform="translate(${inSteps([0, 0]).join()}) scale(${1 / step})">${outlines}</g>`;

    const mayGrow = (/** @type {Shape} */ {text = ''}) => Math.max(texts.length, text.length) <= fewTexts;
    this.scenery = html`
      <svg data-key="scenery" viewBox="${left - margin} ${top - margin} ${this.width * step} ${this.height * step}"
        aria-hidden="true">
        ${outlines}
        ${texts.map((shape) => html`
          <g class="${mayGrow(shape) && 'few'}" transform="${transformOf(shape)}" font-size="${shape.height}">
            <text dy=".35em">${shape.text}</text>
          </g>`)}
      </svg>`;
  }

  /**
   * endsOf returns where a row's name can go: one step beyond each end of the row, unless a seat is there.
   * @param {Row} row
   */
  endsOf({places}) {
    const ends = places.length > 1 ? [places.slice(0, 2), places.slice(-2).reverse()] : [];
    return ends.map((pair) => {
      const [end, inner] = pair.map(({index}) => this.positions[index]);
      const at = end.map((value, axis) => value + (value - inner[axis]) / (distance(end, inner) || 1));
      return {place: pair[0], at};
    }).filter(({at}) => this.#isVacant(at));
  }

  /**
   * showsName reports whether the name of a row can be read at its ends. A long one has no room there.
   * @param {Row} row
   */
  showsName({name}, isFar = false) {
    return name.length <= 3 && !isFar;
  }

  /** @param {Point} point */
  #isVacant(point) {
    const line = Math.ceil(this.width);
    const squareOf = (/** @type {Point} */ [x, y]) => Math.floor(y) * line + Math.floor(x);
    if (!this.#squares) {
      this.#squares = new Map();
      for (const position of this.positions) {
        const square = this.#squares.get(squareOf(position)) ?? [];
        square.push(position);
        this.#squares.set(squareOf(position), square);
      }
    }

    const around = [-line, 0, line].flatMap((down) => [-1, 0, 1].map((across) => squareOf(point) + down + across));
    return !around.some((square) => this.#squares?.get(square)?.some((other) => distance(point, other) < 0.75));
  }
}

/**
 * stepOf returns the length of a step in the drawing's unit. It takes the 5th percentile of the distances within rows,
 * and of those between rows, and returns the smaller.
 * @param {Point[]} positions
 * @param {Row[]} rows
 */
function stepOf(positions, rows) {
  const lines = rows.map(({places}) => places.map(({index}) => positions[index]));
  const along = lines.flatMap((line) => line.slice(1).map((point, x) => distance(point, line[x])));
  const between = lines.slice(1).map(([first], y) => {
    return lines[y].reduce((least, point) => Math.min(least, distance(point, first)), Infinity);
  });

  const steps = [along, between].map((all) => new Float64Array(all).filter(Boolean).sort());
  const step = Math.min(...steps.map((sorted) => sorted[Math.floor(sorted.length / 20)] ?? Infinity));
  return Number.isFinite(step) ? step : 25;
}

/**
 * @param {Shape} shape
 * @returns {Point[]}
 */
function cornersOf({at, text = '', height = 0, width = 0.6 * height * text.length, rotation = 0, points}) {
  const [sin, cos] = [Math.sin, Math.cos].map((of) => of(rotation * Math.PI / 180));
  const corners = points ?? [-0.5, 0.5].flatMap((x) => [-0.5, 0.5].map((y) => [x * width, y * height]));
  return corners.map(([x, y]) => [at[0] + x * cos - y * sin, at[1] + x * sin + y * cos]);
}

/** @param {Shape} shape */
function transformOf({at, rotation = 0}) {
  return `translate(${at}) rotate(${rotation})`;
}

/** @param {Shape} shape */
function outline(shape) {
  const {kind, width = 0, height = 0, points, color, border} = shape;
  const look = html`transform="${transformOf(shape)}" fill="${colorOf(color) || 'none'}"
    stroke="${colorOf(border) || 'currentColor'}"`;

  switch (kind) {
    case 'rectangle':
      return html`<rect x="${-width / 2}" y="${-height / 2}" width="${width}" height="${height}" ${look}/>`;
    case 'ellipse':
      return html`<ellipse rx="${width / 2}" ry="${height / 2}" ${look}/>`;
    case 'polygon':
      return html`<polygon points="${points?.join(' ')}" ${look}/>`;
    default:
      return '';
  }
}
