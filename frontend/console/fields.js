// The form fields of an event, and how their texts become the members of a request.

import {duration, moment} from './captions.js';
import {html} from './markup.js';
import {firstDate, lastDate} from './words.js';

/** @typedef {import('./types.js').Details & {capacity?: number}} Values */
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
};

/**
 * textsOf returns what the fields hold for an event. They show less than it may have, such as the seconds of a time,
 * so only fields whose text has changed are sent.
 * @param {Record<string, any>} event
 * @returns {Texts}
 */
export function textsOf(event) {
  return Object.fromEntries(Object.entries(fields).map(([name, {type}]) => {
    const value = event[name] ?? '';
    return [name, value && type === 'datetime-local' ? localTime(value) : String(value).replace(/\r\n?/g, '\n')];
  }));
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
 * @returns {Record<string, string | number | null>}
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
    default:
      return name === 'description' ? text : text.replaceAll('\t', ' ').trim(); // a pasted cell may bring a tab
  }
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
    return value && fields[name].type === 'datetime-local' ? Date.parse(value) : value || '';
  };
  const names = Object.keys(fields).filter((name) => meaning(name, before[name]) !== meaning(name, after[name]));
  const shown = (/** @type {string} */ name, /** @type {any} */ value) => {
    const text = value && fields[name].type === 'datetime-local' ? moment(value) : value;
    return text ? html`“<bdi>${text}</bdi>”` : 'nothing';
  };

  return names.map((name) => html`
    <span class="difference">
      ${fields[name].label}: from ${shown(name, before[name])} to ${shown(name, after[name])}
    </span>`);
}

/**
 * detailFields are the fields for everything but the seats.
 * @param {Texts} texts
 * @param {object} form
 * @param {boolean} [form.takesFocus]
 * @param {boolean} [form.hasDate] the date can be changed here
 * @param {string} [form.endsFrom] the earliest last day; without it, there is no such field
 */
export function detailFields(texts, {takesFocus, hasDate, endsFrom}) {
  const halves = ['startTime', 'endTime', ...(hasDate ? ['date', 'endDate'] : [])];
  const field = (/** @type {string} */ name, /** @type {unknown} */ attributes = '') => html`
    <div class="${halves.includes(name) && 'half'}" data-key="${name}">
      <label class="lab" for="${name}">${fields[name].label}</label>
      <input id="${name}" name="${name}" type="${fields[name].type}" value="${texts[name]}" ${attributes}>
    </div>`;
  const instant = html`min="1970-01-02T00:00" max="9999-12-30T00:00" aria-describedby="zone"`;
  const seconds = Number(texts.offerSeconds);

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
    </div>`;
}
