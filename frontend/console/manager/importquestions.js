// The questions that a spreadsheet leaves open, as a form. The view handles decide, answer and tick.

import {nameOf} from './eventnames.js';
import {settingOf} from './importfile.js';
import {labelOf, placeOf, plain} from './importwords.js';
import {html} from '../common/markup.js';
import {count, keyOf} from '../common/words.js';

/** @typedef {import('./importfile.js').ImportFile} ImportFile */
/** @typedef {import('./importfile.js').Preview} Preview */
/** @typedef {import('./importfile.js').Question} Question */
/** @typedef {import('./importfile.js').Choice} Choice */
/** @typedef {import('../common/session.js').Session} Session */

/**
 * labels word questions by their IDs, and answers by their options. The front end's texts stand in for any others.
 * @type {Record<string, string>}
 */
const labels = {
  'set=event': 'Which event are these guests for?',
  'set=date': 'Date of these events',
  'set=seatsPerCustomer': 'Maximum seats per customer',
  'type': 'Default event type',
  'category': 'Default seat category',
  'capacity': 'Default number of seats',
  'year': 'Year for dates without a year',
  'earliest': 'Earliest hour at which events start',
  'add-types=true': 'Add the new types',
  'two-years=true': 'The dates run into the next year',
  'shorten=true': 'Shorten text that is too long',
  'past=move': 'Move these events into the past',
  'encoding': 'Which of these is spelled correctly?',
  'date-order': 'Which comes first in a date?',
  'date-order=dmy': 'The day',
  'date-order=mdy': 'The month',
  'zones': 'What should happen to times in another time zone?',
  'zones=keep': 'Keep them as written',
  'zones=convert': 'Convert them',
  'similar': 'Some rows look like existing events or guests. Are they the same?',
  'similar=update': 'They are the same',
  'similar=add': 'They are new',
  'contact-changes': 'Some rows would change a customer’s name or address. Should they?',
  'contact-changes=apply': 'Change the contacts',
  'contact-changes=keep': 'Keep the contacts',
  'cancelled': 'Some rows are now marked as cancelled. What should happen in DEMS?',
  'cancelled=cancel': 'Cancel them',
  'cancelled=keep': 'Keep them',
  'closes': 'Some events start at another time. When should their sales close?',
  'closes=move': 'Move the closing time too',
  'closes=keep': 'Keep the closing time',
  'doubtful': 'Some events may be cancelled, private or unpublished. Should they go on sale?',
  'doubtful=skip': 'Skip these events',
  'doubtful=import': 'Import these events',
  'front': 'Where is the stage in the drawing?',
  'front=top': 'Top',
  'front=bottom': 'Bottom',
  'front=left': 'Left',
  'front=right': 'Right',
  'front=middle': 'Middle',
};

/** @type {Record<string, unknown>} the attributes of the fields that take more than plain text */
const inputs = {
  'set=date': html`type="date"`,
  'set=seatsPerCustomer': numberFrom(1, 100),
  'type': html`list="importTypes"`,
  'capacity': numberFrom(1, 1_000_000),
  'year': numberFrom(2000, 2099),
  'earliest': numberFrom(0, 12),
};

/**
 * @param {number} least
 * @param {number} most
 */
function numberFrom(least, most) {
  return html`type="number" inputmode="numeric" min="${least}" max="${most}"`;
}

/**
 * questions returns a control for each question that has come up, and for the options that the file allows.
 * @param {ImportFile} file
 * @param {Preview} preview
 * @param {Session} session
 */
export function questions(file, preview, session) {
  const form = new Form(file, preview, session);
  const hasEvents = !file.isPlan && preview.tables.some((table) => !table.bookings);
  const hasGuests = !file.isPlan && preview.tables.some((table) => table.bookings);
  const hasLimits = preview.tables.some((table) => table.columns.some(({meaning}) => meaning === 'seatsPerCustomer'));
  const hasProblems = preview.problems.some(({option}) => !option || option === 'column');
  const limit = 'set=seatsPerCustomer';
  const offers = (/** @type {string} */ subject, /** @type {unknown} */ isUseful) => {
    return !file.questions.has(subject) && Boolean(isUseful || file.get(subject));
  };

  return [
    preview.sheets.length > 1 && form.sheets(),
    hasGuests && form.tick('contacts', 'Store names and email addresses',
      'Without them, you can’t find these guests by name or send them email.'),
    [...file.questions.values()].map((question) => form.question(question)),
    offers('rebook', preview.counts?.left) && form.tick('rebook', 'Book guests again who have cancelled',
      'Otherwise their rows are skipped.'),
    offers('accounts', preview.accounts?.used) && form.tick('accounts', 'Use the guests’ existing accounts',
      'Some rows have the name and address of a guest who can already sign in. If you clear this, those guests get a ' +
      'second customer ID, and may get a second seat.', 'ignore'),
    offers('skip-invalid', hasProblems) && form.tick('skip-invalid', 'Skip the rows with problems',
      'The other rows will be imported.'),
    offers(limit, hasEvents && !hasLimits) && html`
      <div class="question" data-key="${limit}">
        ${form.field(limit)}<p class="soft small">If you leave this empty, new events allow one seat per customer.</p>
      </div>`,
    offers('ids', hasEvents) && form.tick('ids', 'Give new events custom IDs',
      'Only events with a custom ID can be moved to another day.', 'auto'),
  ].flat().filter(Boolean);
}

