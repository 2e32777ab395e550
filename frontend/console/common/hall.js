// The numbered seats (places) of a seating plan, and their names. The front end has already validated the plan.

import {isolated} from './bidi.js';
import {groupBy} from './groups.js';
import {fill, hallWords} from './hallwords.js';
import {t} from './language.js';

/**
 * mostDrawn is the most seats that are all rendered as buttons. A larger hall is split into parts, which are shown one
 * at a time. If it has a drawing, only the visible seats get buttons instead.
 */
export const mostDrawn = 1200;

/** mostStacked is the most rows for which all sections are shown together. More would need too much scrolling. */
const mostStacked = 40;

/** longestRow is the number of seats after which a row wraps to the next line. */
const longestRow = 120;

/** mostSections is the most sections that each get a separate part. Beyond that, the hall is split by size alone. */
const mostSections = 400;

/** @typedef {{section?: string, row?: string, category?: string, places: string}} Line */
/** @typedef {{name?: string, places?: number, rows: Line[], drawing?: import('./drawing.js').Drawing}} Plan */

/**
 * @typedef {object} Place
 * @property {number} index in the plan's order, and so in the state of an event
 * @property {string} name as in Stalls/A/7
 * @property {string} label
 * @property {string} [category]
 * @property {boolean} followsAisle
 * @property {Place} [left] its neighbour, unless an aisle or the wall is there
 * @property {Place} [right]
 */

/** @typedef {{section: string, name: string, places: Place[]}} Row */
/** @typedef {{isCut: boolean, rows: Row[]}} Part Rows that are shown together; isCut if partsOf split them off. */
/** @typedef {{number: number, first: Place, label?: string, color?: string}} Category */

/**
 * @typedef {object} Hall
 * @property {Place[]} places
 * @property {Map<string, Place>} byName
 * @property {Row[]} rows
 * @property {Part[]} parts
 * @property {Map<string, Category>} categories by name. Seats without a category are under the empty name
 * @property {Plan['drawing']} drawing
 */

/** @type {Record<string, import('./hallmap.js').State>} */
const statesByLetter = {'.': 'free', 'x': 'taken', '#': 'blocked'};

/**
 * statesIn returns a function that looks up a seat's state in letters. It is fast enough for every seat of a stadium.
 */
export function statesIn(letters = '') {
  return (/** @type {Place} */ {index}) => statesByLetter[letters[index]] ?? 'taken';
}

/** trim removes the same blanks as the cluster. */
function trim(text = '') {
  return text.replace(/^[ \u00a0\u3000]+|[ \u00a0\u3000]+$/g, '');
}

/** @type {WeakMap<Plan, Hall>} */
const halls = new WeakMap();

/**
 * hallOf returns the seats of a plan, and the parts in which they are drawn. It works them out once.
 * @param {Plan | undefined} plan
 */
export function hallOf(plan) {
  if (plan && !halls.has(plan)) {
    halls.set(plan, layOut(plan));
  }
  return plan && halls.get(plan);
}

/**
 * @param {Plan} plan
 * @returns {Hall}
 */
function layOut(plan) {
  /** @type {Place[]} */
  const places = [];
  /** @type {Map<string, Row & {endsInAisle: boolean}>} */
  const rows = new Map();

  for (const line of plan.rows) {
    const [section, name] = [line.section, line.row].map(trim);
    const key = `${section}/${name}`;
    const row = rows.get(key) ?? {section, name, places: [], endsInAisle: false};
    rows.set(key, row);

    line.places.split('|').forEach((block, number) => {
      row.endsInAisle ||= number > 0;
      for (const label of block.split(',').map(trim).filter(Boolean).flatMap(labelsOf)) {
        const {category} = line;
        /** @type {Place} */
        const place = {index: places.length, name: `${key}/${label}`, label, category, followsAisle: row.endsInAisle};
        place.left = place.followsAisle ? undefined : row.places.at(-1);
        if (place.left) {
          place.left.right = place;
        }
        places.push(place);
        row.places.push(place);
        row.endsInAisle = false;
      }
    });
  }

  const sections = groupBy([...rows.values()].flatMap(wrapped), ({section}) => section);
  const isLarge = places.length > mostDrawn || rows.size > mostStacked;
  const goesBySection = isLarge && sections.length <= mostSections;
  const byName = new Map(places.map((place) => [place.name, place]));
  const parts = (goesBySection ? sections : [sections.flat()]).flatMap(partsOf);

  const {drawing} = plan;
  const categories = new Map();
  for (const first of places) {
    const {category = ''} = first;
    if (!categories.has(category)) {
      categories.set(category, {...drawing?.categories?.[category], number: categories.size, first});
    }
  }
  return {places, byName, rows: [...rows.values()], parts, categories, drawing};
}

