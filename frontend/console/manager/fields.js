// The form fields of an event, and how their texts become the body of a request.

import {duration, moment} from '../common/captions.js';
import {categoriesIn} from './categories.js';
import {firstLinkIn, hostOf} from '../common/links.js';
import {knownZone, localText, momentOf} from '../common/localtime.js';
import {html} from '../common/markup.js';
import {firstDate, lastDate} from '../common/words.js';

/** @typedef {import('../common/types.js').Details & {capacity?: number}} Values */
/** @typedef {Record<string, string>} Texts The contents of fields, by their names. */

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
  seatsPerCustomer: {label: 'Maximum seats per customer', type: 'number'},
  categories: {label: 'Categories', type: 'categories'},
  paid: {label: 'Who can book', type: 'paid'},
  plan: {label: 'Seating plan', type: 'text'},
  ticketTypes: {label: 'Ticket types', type: 'lines'},
};

const bookers = {'': 'Anyone who is signed in', 'true': 'Only your online shop and managers (paid event)'};

/** paidOffer is for how many seconds a paid event offers a seat, unless it says otherwise. */
const paidOffer = 86_400;

/**
 * textsOf returns what the fields hold for an event. They show less than it may have, such as the seconds of a time,
 * so only fields whose text has changed are sent.
 * @param {Record<string, any>} event
 * @param {string} [zone] in which the fields show the sales times
 * @returns {Texts}
 */
export function textsOf(event, zone) {
  return Object.fromEntries(Object.keys(fields).map((name) => [name, textOf(name, event[name] ?? '', zone)]));
}

/**
 * @param {string} name
 * @param {any} value
 * @param {string} [zone]
 */
function textOf(name, value, zone) {
  switch (fields[name].type) {
    case 'datetime-local':
      return value && localText(Date.parse(value), zone);
    case 'categories':
      return categoriesText(Object.entries(value || {}));
    case 'paid':
      return value ? 'true' : '';
    case 'lines':
      return value && value.join('\n');
    default:
      return String(value).replace(/\r\n?/g, '\n');
  }
}

/**
 * categoriesText returns categories in a form that can be compared and read: stalls 300, student 50.
 * @param {[string, unknown][]} categories
 */
function categoriesText(categories) {
  return categories.map(([name, seats]) => `${name} ${Number(seats)}`).sort().join(', ');
}

/**
 * editsIn returns the fields of a form that differ from an event.
 * @param {HTMLFormElement} form
 * @param {Values} event
 * @param {string} [zone] in which the fields show the sales times
 * @returns {Texts}
 */
export function editsIn(form, event, zone) {
  const given = new FormData(form);
  const before = textsOf(event, zone);
  const texts = Object.keys(fields).filter((name) => given.has(name)).map((name) => [name, String(given.get(name))]);
  const categories = categoriesIn(given);
  if (categories) {
    texts.push(['categories', categoriesText(categories)]);
  }
  return Object.fromEntries(texts.filter(([name, text]) => text !== before[name]));
}

/**
 * membersOf returns texts as the JSON fields of a request. An empty field clears its value.
 * @param {Texts} texts
 * @param {string} [zone] in which the fields show the sales times
 * @returns {Record<string, any>}
 */
export function membersOf(texts, zone) {
  return Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, valueOf(name, text, zone)]));
}

/**
 * @param {string} name
 * @param {string} text
 * @param {string} [zone]
 */
function valueOf(name, text, zone) {
  if (text.trim() === '') {
    return null;
  }

  switch (fields[name].type) {
    case 'number':
      return Number(text);
    case 'datetime-local':
      return new Date(momentOf(Date.parse(`${text}Z`), zone)).toISOString();
    case 'categories':
      return Object.fromEntries([...text.matchAll(/([^ ,]+) (\d+)/g)].map(([, key, seats]) => [key, Number(seats)]));
    case 'paid':
      return true;
    case 'lines': // a row of cells that was pasted has tabs, which no type can contain
      return text.split(/[\n\t]/).map((line) => line.trim()).filter(Boolean);
    default:
      return name === 'description' ? text : text.replaceAll('\t', ' ').trim(); // a pasted cell may bring a tab
  }
}

/**
 * validate marks the fields that the cluster would reject. maxlength is no use: it cuts pasted text without a word,
 * and counts some characters twice.
 * @param {HTMLFormElement} form
 * @param {Texts} edits
 */