class Form {
  /**
   * @param {ImportFile} file
   * @param {Preview} preview
   * @param {Session} session
   */
  constructor(file, preview, session) {
    this.file = file;
    this.preview = preview;
    this.session = session;
  }

  /** @param {Question} question */
  question(question) {
    const {id, answers, count: rows, examples: [first]} = question;
    const isOpen = this.preview.questions.some((asked) => asked.id === id);
    const legend = answers.length > 1 && (labels[id] ?? plain(first.cause));
    const cell = first.column && first.value && `${placeOf(first)} has “${first.value}”. `;
    const hasCause = !legend || id in labels;
    const waiting = rows > 0 ? `${count(rows, 'row')} ${rows === 1 ? 'needs' : 'need'} an answer.` :
      'This needs an answer.';
    const otherwise = answers.length === 1 && !answers[0].advised && !answers[0].free &&
      ' Otherwise, correct the file.';

    return html`
      <fieldset class="question" data-key="${id}">
        ${legend && html`<legend>${legend}</legend>`}
        ${answers.map((answer, at) => answer.free ? this.#freeAnswer(answer) : this.#fixedAnswer(question, at))}
        ${isOpen && html`
          <p class="small open" data-key="open">
            <b>${waiting}</b> ${cell}${hasCause && plain(first.cause)}${otherwise}
          </p>`}
      </fieldset>`;
  }

  /**
   * @param {Question} question
   * @param {number} at the index of the answer
   */
  #fixedAnswer({id, answers}, at) {
    const answer = answers[at];
    const isOnly = answers.length === 1;
    const label = this.#labelOf(answer);
    const hint = [answer.advised && !isOnly && 'Suggested.', label && plain(answer.why)].filter(Boolean).join(' ');
    return html`
      <label class="tick" data-key="${at}">
        <input type="${isOnly ? 'checkbox' : 'radio'}" name="${id}" value="${answer.options[0].value ?? 'true'}"
          data-change="decide" data-answer="${at}" ${this.file.hasChosen(answer) && html`checked`}>
        <span>${label || plain(answer.why)}</span>
      </label>
      ${hint && html`<p class="soft small why" data-key="why ${at}">${hint}</p>`}`;
  }

  /**
   * labelOf words an answer, or returns '' if only the front end's text does.
   * @param {Choice} answer
   */
  #labelOf({options}) {
    const parts = options.map(settingOf).map(([subject, value]) => {
      const [, name, key] = subject.match(/^(column|only)=(.*)/s) ?? [];
      const column = this.preview.tables.flatMap((table) => table.columns).find((one) => one.key === key);
      const heading = column?.heading || key;
      if (name === 'column') {
        return value === 'ignore' ? `Ignore “${heading}”` : `Read “${heading}” as “${labelOf(value)}”`;
      }
      return name ? `Import only the rows with ${heading}: ${value}` : labels[`${subject}=${value}`];
    });
    return parts.every(Boolean) ? parts.join('. ') : '';
  }

  /** @param {Choice} answer */
  #freeAnswer({options: [option], why}) {
    const [subject, example] = settingOf(option);
    if (subject === 'set=event') {
      return this.#event();
    }

    const types = subject === 'type' && this.session.types;
    return html`
      ${this.field(subject, labels[subject] ?? plain(why))}
      ${types && html`
        <datalist id="importTypes">
          ${types.map(([name, label]) => html`<option value="${name}">${label}</option>`)}
        </datalist>`}
      ${option.name !== 'set' && html`<p class="soft small">Suggested: ${example}. ${plain(why)}</p>`}`;
  }

  /** @param {string} subject */
  field(subject, label = labels[subject]) {
    const id = `import-${subject.replace('=', '-')}`;
    return html`
      <label for="${id}">${label}</label>
      <input id="${id}" name="${subject}" data-change="answer" value="${this.file.get(subject)}" autocomplete="off"
        ${inputs[subject]}>`;
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {string} hint
   * @param {string} [off] the value of a cleared box, if the option is on by default
   */
  tick(name, label, hint, off = '') {
    return html`
      <div class="question" data-key="${name}">
        <label class="tick">
          <input type="checkbox" name="${name}" value="${off ? '' : 'true'}" data-change="tick" data-off="${off}"
            ${this.file.get(name) !== off && html`checked`}>
          ${label}
        </label>
        <p class="soft small">${hint}</p>
      </div>`;
  }

  #event() {
    const {events} = this.file;
    const chosen = this.file.get('set=event');
    const options = events.map((event) => html`
      <option value="${keyOf(event)}" ${keyOf(event) === chosen && html`selected`}
        >${nameOf(this.session, event)}</option>`);
    return html`
      <label for="import-event">${labels['set=event']}</label>
      <select id="import-event" name="set=event" data-change="answer">
        <option value="">Select an event</option>${options}
      </select>
      ${!events.some((event) => keyOf(event) === chosen) &&
        this.field('set=event', 'Or enter its type and ID, such as seminar/TORE040331')}`;
  }

  sheets() {
    const option = (/** @type {string} */ name) => {
      return html`<option value="${name}" ${name === this.file.get('sheet') && html`selected`}>${name}</option>`;
    };
    return html`
      <div class="question" data-key="sheet">
        <label for="import-sheet">Sheet to import</label>
        <select id="import-sheet" name="sheet" data-change="answer">
          <option value="">All sheets with a header row</option>${this.preview.sheets.map(option)}
        </select>
      </div>`;
  }
}
