// A table that a manager prints, or saves as CSV.

import {download} from '../common/download.js';
import {Failure, asFailure} from '../common/failure.js';
import {addressOf} from '../common/guestline.js';
import {changed, html} from '../common/markup.js';
import {guestName} from '../common/names.js';
import {blockedIf, note} from '../common/parts.js';

/** mostRows is how many rows are shown and printed at once. The file has all. */
const mostRows = 2000;

/**
 * @template T
 * @typedef {Record<string, (row: T) => unknown>} Columns By their headings. A cell may be {text, markup}.
 */

export class Sheet {
  #first = 0;
  #saveShown = async () => {};
  #isSaving = false;
  /** @type {Failure | undefined} why the last file has no names */
  #failure = undefined;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    print: () => print(),
    saveSheet: () => this.#saveShown(),
    sheetPart: (select) => {
      this.#first = Number(select.value);
    },
  };

  /** @param {() => import('../common/addressbook.js').AddressBook} addressBook */
  constructor(addressBook) {
    this.addressBook = addressBook;
  }

  /** rewind shows the first rows again. */
  rewind() {
    this.#first = 0;
  }

  /**
   * guestCell returns a cell for the column Customer. The page shows the name, and the file has the ID.
   * @param {string} id
   */
  guestCell(id) {
    const label = this.addressBook().labelOf(id);
    if (label) {
      return {text: id, markup: html`<bdi>${label}</bdi>${addressOf(this.addressBook().of(id))}`};
    }
    const name = guestName(id);
    return {text: id, markup: name ? html`<bdi>${name}</bdi> <span class="id">${id}</span>` : id};
  }

  /**
   * save adds the customers' current names and addresses as the last columns, where they don't disturb scripts. If
   * they can't be read, it still saves the rest, because the list of a removed event can't be loaded again.
   * @template T
   * @param {string} name of the file, without its extension
   * @param {T[]} rows
   * @param {Columns<T>} columns
   * @param {Record<string, string>} fileHeadings the headings that differ in the file, where scripts depend on them
   */
  save(name, rows, columns, fileHeadings) {
    const {headings, cellsOf} = layOut(rows, columns);
    const header = headings.map((heading) => fileHeadings[heading] ?? heading);
    const texts = rows.map((row) => cellsOf(row).map((cell) => String(cell.text ?? cell)));
    return this.#download(`${name}.csv`, header, texts);
  }

  /**
   * @param {string} name
   * @param {string[]} header
   * @param {string[][]} rows
   */
  async #download(name, header, rows) {
    const column = header.indexOf('Customer');
    this.#isSaving = true;
    changed();
    const contacts = await this.addressBook().read(column < 0 ? [] : rows.map((row) => row[column])).catch(asFailure);
    this.#isSaving = false;
    this.#failure = contacts instanceof Failure ? contacts : undefined;

    if (contacts instanceof Failure || contacts.size === 0) {
      download(name, csvFile([header, ...rows]));
      return;
    }
    const named = rows.map((row) => [...row, ...contactCells(row[column], contacts)]);
    download(name, csvFile([[...header, 'Name', 'Email'], ...named]));
  }

  /** warning says that the last file lacks the names, if it does. */
  warning() {
    return this.#failure && note({
      key: 'file',
      title: 'The file was saved without names and addresses. Try downloading it again.',
      text: this.#failure.message,
      refused: true,
    });
  }

  /**
   * render shows the table, with a button that passes the same arguments to save.
   * @template T
   * @param {string} name
   * @param {T[]} rows
   * @param {Columns<T>} columns
   * @param {Record<string, string>} fileHeadings
   */
  render(name, rows, columns, fileHeadings = {}) {
    const {headings, cellsOf} = layOut(rows, columns);
    this.#saveShown = () => this.save(name, rows, columns, fileHeadings);

    const lines = rows.slice(this.#first, this.#first + mostRows).map((row) => html`
      <tr>${cellsOf(row).map((cell) => html`<td>${cell.markup ?? String(cell)}</td>`)}</tr>`);
    return html`
      <p class="row" data-key="sheet buttons">
        <button class="main" data-do="print" ${blockedIf(this.addressBook().isLoading)}>Print</button>
        <button data-do="saveSheet" ${blockedIf(this.#isSaving)}>Download (CSV)</button>
        ${rows.length > mostRows && this.#parts(rows.length)}
      </p>
      ${this.warning()}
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
 * layOut leaves out the columns that are empty.
 * @template T
 * @param {T[]} rows
 * @param {Columns<T>} columns
 * @returns {{headings: string[], cellsOf: (row: T) => any[]}}
 */
function layOut(rows, columns) {
  const headings = Object.keys(columns).filter((heading) => rows.some(columns[heading]));
  return {headings, cellsOf: (row) => headings.map((heading) => columns[heading](row) ?? '')};
}

/**
 * contactCells returns a customer's name and address for a file.
 * @param {string} id
 * @param {Map<string, import('../common/addressbook.js').Contact>} contacts
 */
export function contactCells(id, contacts) {
  const contact = contacts.get(id);
  const name = contact ? contact.name ?? '' : guestName(id);
  return [guardInside(name), guardInside(contact?.email ?? '')];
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
 * guardInside adds an apostrophe wherever a part of a name or an address could become a formula, as in "a;=1+1;b" if a
 * spreadsheet splits at semicolons. An import removes them, so they must be those of internal/importing/sheet/guard.go.
 * @param {string} text
 */
export function guardInside(text) {
  return text.replace(/((?:^[\p{Zs}\p{Cf}"]|[,;\t\r\n])[\p{Zs}\p{Cf}"']*)([=+\-@])/gu, "$1'$2");
}

/**
 * csvCell keeps a text from becoming a formula, also in a spreadsheet that trims cells.
 * @param {string} text
 */
function csvCell(text) {
  const guarded = /^\s*[=+\-@']/.test(text) ? `'${text}` : text;
  return /[",;\t\r\n]|^\s|\s$/.test(guarded) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
}