/**
 * labelsOf returns the labels of a range such as 1-16, 18-1, 01-12, W1-W4 or A-F. Anything else is one label.
 * @param {string} item
 */
export function labelsOf(item) {
  const dash = item.indexOf(item.includes('-') ? '-' : '–');
  if (dash < 0) {
    return [item];
  }

  const ends = [item.slice(0, dash), item.slice(dash + 1)].map(trim);
  if (/^([A-Z],[A-Z]|[a-z],[a-z])$/.test(ends.join())) {
    const [first, last] = ends.map((letter) => letter.charCodeAt(0));
    return numbersFrom(first, last).map((code) => String.fromCharCode(code));
  }

  const [from, to] = ends.map((end) => /^(.*?)(\d+)$/.exec(end));
  if (!from || !to || from[1] !== to[1]) {
    return [item];
  }
  const [first, last] = [BigInt(from[2]), BigInt(to[2])];
  const width = (last < first ? to : from)[2].length;
  return numbersFrom(0, Number(last - first)).map((i) => from[1] + String(first + BigInt(i)).padStart(width, '0'));
}

/**
 * @param {number} first
 * @param {number} last
 */
function numbersFrom(first, last) {
  const distance = last - first;
  return Array.from({length: Math.abs(distance) + 1}, (_, index) => first + index * Math.sign(distance));
}

/**
 * @param {Row} row
 * @returns {Row[]}
 */
function wrapped(row) {
  return Array.from({length: Math.ceil(row.places.length / longestRow)}, (_, index) => {
    return {...row, places: row.places.slice(index * longestRow, (index + 1) * longestRow)};
  });
}

/**
 * partsOf splits rows into parts of at most mostDrawn seats.
 * @param {Row[]} rows
 * @returns {Part[]}
 */
function partsOf(rows) {
  /** @type {Row[][]} */
  const parts = [];
  let room = 0;
  for (const row of rows) {
    if (row.places.length > room) {
      parts.push([]);
      room = mostDrawn;
    }
    parts[parts.length - 1].push(row);
    room -= row.places.length;
  }

  return parts.map((part) => ({isCut: parts.length > 1, rows: part}));
}

/** legible returns the name of a category, unless that is a UUID, which tells a guest nothing. */
export function legible(category = '') {
  return /^[\da-f]{8}(-?[\da-f]{4}){6}$/.test(category) ? '' : category;
}

/**
 * categoryWords names a category for people. It is empty for a UUID that the hall does not know.
 * @param {Hall | undefined} hall
 */
export function categoryWords(hall, category = '', words = hallWords) {
  const known = category && hall?.categories.get(category);
  const numbered = known ? fill(words.category, {number: known.number + 1}) : '';
  return hall?.drawing?.categories?.[category]?.label || legible(category) || numbered;
}

/**
 * split separates a seat's name into row and label: Stalls/A/7 becomes Stalls/A/ and 7.
 * @param {string} name
 */
export function split(name) {
  const at = name.lastIndexOf('/') + 1;
  return [name.slice(0, at), name.slice(at)];
}

/**
 * placeWords describes seats for people: Stalls, row A, seats 5, 6; Balcony, row C, seat 1.
 * @param {(string | undefined)[]} names those that are not set are left out
 */
export function placeWords(names = [], words = hallWords) {
  const parts = names.flatMap((name) => name ? [name.split('/').map(isolated)] : []);
  return groupBy(parts, ([section, row]) => `${section}/${row}`).map((all) => {
    const [[section, row]] = all;
    const labels = `${all.length === 1 ? words.place : words.places} ${all.map(([, , label]) => label).join(', ')}`;
    return [section, row && `${words.row} ${row}`, labels].filter(Boolean).join(', ');
  }).join('; ');
}

/**
 * seatingOf names the seats of a party, and says if it is split.
 * @param {{places?: (string | undefined)[], split?: boolean}} party
 */
export function seatingOf(party) {
  const seats = placeWords(party.places);
  return party.split ? t('seats.notTogether', {seats}) : seats;
}

/**
 * isSplit reports whether some seats are not all neighbours.
 * @param {Hall | undefined} hall
 * @param {(string | undefined)[]} names
 */
export function isSplit(hall, names) {
  const places = names.flatMap((name = '') => hall?.byName.get(name) ?? []);
  return places.filter(({left}) => !left || !places.includes(left)).length > 1;
}
