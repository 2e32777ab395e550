// A table that a manager prints, or saves as a workbook.

import {Failure, asFailure} from '../common/failure.js';
import {addressOf} from '../common/guestline.js';
import {changed, html} from '../common/markup.js';
import {spelledName} from '../common/names.js';
import {blockedIf, note} from '../common/parts.js';
import {WorkbookDownload} from './workbook.js';

/** mostRows is how many rows are shown and printed at once. The file has all. */
const mostRows = 2000;

/** isolates keep right-to-left text apart on a page. In a cell of a file, they would be invisible extra characters. */
const isolates = /[\u2068\u2069]/g;

/** @typedef {string | number | undefined | {text: string, markup: unknown}} Cell A file has text, and a page markup. */

/**
 * @template T
 * @typedef {object} Report
 * @property {string} name of the file, without its extension
 * @property {T[]} rows
 * @property {Record<string, (row: T) => Cell>} columns by their headings
 * @property {Record<string, string>} [fileHeadings] those that differ in the file, where an import depends on them
 * @property {string} [size] as in a Table
 */

/**
 * @typedef {object} Source What a panel shows.
 * @property {() => Report<any> | undefined} report returns none while it is not loaded
 * @property {() => Promise<Failure | undefined>} [refresh] is left out if the cluster can't be asked again
 */

/** Sheet reads its source again for each printout and each file. The panel may have been open all evening. */
export class Sheet {
  #first = 0;
  #isPrinting = false;
  /** @type {Failure | undefined} why the last file has no names */
  #failure = undefined;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    print: () => this.#print(),
    saveSheet: () => this.save(() => this.#readAgain()),
    sheetPart: (select) => {
      this.#first = Number(select.value);
    },
  };

  /**
   * @param {() => import('../common/session.js').Session} session
   * @param {string} what is saved, as in "the guest list"
   * @param {Source} [source] isn't needed by a caller that only uses save
   */
  constructor(session, what, source) {
    this.session = session;
    this.source = source;
    this.file = new WorkbookDownload(what);
  }

  /** rewind shows the first rows again. */
  rewind() {
    this.#first = 0;
  }

  /**
   * guestCell returns a cell for the column Customer. The page shows the name, and the file has the ID.
   * @param {string} id
   * @returns {Cell}
   */
  guestCell(id) {
    const {addressBook} = this.session();
    const label = addressBook.labelOf(id);
    if (label) {
      return {text: id, markup: html`<bdi>${label}</bdi>${addressOf(addressBook.of(id))}`};
    }
    const name = addressBook.nameInID(id);
    return {text: id, markup: name ? html`<bdi>${name}</bdi> <span class="id">${id}</span>` : id};
  }

  async #readAgain() {
    const failure = await this.source?.refresh?.();
    const report = this.source?.report();
    if (failure || !report) {
      throw failure ?? new Failure('The list was closed or sorted while it was being read. Try again.');
    }
    return report;
  }

  /** print prints nothing if the source can't be read, which the panel shows, or if the panel has been closed. */
  async #print() {
    const button = document.querySelector('[data-do=print]');
    if (this.#isPrinting) {
      return;
    }
    this.#isPrinting = true;
    changed();

    const isRead = !(await this.#readAgain().catch(asFailure) instanceof Failure);
    if (isRead) {
      await this.session().addressBook.refresh();
    }

    this.#isPrinting = false;
    changed();
    if (isRead && button?.isConnected) {
      print();
    }
  }

  /**
   * save adds the customers' current names and addresses as the last columns. If they can't be read, it still saves the
   * rest, and warning says so.
   * @param {() => Promise<Report<any>>} read
   */
  save(read) {
    const {api, addressBook} = this.session();
    this.#failure = undefined;

    return this.file.save(api, async () => {
      const report = await read();
      const {headings, cellsOf} = layOut(report);
      const table = {
        name: report.name,
        size: report.size,
        headings: headings.map((heading) => report.fileHeadings?.[heading] ?? heading),
        rows: report.rows.map((row) => cellsOf(row).map(valueOf)),
      };

      const column = headings.indexOf('Customer');
      const ids = column < 0 ? [] : table.rows.map((row) => String(row[column]));
      const contacts = await addressBook.read(ids).catch(asFailure);
      if (contacts instanceof Failure) {
        this.#failure = contacts;
      } else if (contacts.size > 0) {
        table.headings.push('Name', 'Email');
        table.rows.forEach((row, index) => row.push(...contactCells(ids[index], contacts)));
      }
      return table;
    });
  }

  /** warning says that the last file wasn't saved or lacks the names, if so. */
  warning() {
    return this.file.warning() ?? (!this.file.isBusy && this.#failure && note({
      key: 'file',
      title: 'The file was saved without names and addresses. Try downloading it again.',
      text: this.#failure.message,
      refused: true,
    }));
  }

  render() {
    const report = this.source?.report();
    if (!report) {
      return undefined;
    }

    const {rows} = report;
    const {headings, cellsOf} = layOut(report);
    if (this.#first >= rows.length) { // the list has shrunk
      this.rewind();
    }

    const lines = rows.slice(this.#first, this.#first + mostRows).map((row) => html`
      <tr>${cellsOf(row).map((cell) => html`<td>${typeof cell === 'object' ? cell.markup : cell}</td>`)}</tr>`);
    return html`
      <p class="row" data-key="sheet buttons">
        <button class="main" data-do="print" ${blockedIf(this.#isPrinting || this.session().addressBook.isLoading)}
          >Print</button>
        <button data-do="saveSheet" ${blockedIf(this.file.isBusy)}>Download (Excel)</button>
        ${rows.length > mostRows && this.#parts(rows.length)}
        <span class="soft" role="status">${this.#isPrinting ? 'Updating the list…' : this.file.status}</span>
      </p>
      <div class="on-screen" data-key="file warning">${this.warning()}</div>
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
 * @param {Report<T>} report
 */
function layOut({rows, columns}) {
  const isFilled = (/** @type {Cell} */ cell) => Boolean(cell) || cell === 0;
  const all = Object.keys(columns);
  const headings = all.filter((heading) => rows.length === 0 || rows.some((row) => isFilled(columns[heading](row))));
  return {headings, cellsOf: (/** @type {T} */ row) => headings.map((heading) => columns[heading](row))};
}

/**
 * valueOf returns what a file has in a cell.
 * @param {Cell} cell
 */
function valueOf(cell) {
  const value = typeof cell === 'object' ? cell.text : cell;
  return typeof value === 'string' ? value.replace(isolates, '') : value;
}

/**
 * contactCells returns a customer's name and address for a file.
 * @param {string} id
 * @param {Map<string, import('../common/addressbook.js').Contact>} contacts
 */
export function contactCells(id, contacts) {
  const contact = contacts.get(id);
  return [contact ? contact.name : spelledName(id), contact?.email];
}
