// The questions that a spreadsheet leaves open, as a form. The view handles answer and tick.

import {nameOf} from './eventnames.js';
import {peopleQuestions} from './importpeople.js';
import {placeOf, plain} from './importwords.js';
import {html} from '../common/markup.js';
import {choices} from '../common/parts.js';
import {count, keyOf} from '../common/words.js';

/** @typedef {import('./importfile.js').ImportFile} ImportFile */
/** @typedef {import('./importfile.js').Preview} Preview */

/** settledByAnswer are the questions whose rows need no list: one answer settles all of them. */
export const settledByAnswer = [
  'type', 'add-types', 'capacity', 'year', 'date-order', 'two-years', 'earliest', 'zones', 'contact-changes',
];

/**
 * questions returns a control for each question that has come up.
 * @param {ImportFile} file
 * @param {Preview} preview
 * @param {import('../common/session.js').Session} session
 */
export function questions(file, preview, session) {
  const form = new Form(file, preview);
  const hasEvents = !file.isPlan && preview.tables.some((table) => !table.bookings);
  const hasGuests = !file.isPlan && preview.tables.some((table) => table.bookings);
  const likelyYear = file.asked.get('year');

  const controls = {
    'set-event': () => form.event(file.events, session),
    'set-date': () => form.field('set-date', 'Date of these events', html`type="date"`),
    'type': () => form.field('type', 'Default event type', html`list="importTypes"`, html`
      <datalist id="importTypes">
        ${session.types.map(([name, label]) => html`<option value="${name}">${label}</option>`)}
      </datalist>
      <p class="soft small">Choose one, or enter a new one.</p>`),
    'category': () => form.field('category', 'Default seat category', ''),
    'front': () => form.pick('front', 'Where is the stage in the drawing?',
      {top: 'Top', bottom: 'Bottom', left: 'Left', right: 'Right', middle: 'Middle'}),
    'add-types': () => form.tick('add-types', 'Add the new types', 'Event types cannot be removed later. If the ' +
      'column holds captions, such as “Sold out”, read it as the title or ignore it instead.'),
    'capacity': () => form.field('capacity', 'Default number of seats', numberFrom(1, 1_000_000)),
    'year': () => form.field('year', 'Year for dates without a year', numberFrom(2000, 2099),
      likelyYear && html`<p class="soft small">Suggested: ${likelyYear}.</p>`),
    'two-years': () => form.tick('two-years', 'The dates run into the next year',
      'If they do not, add the years to the file.'),
    'earliest': () => form.field('earliest', 'Earliest hour at which events start', numberFrom(0, 12), html`
      <p class="soft small">Times before this hour are treated as PM, unless they say AM or PM.
        Suggested: ${file.asked.get('earliest')}.</p>`),
    'zones': () => form.pick('zones', 'Some of the times are in another time zone. What should happen to them?',
      {keep: 'Keep them as written', convert: 'Convert them'}),
    'date-order': () => form.pick('date-order', 'Which comes first in a date?', {dmy: 'The day', mdy: 'The month'}),
    'similar': () => similarQuestion(form, hasEvents, hasGuests),
    'contact-changes': () => file.options.contacts && form.pick('contact-changes',
      'Some rows would change a customer’s name or address. Should they?',
      {apply: 'Change the contacts', keep: 'Keep the contacts'},
      'Check the changes below first. Two files can use the same customer number for different people. ' +
      'If you keep the contacts, these rows are still booked, and any emailed tickets go to the stored address.'),
    'accounts': () => form.tick('accounts', 'Use the guests’ existing accounts',
      'Some rows have the name and address of a guest who can already sign in. If you clear this, those guests get a ' +
      'second customer ID, and may get a second seat.', 'use'),
    'shorten': () => form.tick('shorten', 'Shorten text that is too long', 'Line breaks in titles become spaces.'),
    'skip-invalid': () => form.tick('skip-invalid', 'Skip the rows with problems', 'The other rows will be imported.'),
  };

  const ownIDs = hasEvents || file.options.ids === 'own';
  const hasLimits = preview.tables.some((table) => table.columns.some(({meaning}) => meaning === 'seatsPerCustomer'));
  const asksLimit = (hasEvents && !hasLimits) || file.options['set-seatsPerCustomer'];
  return [
    preview.sheets.length > 1 && form.sheets(),
    hasGuests && form.tick('contacts', 'Store names and email addresses',
      'Without them, you can’t find these guests by name or send them email.'),
    peopleQuestions(file, preview),
    Object.entries(controls).filter(([name]) => file.asked.has(name)).map(([, control]) => control()),
    [...file.choices].map(([choice, why], i) => {
      return form.tick(`only-${i}`,
        `Import only the rows with ${choice.replace('=', ': ')}`, plain(`it ${why}`), choice);
    }),
    asksLimit && form.field('set-seatsPerCustomer', 'Maximum seats per customer', numberFrom(1, 100),
      html`<p class="soft small">If you leave this empty, new events allow one seat per customer.</p>`),
    ownIDs && form.tick('ids', 'Give new events custom IDs',
      'Only events with a custom ID can be moved to another day.', 'own'),
  ].flat().filter(Boolean);
}

