// Saving a list as an Excel workbook, which opens in columns in every country. The front end writes the file.

import {download} from '../common/download.js';
import {Failure, asFailure} from '../common/failure.js';
import {changed} from '../common/markup.js';
import {note} from '../common/parts.js';
import {deadline} from '../common/time.js';

/**
 * @typedef {object} Table
 * @property {string} name of the file, without its extension
 * @property {string[]} headings
 * @property {(string | number | undefined)[][]} rows A string stays text, whatever it looks like.
 * @property {string} [size] such as "3 seats", for the message about the saved file
 */

/** patience is in milliseconds. A front end has received and converted a table by then. */
const patience = 90_000;

/** WorkbookDownload is the state of a download button. It keeps no list, so no file can have old data. */
export class WorkbookDownload {
  isBusy = false;
  /** @type {Failure | undefined} */
  #failure = undefined;
  #savedSize = '';

  /** @param {string} what is saved, as in "the guest list" */
  constructor(what) {
    this.what = what;
  }

  /**
   * save reports whether it has handed a file to the browser.
   * @param {import('../common/api.js').Api} api
   * @param {() => Promise<Table>} read returns the whole list as it is now, or throws a Failure
   */
  async save(api, read) {
    this.isBusy = true;
    this.#failure = undefined;
    this.#savedSize = '';
    changed();

    try {
      const table = await read();
      download(`${table.name}.xlsx`, await workbookOf(api, table));
      this.#savedSize = table.size ?? '';
    } catch (error) {
      this.#failure = asFailure(error);
    } finally {
      this.isBusy = false;
      changed();
    }
    return !this.#failure;
  }

  /** @returns {string} for an element with the role status */
  get status() {
    return this.isBusy ? 'Preparing the file…' : this.#savedSize && `Downloaded ${this.#savedSize}.`;
  }

  warning() {
    return this.#failure && note({
      key: `download of ${this.what}`,
      title: `Could not download ${this.what}, so no file was saved.`,
      text: this.#failure.message,
      refused: true,
    });
  }
}

/**
 * @param {import('../common/api.js').Api} api
 * @param {Table} table
 * @returns {Promise<Blob>}
 */
async function workbookOf(api, {headings, rows}) {
  const file = await compressed(new Blob([headings, ...rows].map((row) => `${JSON.stringify(row)}\n`)));
  try {
    return await api.ask('POST', '/v1/workbooks', {file, as: wholeFile, signal: deadline(patience)});
  } catch (error) {
    if (asFailure(error).status === 413) { // also from a proxy, whose response has no advice
      throw new Failure('It is too long for the console. Ask your administrator to save it with demsctl.', 413);
    }
    throw error;
  }
}

/**
 * compressed lets a stadium's list fit into an upload.
 * @param {Blob} text
 */
function compressed(text) {
  const gzip = new /** @type {any} */ (window).CompressionStream('gzip'); // TypeScript's library lacks it
  return new Response(text.stream().pipeThrough(gzip)).blob();
}

/**
 * wholeFile throws if the file is incomplete. A proxy may end such a response as if it were complete.
 * @param {Response} response
 */
async function wholeFile(response) {
  const file = await response.blob();
  if (file.size < Number(response.headers.get('Dems-Length'))) {
    throw new Error('bytes are missing');
  }
  return file;
}
