// Orientation on a seat map that is zoomed in: the names of rows at the edge of the map, and a bar with a thumbnail of
// the whole hall. Both change with each frame of a drag, so they are rendered separately from the page.

import {isolated} from './bidi.js';
import {distance} from './drawing.js';
import {fill} from './hallwords.js';
import {html, render} from './markup.js';

/** @typedef {import('./drawing.js').Point} Point */
/** @typedef {import('./hall.js').Place} Place */
/** @typedef {import('./hall.js').Row} Row */

/**
 * @typedef {object} Chart The layout of a seat map. Its unit is the step, the distance between neighbouring seats.
 * @property {number} width
 * @property {number} height
 * @property {Row[]} rows
 * @property {Point[]} positions by the index of a seat
 * @property {(row: Row) => {place: Place, at: Point}[]} endsOf where the name of a row has room, and beside which seat
 * @property {(row: Row, isFar: boolean) => boolean} showsName whether the floor has a legible name there
 * @property {{text?: string, at: Point}} [landmark] such as the stage
 * @property {unknown} outlines
 */

/** tagSize is the space that a row's name takes at the edge of the map, in pixels. */
const tagSize = 18;

/** mostPoints is roughly how many seats are sampled to draw the thumbnail. */
const mostPoints = 1500;

/** @type {WeakMap<Chart, import('./markup.js').Markup>} */
const pictures = new WeakMap();

/**
 * showBearings fills the bar and the edges of a map.
 * @param {import('./zoom.js').Zoom} zoom
 * @param {Chart | undefined} chart none while the whole floor is seen
 * @param {import('./hallwords.js').hallWords} words
 */
export function showBearings(zoom, chart, words) {
  const floor = /** @type {HTMLElement} */ (zoom.floor);
  const edges = /** @type {HTMLElement} */ (floor.nextElementSibling);
  const bar = /** @type {HTMLElement} */ (edges.nextElementSibling);
  const sight = chart && new Sight(chart, zoom.view, floor.clientWidth);
  const tags = sight?.tags(zoom.isFar) ?? [];
  const room = floor.clientWidth;

  render(edges, html`${tags.map(({name}) => html`<bdi>${name}</bdi>`)}`);
  tags.forEach(({pixel: [x, y]}, index) => {
    const translate = `clamp(0px, ${x}px - 50%, ${room}px - 100%) calc(${y}px - 50%)`;
    /** @type {HTMLElement} */ (edges.children[index]).style.translate = translate;
  });

  const lens = (/** @type {'zoomIn' | 'zoomOut'} */ name, sign = '', isAtEnd = false) => html`
    <button type="button" data-do="${name}" aria-label="${words[name]}" title="${words[name]}"
      ${isAtEnd && html`aria-disabled="true"`}>${sign}</button>`;
  render(bar, html`
    <p>${sight ? sight.where(words) : zoom.isFar && words.far}</p>
    ${sight?.locator()}${lens('zoomOut', '−', !zoom.isCut)}${lens('zoomIn', '+', zoom.isGreatest)}`);
  if (chart) {
    pictures.set(chart, pictures.get(chart) ?? pictureOf(chart));
    render(bar.querySelector('[data-own]'), pictures.get(chart) ?? html``);
  }
}

