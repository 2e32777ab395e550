// The form fields of an event, and how their texts become the members of a request.

import {duration, moment} from '../common/captions.js';
import {html} from '../common/markup.js';
import {firstDate, lastDate} from '../common/words.js';

/** @typedef {import('../common/types.js').Details & {capacity?: number}} Values */
/** @typedef {Record<string, string>} Texts What fields hold, by their names. */

/** @type {Record<string, {label: string, type: string, characters?: number}>} */
const fields = {
  capacity: {label: 'Seats', type: 'number'},
  title: {label: 'Title', type: 'text', characters: 200},
  venue: {label: 'Venue', type: 'text', characters: 200},
  date: {label: 'Date', type: 'date'},
  endDate: {label: 'Last day', type: 'date'},
  startTime: {label: 'Starts', type: 'time'},
  endTime: {label: 'Ends', type: 'time'},
  description: {label: 'Description', type: 'text', characters: 2000},
  opens: {label: 'Sales open', type: 'datetime-local'},
  closes: {label: 'Sales close', type: 'datetime-local'},
  offerSeconds: {label: 'Seconds to accept an offer', type: 'number'},
  seatsPerCustomer: {label: 'Seats for one customer', type: 'number'},
  categories: {label: 'Categories', type: 'categories'},
  paid: {label: 'Who books', type: 'paid'},
};

const bookers = {'': 'Anybody', 'true': 'Only shops and managers (paid)'};

/** paidOffer is for how many seconds a paid event offers a seat, unless it says otherwise. */
const paidOffer = 86_400;

const mostCategories = 32;
const mostSeats = 1_000_000;

/**
 * textsOf returns what the fields hold for an event. They show less than it may have, such as the seconds of a time,
 * so only fields whose text has changed are sent.
 * @param {Record<string, any>} event
 * @returns {Texts}
 */
export function textsOf(event) {
  return Object.fromEntries(Object.keys(fields).map((name) => [name, textOf(name, event[name] ?? '')]));
}

/**
 * @param {string} name
 * @param {any} value
 */
function textOf(name, value) {
  switch (fields[name].type) {
    case 'datetime-local':
      return value && localTime(value);
    case 'categories':
      return Object.entries(value || {}).map((category) => category.join('=')).sort().join(', ');
    case 'paid':
      return value ? 'true' : '';
    default:
      return String(value).replace(/\r\n?/g, '\n');
  }
}

/** @param {string} time */
function localTime(time) {
  const date = new Date(time);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/**
 * editsIn returns the fields of a form that differ from an event.
 * @param {HTMLFormElement} form
 * @param {Values} event
 * @returns {Texts}
 */
export function editsIn(form, event) {
  const given = new FormData(form);
  const before = textsOf(event);
  const texts = Object.keys(fields).filter((name) => given.has(name)).map((name) => [name, String(given.get(name))]);
  return Object.fromEntries(texts.filter(([name, text]) => text !== before[name]));
}

/**
 * membersOf returns texts as members of a request. An empty field clears its value.
 * @param {Texts} texts
 * @returns {Record<string, any>}
 */
export function membersOf(texts) {
  return Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, valueOf(name, text)]));
}

/**
 * @param {string} name
 * @param {string} text
 */
function valueOf(name, text) {
  if (text.trim() === '') {
    return null;
  }

  switch (fields[name].type) {
    case 'number':
      return Number(text);
    case 'datetime-local':
      return new Date(text).toISOString();
    case 'categories':
      return Object.fromEntries(categoriesIn(text));
    case 'paid':
      return true;
    default:
      return name === 'description' ? text : text.replaceAll('\t', ' ').trim(); // a pasted cell may bring a tab
  }
}

/**
 * categoriesIn returns the names and seats in a text such as "stalls=300, Student: 50". A part that cannot be read has
 * no name.
 * @param {string} text
 * @returns {[string, number][]}
 */
function categoriesIn(text) {
  return text.split(/[,;]/).filter((part) => part.trim()).map((part) => {
    const [, name = '', seats] = /^\s*([\w.-]{1,64})(?:\s*[=:]\s*|\s+)(\d+)\s*$/.exec(part) ?? [];
    return [name.toLowerCase(), Number(seats)];
  });
}

/**
 * categoriesProblem says what is wrong with the text of the categories, if anything is.
 * @param {string} text
 */
function categoriesProblem(text) {
  const categories = categoriesIn(text);
  const names = new Set(categories.map(([name]) => name));
  if (names.has('')) {
    return 'Write stalls=300, student=50. A name has up to 64 letters a to z, digits, dots, hyphens and underscores.';
  }
  if (names.size < categories.length) {
    return 'A category is there twice.';
  }

  const isTooMuch = names.size > mostCategories || categories.some(([, seats]) => seats > mostSeats);
  return isTooMuch ? `The most is ${mostCategories} categories of ${mostSeats.toLocaleString('en')} seats.` : '';
}

/**
 * validate marks the fields that the cluster would refuse. maxlength is no use: it cuts pasted text without a word,
 * and counts some characters twice.
 * @param {HTMLFormElement} form
 * @param {Texts} edits
 */
