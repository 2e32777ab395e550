// A table that a manager prints, or saves as CSV.

import {download} from '../common/download.js';
import {html} from '../common/markup.js';
import {guestName} from '../common/names.js';

/** mostRows is how many rows are shown and printed at once. The file has all. */
const mostRows = 2000;

export class Sheet {
  #first = 0;
  #save = () => {};

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    print: () => print(),
    saveSheet: () => this.#save(),
    sheetPart: (select) => {
      this.#first = Number(select.value);
    },
  };

  /**
   * render leaves out the columns that are empty.
   * @template T
   * @param {string} name of the file
   * @param {T[]} rows
   * @param {Record<string, (row: T) => unknown>} columns by their headings; a cell may be {text, markup}
   * @param {Record<string, string>} fileHeadings the headings that differ in the file, where scripts depend on them
   */
  render(name, rows, columns, fileHeadings = {}) {
    const headings = Object.keys(columns).filter((heading) => rows.some(columns[heading]));
    /** @type {(row: T) => any[]} */
    const cellsOf = (row) => headings.map((heading) => columns[heading](row) ?? '');
    const textsOf = (/** @type {T} */ row) => cellsOf(row).map((cell) => String(cell.text ?? cell));
    const header = headings.map((heading) => fileHeadings[heading] ?? heading);
    this.#save = () => download(`${name}.csv`, csvFile([header, ...rows.map(textsOf)]));

    const lines = rows.slice(this.#first, this.#first + mostRows).map((row) => html`
      <tr>${cellsOf(row).map((cell) => html`<td>${cell.markup ?? String(cell)}</td>`)}</tr>`);
    return html`
      <p class="row" data-key="sheet buttons">
        <button class="main" data-do="print">Print</button>
        <button data-do="saveSheet">Download (CSV)</button>
        ${rows.length > mostRows && this.#parts(rows.length)}
      </p>
      <table class="roll" data-key="sheet">
        <thead><tr>${headings.map((heading) => html`<th scope="col">${heading}</th>`)}</tr></thead>
        <tbody>${lines}</tbody>
      </table>`;
  }

  /** @param {number} rows */
  #parts(rows) {
    const firsts = Array.from({length: Math.ceil(rows / mostRows)}, (_, part) => part * mostRows);
    return html`
      <select data-change="sheetPart" aria-label="Rows to show and print">${firsts.map((first) => html`
        <option value="${first}" ${first === this.#first && html`selected`}
          >Rows ${first + 1} to ${Math.min(first + mostRows, rows)} of ${rows}</option>`)}
      </select>`;
  }
}

/**
 * csvFile begins with a BOM, which makes Excel read UTF-8.
 * @param {string[][]} rows
 */
export function csvFile(rows) {
  const lines = rows.map((row) => row.map(csvCell).join(','));
  return new Blob([`\ufeff${lines.join('\r\n')}\r\n`], {type: 'text/csv;charset=utf-8'});
}

/**
 * csvCell keeps a text from becoming a formula, also in a spreadsheet that trims cells or splits at semicolons.
 * @param {string} text
 */
function csvCell(text) {
  const guarded = /^\s*[=+\-@']/.test(text) ? `'${text}` : text;
  return /[",;\t\r\n]|^\s|\s$/.test(guarded) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
}

/**
 * guestCell returns a cell for a Sheet. The page shows the name and the ID, and the CSV file has only the ID.
 * @param {string} id
 */
export function guestCell(id) {
  const name = guestName(id);
  return {text: id, markup: name ? html`<bdi>${name}</bdi> <span class="id">${id}</span>` : id};
}