/**
 * @param {Form} form
 * @param {boolean} hasEvents
 * @param {boolean} hasGuests
 */
function similarQuestion(form, hasEvents, hasGuests) {
  const things = [hasEvents && 'events', hasGuests && 'guests'].filter(Boolean).join(' or ');
  return form.pick('similar', `Some rows look like existing ${things}. Are they the same ${things} or new ones?`,
    {update: `The same ${things}`, add: `New ${things}`}, 'If they are the same, the guests keep their seats.');
}

/**
 * @param {number} least
 * @param {number} most
 */
function numberFrom(least, most) {
  return html`type="number" inputmode="numeric" min="${least}" max="${most}"`;
}

class Form {
  /**
   * @param {ImportFile} file
   * @param {Preview} preview
   */
  constructor(file, preview) {
    this.options = file.options;
    this.preview = preview;
  }

  /**
   * @param {string} name
   * @param {string} question
   * @param {unknown} attributes
   * @param {unknown} [hint]
   */
  field(name, question, attributes, hint) {
    return html`
      <div class="question" data-key="${name}">
        <label for="import-${name}">${question}</label>
        <input id="import-${name}" name="${name}" data-change="answer" value="${this.options[name]}" autocomplete="off"
          ${attributes}>
        ${hint}${this.#waiting(name)}
      </div>`;
  }

  /**
   * @param {string} name
   * @param {string} question
   * @param {Record<string, string>} answers
   * @param {string} [hint]
   */
  pick(name, question, answers, hint) {
    return html`
      <fieldset class="question" data-key="${name}">
        <legend>${question}</legend>
        <div class="pick">${choices(name, answers, this.options[name], 'answer')}</div>
        ${hint && html`<p class="soft small">${hint}</p>`}${this.#waiting(name)}
      </fieldset>`;
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {string} hint
   */
  tick(name, label, hint, value = 'true') {
    return html`
      <div class="question" data-key="${name}">
        <label class="tick">
          <input type="checkbox" name="${name}" value="${value}" data-change="tick"
            ${this.options[name] && html`checked`}>
          ${label}
        </label>
        <p class="soft small">${hint}</p>${this.#waiting(name)}
      </div>`;
  }

  /**
   * @param {ImportFile['events']} events the upcoming ones
   * @param {import('../common/session.js').Session} session
   */
  event(events, session) {
    const chosen = this.options['set-event'];
    const isListed = events.some((event) => keyOf(event) === chosen);
    const options = events.map((event) => html`
      <option value="${keyOf(event)}" ${keyOf(event) === chosen && html`selected`}>${nameOf(session, event)}</option>`);
    return html`
      <div class="question" data-key="set-event">
        <label for="import-event">Which event are these guests for?</label>
        <select id="import-event" name="set-event" data-change="answer">
          <option value="">Select an event</option>${options}
        </select>
        ${!isListed && html`
          <label class="soft small" for="import-set-event">Or enter its type and ID, such as seminar/TORE040331</label>
          <input id="import-set-event" name="set-event" data-change="answer" value="${chosen}" autocomplete="off">`}
        ${this.#waiting('set-event')}
      </div>`;
  }

  sheets() {
    const option = (/** @type {string} */ name) => {
      return html`<option value="${name}" ${name === this.options.sheet && html`selected`}>${name}</option>`;
    };
    return html`
      <div class="question" data-key="sheet">
        <label for="import-sheet">Sheet to import</label>
        <select id="import-sheet" name="sheet" data-change="answer">
          <option value="">All sheets with a header row</option>${this.preview.sheets.map(option)}
        </select>
      </div>`;
  }

  /**
   * waiting says how many rows need an answer, and shows the first.
   * @param {string} name
   */
  #waiting(name) {
    const groups = this.preview.problems.filter(({option}) => option === name);
    if (groups.length === 0) {
      return undefined;
    }

    const rows = Math.max(...groups.map((group) => group.count));
    const [first] = groups[0].examples;
    const isListedByName = name === 'contact-changes'; // its value is only an ID
    const example = first.value && settledByAnswer.includes(name) && !isListedByName &&
      ` ${placeOf(first)} has “${first.value}”. ${plain(first.cause)}`;
    const verb = rows === 1 ? 'needs' : 'need';
    return html`<p class="small open"><b>${count(rows, 'row')} ${verb} an answer.</b>${example}</p>`;
  }
}