/** Sight is the visible part of a chart. */
class Sight {
  /**
   * @param {Chart} chart
   * @param {number[]} view as Zoom has it
   * @param {number} room its width in pixels
   */
  constructor(chart, view, room) {
    const [left, top, right, bottom] = view.map((fraction, side) => fraction * (side % 2 ? chart.height : chart.width));
    this.chart = chart;
    this.corner = [left, top];
    this.size = [right - left, bottom - top];
    this.middle = [(left + right) / 2, (top + bottom) / 2];
    this.pixelsPerStep = room / this.size[0];
    /** reach is how far from the middle a name can be read. */
    this.reach = this.size.map((length) => (length - tagSize / this.pixelsPerStep) / 2);
    this.rows = chart.rows.filter(({places}) => places.some(({index}) => this.#has(chart.positions[index])));
  }

  /** @param {Point} point */
  #has(point) {
    return Math.abs(point[0] - this.middle[0]) <= this.reach[0] && Math.abs(point[1] - this.middle[1]) <= this.reach[1];
  }

  /**
   * tags returns a label for each visible row whose name cannot be read on the map itself. It leaves out a label that
   * would cover another.
   * @param {boolean} isFar
   */
  tags(isFar) {
    /** @type {{name: string, pixel: Point}[]} */
    const tags = [];
    for (const row of this.pixelsPerStep < tagSize / 2 ? [] : this.rows) {
      const pixel = this.#tagPoint(row, isFar)?.map((value, axis) => (value - this.corner[axis]) * this.pixelsPerStep);
      if (row.name && pixel && tags.every((tag) => distance(tag.pixel, pixel) >= tagSize)) {
        tags.push({name: row.name, pixel});
      }
    }
    return tags;
  }

  /**
   * tagPoint returns the position of a row's label: where the row ends or leaves the visible area, at the left or the
   * top if possible. It returns nothing if the row's name is already visible.
   * @param {Row} row
   * @param {boolean} isFar
   */
  #tagPoint(row, isFar) {
    const {chart} = this;
    const ends = chart.endsOf(row);
    if (chart.showsName(row, isFar) && ends.some(({at}) => this.#has(at))) {
      return undefined;
    }

    const line = row.places.map(({index}) => chart.positions[index]);
    const exits = line.flatMap((point, x) => {
      return [line[x - 1], line[x + 1]].filter((next) => next && !this.#has(next)).map((next) => [point, next]);
    });
    const ways = [...ends.map(({place, at}) => [chart.positions[place.index], at]), ...exits];
    const points = ways.filter(([from]) => this.#has(from)).map(([from, to]) => {
      const shares = [0, 1].map((axis) => {
        const length = to[axis] - from[axis];
        return length ? (this.middle[axis] + Math.sign(length) * this.reach[axis] - from[axis]) / length : 1;
      });
      return from.map((value, axis) => value + Math.min(1, ...shares) * (to[axis] - value));
    });
    return points.sort((one, other) => 4 * (one[0] - other[0]) + one[1] - other[1]).at(0);
  }

  /**
   * where names the section in the middle and its rows, and points to the landmark.
   * @param {import('./hallwords.js').hallWords} words
   */
  where(words) {
    const {positions, landmark} = this.chart;
    const aways = this.rows.map(({places}) => {
      return places.reduce((least, {index}) => Math.min(least, distance(positions[index], this.middle)), Infinity);
    });
    const nearest = this.rows[aways.indexOf(Math.min(...aways))];
    const names = this.rows.filter(({section, name}) => name && section === nearest.section).map(({name}) => name);
    const [first, last] = [names[0], names.at(-1)].map(isolated);
    const rows = first && (first === last ? `${words.row} ${first}` : fill(words.rows, {first, last}));

    const [x, y] = landmark?.at.map((value, axis) => value - this.middle[axis]) ?? [];
    return html`
      <b><bdi>${nearest?.section}</bdi></b> <span>${rows}</span>
      ${landmark && html`
        <span aria-hidden="true">
          <svg viewBox="-6 -6 12 12">
            <path transform="rotate(${Math.round(Math.atan2(y, x) * 180 / Math.PI)})" d="M-5 0H5M1-4L5 0L1 4"/>
          </svg> <bdi>${landmark.text ?? words.front}</bdi>
        </span>`}`;
  }

  /** locator renders the thumbnail's box, with a frame around the visible area. */
  locator() {
    const {width, height} = this.chart;
    const [x, y] = this.corner.map((value) => Math.max(value, 0));
    return html`
      <div class="locator" data-key="locator" aria-hidden="true">
        <div data-own></div>
        <svg viewBox="0 0 ${width} ${height}">
          <rect x="${x}" y="${y}" width="${Math.min(this.size[0], width)}" height="${Math.min(this.size[1], height)}"/>
        </svg>
      </div>`;
  }
}

/**
 * pictureOf draws the thumbnail, with a line for each run of adjacent seats.
 * @param {Chart} chart
 */
function pictureOf({width, height, rows, positions, outlines}) {
  const places = rows.flatMap((row) => row.places);
  const every = Math.ceil(places.length / mostPoints);
  const path = places.filter(({index, left, right}) => !left || !right || index % every === 0).map((place, i) => {
    const [x, y] = positions[place.index].map((value) => value.toFixed(1));
    return `${place.left && i > 0 ? 'L' : 'M'}${x} ${y}h0`;
  });
  return html`<svg viewBox="0 0 ${width} ${height}">${outlines}<path d="${path.join('')}"/></svg>`;
}

/**
 * chartOfLines returns the chart of a seating plan that has no drawing, by measuring its rendered rows.
 * @param {HTMLElement} content
 * @param {Row[]} rows
 * @returns {Chart}
 */
export function chartOfLines(content, rows) {
  const all = (selector = '') => /** @type {HTMLElement[]} */ ([...content.querySelectorAll(selector)]);
  const spots = all('.spot');
  const step = spots[0].offsetHeight;
  const middleOf = (/** @type {HTMLElement} */ {offsetLeft, offsetTop, offsetWidth, offsetHeight}) => {
    return [(offsetLeft + offsetWidth / 2) / step, (offsetTop + offsetHeight / 2) / step];
  };

  /** @type {Point[]} */
  const positions = [];
  for (const spot of spots) {
    positions[Number(spot.getAttribute('value'))] = middleOf(spot);
  }
  const names = new Map(all('.rank > b').map((name, y) => [rows[y], middleOf(name)]));
  const [width, height] = [content.offsetWidth / step, content.offsetHeight / step];
  return {
    width, height, rows, positions,
    endsOf: (row) => [{place: row.places[0], at: names.get(row) ?? []}],
    showsName: () => true,
    landmark: {at: [width / 2, 0]},
    outlines: html`<rect x="${width / 4}" width="${width / 2}" height="${height / 25}"/>`,
  };
}
