// The questions that a spreadsheet leaves open, as a form. The view handles answer and tick.

import {placeOf, plain} from './importwords.js';
import {html} from '../common/markup.js';
import {choices} from '../common/parts.js';
import {count} from '../common/words.js';

/** @typedef {import('./importfile.js').ImportFile} ImportFile */
/** @typedef {import('./importfile.js').Preview} Preview */

/** settledByAnswer are the questions whose rows need no list: one answer settles all of them. */
export const settledByAnswer = [
  'type', 'add-types', 'capacity', 'year', 'date-order', 'two-years', 'earliest', 'zones',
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
  const likelyYear = file.asked.get('year');

  const controls = {
    'set-event': () => form.field('set-event', 'Event of these guests', html`list="importEvents"`, html`
      <datalist id="importEvents">
        ${file.events.map(({eventType, eventID, date, title}) => html`
          <option value="${eventType}/${eventID}">${date} ${title}</option>`)}
      </datalist>
      <p class="soft small">Choose one, or write its type and ID, as in seminar/TORE040331.</p>`),
    'set-date': () => form.field('set-date', 'Day of these events', html`type="date"`),
    'type': () => form.field('type', 'Type of the events that have none', html`list="importTypes"`, html`
      <datalist id="importTypes">
        ${session.types.map(([name, label]) => html`<option value="${name}">${label}</option>`)}
      </datalist>
      <p class="soft small">${session.hasCatalogue ? 'Choose one, or write a new one.' : 'Choose one.'}</p>`),
    'category': () => form.field('category', 'Category of the places that have none', ''),
    'front': () => form.pick('front', 'Where in the drawing do the guests look?',
      {top: 'Top', bottom: 'Bottom', left: 'Left', right: 'Right', middle: 'Middle'}),
    'add-types': () => form.tick('add-types', 'Add the new types', 'A type cannot be removed later.'),
    'capacity': () => form.field('capacity', 'Seats of the events that have none', numberFrom(1, 1_000_000)),
    'year': () => form.field('year', 'Year of the dates that have none', numberFrom(2000, 2099),
      likelyYear && html`<p class="soft small">It may be ${likelyYear}.</p>`),
    'two-years': () => form.tick('two-years', 'The dates run into the next year', 'If not, write years into the file.'),
    'earliest': () => form.field('earliest', 'Hour at which a day begins', numberFrom(0, 12), html`
      <p class="soft small">Earlier times without AM or PM are after noon.
        It may be ${file.asked.get('earliest')}.</p>`),
    'zones': () => form.pick('zones', 'Some times name another time zone. What becomes of them?',
      {keep: 'They stay as written', convert: 'They are converted'}),
    'date-order': () => form.pick('date-order', 'Which comes first in a date?', {dmy: 'The day', mdy: 'The month'}),
    'similar': () => form.pick('similar', 'Some rows are similar to events that are there. What are they?',
      {update: 'The same events', add: 'New events'}, 'If they are the same, their guests keep their seats.'),
    'shorten': () => form.tick('shorten', 'Shorten texts that do not fit', 'Line breaks in titles become spaces.'),
    'skip-invalid': () => form.tick('skip-invalid', 'Leave out the rows with problems', 'The others are imported.'),
  };

  const ownIDs = (session.hasCatalogue && hasEvents) || file.options.ids === 'own';
  const hasLimits = preview.tables.some((table) => table.columns.some(({meaning}) => meaning === 'seatsPerCustomer'));
  const asksLimit = (session.hasCatalogue && hasEvents && !hasLimits) || file.options['set-seatsPerCustomer'];
  return [
    preview.sheets.length > 1 && form.sheets(),
    Object.entries(controls).filter(([name]) => file.asked.has(name)).map(([, control]) => control()),
    [...file.choices].map(([choice, why], i) => {
      return form.tick(`only-${i}`, `Take only the rows with ${choice.replace('=', ': ')}`, plain(`it ${why}`), choice);
    }),
    asksLimit && form.field('set-seatsPerCustomer', 'Seats that one customer may have', numberFrom(1, 100),
      html`<p class="soft small">If this is empty, new events give each customer one.</p>`),
    ownIDs && form.tick('ids', 'Give new events IDs of their own', 'Only such events can move to another day.', 'own'),
  ].flat().filter(Boolean);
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

  sheets() {
    const option = (/** @type {string} */ name) => {
      return html`<option value="${name}" ${name === this.options.sheet && html`selected`}>${name}</option>`;
    };
    return html`
      <div class="question" data-key="sheet">
        <label for="import-sheet">Which sheet is read?</label>
        <select id="import-sheet" name="sheet" data-change="answer">
          <option value="">All that have a header</option>${this.preview.sheets.map(option)}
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
    const example = first.value && settledByAnswer.includes(name) &&
      ` ${placeOf(first)} has “${first.value}”. ${plain(first.cause)}`;
    const verb = rows === 1 ? 'waits' : 'wait';
    return html`<p class="small open"><b>${count(rows, 'row')} ${verb} for this.</b>${example}</p>`;
  }
}
