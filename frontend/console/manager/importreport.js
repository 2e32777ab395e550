// The report of an import or of its preview: in a sentence, and row by row.

import {isolated} from '../common/bidi.js';
import {dayInFull, whenInFull} from '../common/dates.js';
import {confirms} from './importfile.js';
import {isAboutColumns, labelOf, placeOf, plain} from './importwords.js';
import {html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {count, list} from '../common/words.js';

/** @typedef {import('./importfile.js').Preview} Preview */
/** @typedef {import('./importfile.js').Summary} Summary */
/** @typedef {import('./importfile.js').Row} Row */
/** @typedef {import('./importfile.js').Change} Change */
/** @typedef {import('../common/halls.js').Halls} Halls */

/**
 * changedRows returns how many rows change something.
 * @param {Summary} summary
 */
export function changedRows({counts}) {
  return counts.created + counts.updated + counts.booked + counts.other + (counts.removed ?? 0);
}

/**
 * deeds names the changes: 3 new events and 1 changed event.
 * @param {Summary} summary
 */
export function deeds({counts, contacts}) {
  const numbers = {
    'new event': counts.created,
    'changed event': counts.updated,
    'new booking': counts.booked,
    'cancellation': counts.removed,
    'other change': counts.other,
    'new contact': contacts?.created,
    'changed contact': contacts?.updated,
  };
  return list(Object.entries(numbers).filter(([, number]) => number).map(([noun, number]) => count(number, noun)));
}

/**
 * rest says in sentences which types are added, and what becomes of the rows that change nothing.
 * @param {Summary} summary
 */
export function rest({counts, addedTypes}) {
  const fates = {
    unchanged: 'already in DEMS',
    left: 'skipped because the guest has cancelled',
    cancelled: 'marked as cancelled and skipped',
    unchosen: 'not selected',
    invalid: 'skipped because of problems',
    refused: 'rejected',
  };
  const sentences = Object.entries(fates).filter(([name]) => counts[name]).map(([name, fate]) => {
    return `${count(counts[name], 'row')} ${counts[name] === 1 ? 'is' : 'are'} ${fate}.`;
  });

  const types = addedTypes.map(({eventType, label}) => label || eventType).sort()
    .map((label) => label.includes(',') ? `“${label}”` : label);
  const added = types.length > 0 ? [`New ${types.length === 1 ? 'type' : 'types'}: ${list(types)}.`] : [];
  return [...added, ...sentences].join(' ');
}

/**
 * obstacle says why a file cannot be imported yet.
 * @param {Preview} preview
 */
export function obstacle(preview) {
  const {headerProblems, questions, counts, rows, trial} = preview;
  const tried = trial?.first ?
    ` With the suggested answers, ${count(trial.arriving, 'row')} would be imported: ${trial.first}.` : '';
  const next = questions.length > 0 && `Answer the questions first.${tried}`;
  if (headerProblems.length > 0) {
    const causes = unasked(preview).map(({cause}) => plain(cause));
    return {title: 'The file cannot be imported yet.', text: [...causes, next].filter(Boolean).join(' ')};
  }
  return {
    title: `${counts.invalid.toLocaleString('en')} of ${count(rows, 'row')} cannot be imported yet.`,
    text: next || 'Skip them, or correct the file and upload it again.',
  };
}

/**
 * unasked returns the problems of the header that no question shows.
 * @param {Preview} preview
 */
export function unasked({headerProblems, questions}) {
  const asked = questions.flatMap(({examples}) => examples).map(({cause}) => cause);
  return headerProblems.filter(({cause}) => !asked.includes(cause));
}

/**
 * problems lists the rows that cannot be read, by cause. It omits those that one answer about the whole file settles.
 * @param {Preview} preview
 */
export function problems(preview) {
  const groups = preview.problems.filter(({option}) => !option || confirms(option) || /^(column|only)$/.test(option))
    .filter(({option}) => option !== 'contact-changes'); // contactChanges lists those by name
  return groups.map(({count: rows, examples}) => {
    const [first] = examples;
    const lines = examples.map(({value, cause, ...place}) => {
      return {place, text: [value && html`<q>${value}</q> `, cause !== first.cause && plain(cause)]};
    });

    const title = [count(rows, 'row'), first.column && `column ${first.column}`].filter(Boolean).join(', ');
    return causeNote(title, plain(first.cause), lines, rows);
  });
}

/**
 * refusals lists the rows that the rules reject, by cause.
 * @param {Summary} summary
 */
export function refusals(summary) {
  return summary.refusals.map(({count: rows, examples}) => {
    const [first] = examples;
    const lines = examples.map((row) => {
      const subject = [row.customerID && guestIn(summary, row.customerID), nameOf(row)].filter(Boolean).join(', ');
      return {place: row, text: row.detail === first.detail ? subject : `${subject}. ${plain(row.detail)}`};
    });
    return causeNote(`${count(rows, 'row')} rejected`, plain(first.detail), lines, rows);
  });
}

/**
 * @param {string} title
 * @param {string} why
 * @param {{place: import('./importfile.js').Place, text: unknown}[]} lines the first rows
 * @param {number} rows
 */
function causeNote(title, why, lines, rows) {
  return html`
    <div class="note no cause">
      <p><b>${title}</b>${why}</p>
      <ul class="small">
        ${lines.map(({place, text}) => html`
          <li><span class="origin">${placeOf(place)}</span> <span>${text}</span></li>`)}
      </ul>
      ${rows > lines.length && html`<p class="small">And ${count(rows - lines.length, 'more row')}.</p>`}
    </div>`;
}

/**
 * notes lists what the importer has assumed or left out.
 * @param {{notes: string[]}} preview
 */
export function notes(preview) {
  const shown = preview.notes.filter((text) => !isAboutColumns(text));
  return shown.length > 0 && html`
    <ul class="remarks soft small">${shown.map((text) => html`<li>${plain(text)}</li>`)}</ul>`;
}

/**
 * changes lists the first rows that would be sent. Those that change or cancel something come first.
 * @param {Preview} preview
 * @param {Halls} halls
 */
export function changes(preview, halls) {
  const isUpdate = (/** @type {Change} */ change) => change.outcome === 'updated' || cancels(change);
  const listed = [...preview.changes.filter(isUpdate), ...preview.changes.filter((change) => !isUpdate(change))];
  const unlisted = changedRows(preview) - listed.length;

  return listed.length > 0 && html`
    <ul class="changes">${listed.map((change) => changeRow(change, preview, halls))}</ul>
    ${unlisted > 0 && html`<p class="more soft">And ${count(unlisted, 'more row')}.</p>`}`;
}

/** @type {Record<string, string>} */
const verbs = {created: 'New', updated: 'Changed', booked: 'Booking', held: 'Hold'};

/** @param {Change} change */
function cancels({op}) {
  return /^(cancel|remove)/.test(op);
}

/**
 * @param {Change} change
 * @param {Preview} preview
 * @param {Halls} halls
 */
function changeRow(change, preview, halls) {
  const {outcome = '', eventID = '', date, startTime} = change;
  const time = date && whenInFull({eventType: '', eventID, date, startTime});
  return html`
    <li class="${(outcome === 'updated' || cancels(change)) && 'updated'}">
      <p class="origin soft small">${placeOf(change)}</p>
      <p class="verb"><small class="tag">${cancels(change) ? 'Cancelled' : verbs[outcome] ?? change.op}</small></p>
      <p class="subject"><b>${nameOf(change)}</b> <span>${time}</span></p>
      <div class="how">${particulars(change, preview, halls)}</div>
    </li>`;
}

/**
 * guestIn names a customer, whose contact may not be stored yet.
 * @param {Summary} summary
 * @param {string} id
 */
function guestIn({contacts}, id) {
  const {name, email} = contacts?.changes?.find(({customerID}) => customerID === id) ?? {};
  return isolated(name ?? email) || whoIs(id);
}

/** @param {Row} row */
function nameOf({title, eventID, eventType}) {
  return title ?? eventID ?? eventType ?? '';
}

/**
 * @param {Change} change
 * @param {Preview} preview
 * @param {Halls} halls
 */
function particulars(change, preview, halls) {
  const {outcome, fields, eventType = '', eventID = '', customerID, seats = 1, category, orderID, ticketTypes} = change;
  if (cancels(change)) {
    return customerID ? guestIn(preview, customerID) : 'The event is removed.';
  }
  if (customerID) {
    const party = halls.partyOf({eventType, eventID}, {seats, category, orderID, ticketTypes});
    return [guestIn(preview, customerID), seats === 1 && '1 seat', party].filter(Boolean).join(', ');
  }
  if (outcome === 'updated') {
    return fields.map(({field, before, after}) => html`
      <p>
        <span class="soft">${labelOf(field)}</span>
        ${before && html`<del>${spell(field, before)}</del> → `}<ins>${spell(field, after)}</ins>
      </p>`);
  }

  const {venue, capacity, endTime} = Object.fromEntries(fields.map(({field, after}) => [field, after]));
  return [venue, capacity && count(Number(capacity), 'seat'), endTime && `until ${endTime}`].filter(Boolean).join(', ');
}

/**
 * spell returns the value of a field, with a date in words.
 * @param {string} field
 * @param {string} [value]
 */
function spell(field, value) {
  if (!value) {
    return 'none';
  }
  return field === 'date' || field === 'endDate' ? dayInFull(value) : value;
}