export function validate(form, edits) {
  const named = (/** @type {string} */ name) => /** @type {HTMLInputElement | null} */ (form.elements.namedItem(name));
  for (const [name, {characters = Infinity}] of Object.entries(fields)) {
    const length = [...named(name)?.value ?? ''].length;
    named(name)?.setCustomValidity(length > characters ? `This text has ${length} characters, ` +
      `but the limit is ${characters}.` : '');
  }

  // The fields hide seconds, so an unedited sales window of less than a minute can look empty although it is valid.
  const [opens, closes] = [named('opens'), named('closes')];
  const isEdited = 'opens' in edits || 'closes' in edits;
  if (isEdited && opens?.value && closes?.value && closes.value <= opens.value) {
    closes.setCustomValidity('The closing time must be after the opening time.');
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
 * @param {string | undefined} zone of its city
 */
export function differences(before, after, zone) {
  const meaning = (/** @type {string} */ name, /** @type {any} */ value) => {
    return value && fields[name].type === 'datetime-local' ? Date.parse(value) : textOf(name, value || '');
  };
  const names = Object.keys(fields).filter((name) => meaning(name, before[name]) !== meaning(name, after[name]));
  const shown = (/** @type {string} */ name, /** @type {any} */ value) => {
    const text = wordsFor(name, value, zone);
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
 * @param {string | undefined} zone
 */
function wordsFor(name, value, zone) {
  if (fields[name].type === 'paid') {
    return bookers[value ? 'true' : ''];
  }
  return value && (fields[name].type === 'datetime-local' ? moment(value, zone) : textOf(name, value));
}

/**
 * @param {Texts} texts
 * @param {string} name
 * @param {unknown} [attributes]
 */
function field(texts, name, attributes = '', isHalf = false) {
  return html`
    <div class="${isHalf && 'half'}" data-key="${name}">
      <label class="lab" for="${name}">${fields[name].label}</label>
      <input id="${name}" name="${name}" type="${fields[name].type}" value="${texts[name]}" ${attributes}>
    </div>`;
}

/**
 * @typedef {object} Dates
 * @property {boolean} [hasDate] the date can be changed here
 * @property {string} endsFrom the earliest last day
 * @property {string} [zone] of the city
 */

/**
 * @param {Texts} texts
 * @param {Dates} dates
 */
export function timeFields(texts, {hasDate, endsFrom}) {
  const lastDay = field(texts, 'endDate', html`min="${endsFrom}" max="${lastDate}"`, hasDate);
  return html`
    ${hasDate && field(texts, 'date', html`min="${firstDate}" max="${lastDate}" required`, true)}
    ${hasDate && lastDay}
    ${field(texts, 'startTime', '', true)}
    ${field(texts, 'endTime', '', true)}
    ${!hasDate && lastDay}`;
}

/**
 * @param {Texts} texts
 * @param {string[]} names opens, closes or both
 * @param {string | undefined} zone
 */
function salesFields(texts, names, zone) {
  const whose = knownZone(zone) ?
    `the city’s time zone, ${zone}` :
    `your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}`;
  const instant = html`min="1970-01-02T00:00" max="9999-12-30T00:00" aria-describedby="zone"`;
  return html`
    ${names.map((name) => field(texts, name, instant))}
    <p class="small soft" id="zone">Sales times are in ${whose}. Leave a field empty for no restriction.</p>`;
}

/**
 * detailFields are the fields for everything but the seats and their terms.
 * @param {Texts} texts
 * @param {Dates} dates
 * @param {import('./folds.js').Folds} folds
 */
export function detailFields(texts, dates, folds) {
  const sales = salesFold(texts, folds, dates.zone);
  return [leadingFields(texts, timeFields(texts, dates)), descriptionFields(texts), sales];
}

/**
 * leadingFields say what and when an event is.
 * @param {Texts} texts
 * @param {unknown} when the fields for its date and time
 */
export function leadingFields(texts, when, takesFocus = false) {
  return html`
    <div class="fields" data-key="leading">
      ${field(texts, 'title', html`dir="auto" autocomplete="off" ${takesFocus && html`autofocus`}`)}
      ${when}
    </div>`;
}

/**
 * descriptionFields are the venue and the description.
 * @param {Texts} texts
 */
export function descriptionFields(texts) {
  // The HTML parser drops a line break at the start of a textarea. The extra one protects any in the description.
  return html`
    <div class="fields" data-key="fields">
      ${field(texts, 'venue', html`dir="auto"`)}
      <div>
        <label class="lab" for="description">${fields.description.label}</label>
        <textarea id="description" name="description" rows="3" dir="auto"
          aria-describedby="formatting ${texts.paid && 'linking'}">${'\n'}${texts.description}</textarea>
      </div>
      <p class="small soft" id="formatting">
        A blank line starts a new paragraph. Lines that begin with “-&nbsp;” or “1.&nbsp;” become a list.
      </p>
      ${texts.paid && linkRule(texts)}
    </div>`;
}

/**
 * salesFold has the sales times, and the time to accept an offer.
 * @param {Texts} texts
 * @param {import('./folds.js').Folds} folds
 * @param {string | undefined} zone of the city
 */
export function salesFold(texts, folds, zone) {
  const seconds = Number(texts.offerSeconds) || (texts.paid ? paidOffer : 0);
  const isUsed = Boolean(texts.opens || texts.closes || Number(texts.offerSeconds));
  return folds.render({key: 'sales', title: 'Sales times and waiting list', isUsed}, html`
    <div class="fields">
      ${salesFields(texts, ['opens', 'closes'], zone)}
      ${field(texts, 'offerSeconds', html`min="0" max="604800" aria-describedby="offer"`)}
      <p class="small soft" id="offer">
        When a seat becomes available, it is ${seconds > 0 ? `held for ${duration(seconds)}` : 'booked immediately'}
        for the first customer on the waiting list.
      </p>
    </div>`);
}

/**
 * usesTicketing reports whether an event has more than free, unnumbered seats of one kind, one for each customer.
 * @param {Texts} texts
 */
export function usesTicketing({plan, categories, paid, ticketTypes, seatsPerCustomer}) {
  return Boolean(plan || categories || paid || ticketTypes) || Number(seatsPerCustomer) > 1;
}

/**
 * linkRule explains what howToBuy does with the description.
 * @param {Texts} texts
 */
export function linkRule({description = '', paid}) {
  const link = paid && firstLinkIn(description);
  return html`
    <p class="small soft" id="linking" data-key="linking">
      In a paid event, the description’s first https:// link becomes a button, so put your shop before any other link.
      ${link && html`<b>The button will lead to ${hostOf(link)}.</b>`}
    </p>`;
}

/**
 * appointmentFields say when and where an event is.
 * @param {Texts} texts
 * @param {Dates & {hasCloses: boolean}} form
 */
export function appointmentFields(texts, form) {
  return html`
    <div class="fields" data-key="appointment">
      ${timeFields(texts, form)}
      ${field(texts, 'venue', html`dir="auto"`)}
      ${form.hasCloses && salesFields(texts, ['closes'], form.zone)}
    </div>`;
}

/** @param {Texts} texts */
export function ticketTypeFields(texts) {
  const listLike = texts.ticketTypes?.split('\n').find((line) => /[,;]/.test(line));
  return html`
    <div class="fields" data-key="ticket types">
      <div>
        <label class="lab" for="ticketTypes">${fields.ticketTypes.label} (one per line)</label>
        <textarea id="ticketTypes" name="ticketTypes" rows="3" dir="auto" aria-describedby="typing"
          >${'\n'}${texts.ticketTypes}</textarea>
      </div>
      <p class="small soft" id="typing">
        For example, Adult, Child and Student. If there are several, the first is the default. Tickets that are
        already sold keep their type.
      </p>
      <p class="small" role="status">${listLike && html`
        “<bdi>${listLike.trim()}</bdi>” will be saved as a single type. To add several types, put each on its own
        line.`}</p>
    </div>`;
}

/**
 * termFields say how the seats are sold.
 * @param {Texts} texts
 * @param {unknown} categories their rows
 */
export function termFields(texts, categories) {
  const options = Object.entries(bookers).map(([value, words]) => html`
    <option value="${value}" ${value === (texts.paid ?? '') && html`selected`}>${words}</option>`);

  return html`
    <div class="fields" data-key="terms">
      ${categories}
      ${field(texts, 'seatsPerCustomer', html`min="1" max="100" placeholder="1"`)}
      <div data-key="paid">
        <label class="lab" for="paid">${fields.paid.label}</label>
        <select id="paid" name="paid">${options}</select>
      </div>
    </div>`;
}
