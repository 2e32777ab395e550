// The columns of a spreadsheet: their first values, and what each is read as.

import {contactMeanings, meanings, planMeanings} from './importwords.js';
import {html} from '../common/markup.js';
import {count} from '../common/words.js';

/** @typedef {import('./importfile.js').ImportFile} ImportFile */
/** @typedef {import('./importfile.js').Column} Column */

/** fewUnread is the most ignored columns that are listed. If there are more, a button reveals them. */
const fewUnread = 5;

/** longSamples limits the total length of a column's sample values. If they are longer, only the first is shown. */
const longSamples = 120;

/**
 * columns lists the columns of each table. The calling view must provide the handlers meaning (a column's menu has
 * changed) and allColumns (show the ignored columns).
 * @param {ImportFile} file
 * @param {import('./importfile.js').Preview} preview
 */
export function columns(file, {tables, guessed}) {
  const isUntouched = (/** @type {Column} */ {key, meaning, contact}) => {
    return meaning === 'ignore' && !contact && !file.get(`column=${key}`) && !guessed.includes(key);
  };
  const unread = tables.flatMap((table) => table.columns).filter(isUntouched).length;
  const showsAll = file.showsAllColumns || unread <= fewUnread;

  const lists = tables.map((table) => {
    const shown = table.columns.filter((column) => showsAll || !isUntouched(column));
    const noun = table.bookings ? 'booking' : 'event';
    const content = count(table.rows, file.isPlan ? 'row' : noun);
    return html`
      <div data-key="table ${table.sheet}">
        ${tables.length > 1 && html`<h3>${table.sheet} <span class="soft">${content}</span></h3>`}
        <ul class="columns">${shown.map((column) => columnRow(file, column, guessed.includes(column.key)))}</ul>
      </div>`;
  });
  return html`${lists}${!showsAll && html`
    <p class="more" data-key="more">
      <button data-do="allColumns">Show ${unread} ignored columns</button>
    </p>`}`;
}

/**
 * @param {ImportFile} file
 * @param {Column} column
 * @param {boolean} isGuessed
 */
function columnRow(file, {letters, heading, key, meaning, contact, samples}, isGuessed) {
  const isInID = meaning === 'person';
  const chosen = file.get(`column=${key}`) || (meaning === 'ignore' || isInID ? contact ?? meaning : meaning);
  const groups = file.get('contacts') ? {...meanings, Contact: contactMeanings} : meanings;
  const option = (/** @type {[string, string]} */ [name, label]) => {
    return html`<option value="${name}" ${name === chosen && html`selected`}>${label}</option>`;
  };
  const name = heading || `Column ${letters}`;
  const isLong = samples.join('').length > longSamples;
  const values = samples.slice(0, isLong ? 1 : undefined).map((text) => html`<span>${text}</span>`);

  return html`
    <li data-key="${letters}" class="${chosen === 'ignore' && 'unread'}">
      <p class="heading"><span class="id">${letters}</span> <b>${name}</b></p>
      <p class="samples">${values.length === 0 ? html`<i>empty</i>` : values}</p>
      <p class="meaning">
        ${isInID && chosen !== meaning ? html`<small class="tag" data-key="id">in the ID</small>` :
          isGuessed && !file.get(`column=${key}`) && html`<small class="tag" data-key="guess">guessed</small>`}
        <select data-key="select" data-change="meaning" name="${key}" aria-label="Import ${name} as">
          ${option(['ignore', 'Ignore'])}
          ${Object.entries(file.isPlan ? planMeanings : groups).map(([group, names]) => html`
            <optgroup label="${group}">${Object.entries(names).map(option)}</optgroup>`)}
        </select>
      </p>
    </li>`;
}
