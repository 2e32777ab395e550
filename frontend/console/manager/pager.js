// Previous and Next buttons for a paged list. The API returns only the next page's cursor, so Pager remembers the
// earlier ones.

import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';

/** pageSize is how many lines a page of a panel has. */
export const pageSize = 200;

/**
 * The position in a list. cursors has the cursor of each page from the second to the current one. next is the cursor of
 * the following page, if there is one.
 * @typedef {{next?: string, cursors: string[]}} PagePosition
 */

/**
 * Pager loads one page of a list. It keeps showing that page until the next one is there.
 * @template T the response for a page
 */
export class Pager {
  /** @type {string[]} the cursors that lead to the page to load; empty for the first page */
  #cursors = [];

  /**
   * @param {() => true | undefined} question returns undefined while there is nothing to load; see Load
   * @param {(query: {limit: number, after?: string}, signal: AbortSignal) => Promise<T & {next?: string}>} read
   * @param {(page: T) => unknown[]} linesOf
   */
  constructor(question, read, linesOf) {
    this.read = read;
    this.linesOf = linesOf;
    /** @type {Load<true, T & PagePosition>} */
    this.page = new Load(question, (_, signal) => this.#load(signal));
  }

  /** @param {HTMLButtonElement} button one of the pageButtons */
  turn(button) {
    const {cursors, next = ''} = this.page.value ?? {cursors: []};
    this.#cursors = button.value === 'next' ? [...cursors, next] : cursors.slice(0, -1);
    return this.page.refresh();
  }

  /**
   * @param {AbortSignal} signal
   * @returns {Promise<T & PagePosition>}
   */
  async #load(signal) {
    const cursors = this.#cursors;
    const page = await this.read({limit: pageSize, after: cursors.at(-1)}, signal);
    if (this.linesOf(page).length === 0 && cursors.length > 0) { // the list has shrunk, so go back a page
      this.#cursors = cursors.slice(0, -1);
      return this.#load(signal);
    }
    return {...page, cursors};
  }
}

/**
 * pageButtons turn the pages of a list that has several.
 * @param {PagePosition} position
 * @param {{handler: string, list?: string, between: string}} words handler is the name of the click handler, and
 *   between is the text between the buttons. list names the list for screen readers, in a panel with several lists.
 */
export function pageButtons({next, cursors}, {handler, list, between}) {
  const named = (/** @type {string} */ word) => list && html`aria-label="${word} page of ${list}"`;
  return (next || cursors.length > 0) && html`
    <p class="row pages" data-key="pages">
      <button data-do="${handler}" value="previous" ${named('Previous')} ${blockedIf(cursors.length === 0)}
        >Previous</button>
      <span>${between}</span>
      <button data-do="${handler}" value="next" ${named('Next')} ${blockedIf(!next)}>Next</button>
    </p>`;
}