export function validate(form, edits) {
  const field = (/** @type {string} */ name) => /** @type {HTMLInputElement | null} */ (form.elements.namedItem(name));
  for (const [name, {characters = Infinity}] of Object.entries(fields)) {
    const length = [...field(name)?.value ?? ''].length;
    field(name)?.setCustomValidity(length > characters ? `This has ${length} characters; ${characters} fit.` : '');
  }
  field('categories')?.setCustomValidity(categoriesProblem(field('categories')?.value ?? ''));

  // The fields hide seconds, so a window that is not edited may only look empty.
  const [opens, closes] = [field('opens'), field('closes')];
  const isEdited = 'opens' in edits || 'closes' in edits;
  if (isEdited && opens?.value && closes?.value && closes.value <= opens.value) {
    closes.setCustomValidity('Sales have to close after they open.');
  }
}

/**
 * namedIn returns the labels of the details that a request or a change names.
 * @param {object} members
 */
export function namedIn(members) {
  const names = Object.keys(fields).filter((name) => name !== 'capacity' && name in members);
  return names.map((name) => fields[name].label);
}

/**
 * differences lists the fields in which two states of an event differ.
 * @param {Record<string, any>} before
 * @param {Record<string, any>} after
 */
export function differences(before, after) {
  const meaning = (/** @type {string} */ name, /** @type {any} */ value) => {
    return value && fields[name].type === 'datetime-local' ? Date.parse(value) : textOf(name, value || '');
  };
  const names = Object.keys(fields).filter((name) => meaning(name, before[name]) !== meaning(name, after[name]));
  const shown = (/** @type {string} */ name, /** @type {any} */ value) => {
    const text = wordsFor(name, value);
    return text ? html`“<bdi>${text}</bdi>”` : 'nothing';
  };

  return names.map((name) => html`
    <span class="difference">
      ${fields[name].label}: from ${shown(name, before[name])} to ${shown(name, after[name])}
    </span>`);
}

/**
 * @param {string} name
 * @param {any} value
 */
function wordsFor(name, value) {
  if (fields[name].type === 'paid') {
    return bookers[value ? 'true' : ''];
  }
  return value && (fields[name].type === 'datetime-local' ? moment(value) : textOf(name, value));
}

/**
 * detailFields are the fields for everything but the seats.
 * @param {Texts} texts
 * @param {object} form
 * @param {boolean} [form.takesFocus]
 * @param {boolean} [form.hasDate] the date can be changed here
 * @param {string} [form.endsFrom] the earliest last day; without it, there is no such field
 * @param {boolean} [form.hasTerms] the cluster knows several seats, categories and paid events
 */
export function detailFields(texts, {takesFocus, hasDate, endsFrom, hasTerms}) {
  const halves = ['startTime', 'endTime', ...(hasDate ? ['date', 'endDate'] : [])];
  const field = (/** @type {string} */ name, /** @type {unknown} */ attributes = '') => html`
    <div class="${halves.includes(name) && 'half'}" data-key="${name}">
      <label class="lab" for="${name}">${fields[name].label}</label>
      <input id="${name}" name="${name}" type="${fields[name].type}" value="${texts[name]}" ${attributes}>
    </div>`;
  const instant = html`min="1970-01-02T00:00" max="9999-12-30T00:00" aria-describedby="zone"`;
  const seconds = Number(texts.offerSeconds) || (texts.paid ? paidOffer : 0);

  // The parser drops the line break at the start of a textarea, so one in the description stays.
  return html`
    <div class="fields" data-key="fields">
      ${field('title', html`dir="auto" autocomplete="off" ${takesFocus && html`autofocus`}`)}
      ${field('venue', html`dir="auto"`)}
      ${hasDate && field('date', html`min="${firstDate}" max="${lastDate}" required`)}
      ${endsFrom && field('endDate', html`min="${endsFrom}" max="${lastDate}"`)}
      ${field('startTime')}
      ${field('endTime')}
      <div>
        <label class="lab" for="description">${fields.description.label}</label>
        <textarea id="description" name="description" rows="3" dir="auto">${'\n'}${texts.description}</textarea>
      </div>
      ${field('opens', instant)}
      ${field('closes', instant)}
      <p class="small soft" id="zone">
        Sales times are in your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}. Empty means no limit.
      </p>
      ${field('offerSeconds', html`min="0" max="604800" aria-describedby="offer"`)}
      <p class="small soft" id="offer">
        A freed seat is ${seconds > 0 ? `held for ${duration(seconds)}` : 'booked at once'} for the first in line.
      </p>
      ${hasTerms && [field('seatsPerCustomer', html`min="1" max="100" placeholder="1"`), termFields(texts)]}
    </div>`;
}

/** @param {Texts} texts */
function termFields({categories, paid = ''}) {
  const options = Object.entries(bookers).map(([value, words]) => html`
    <option value="${value}" ${value === paid && html`selected`}>${words}</option>`);

  return html`
    <div data-key="categories">
      <label class="lab" for="categories">${fields.categories.label}</label>
      <input id="categories" name="categories" value="${categories}" autocapitalize="off" spellcheck="false"
        autocomplete="off" aria-describedby="quotas">
    </div>
    <p class="small soft" id="quotas">Names with their seats, as in stalls=300, student=50.</p>
    <div data-key="paid">
      <label class="lab" for="paid">${fields.paid.label}</label>
      <select id="paid" name="paid">${options}</select>
    </div>`;
}
