// Turning the pages of a list that the cluster gives only forwards.

import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';

/** pageSize is how many lines a page of a panel has. */
export const pageSize = 200;

/** @typedef {{next?: string, cursors: string[]}} Place cursors say where each page up to this one begins. */

/**
 * Pager loads one page of a list. It keeps showing that page until the next one is there.
 * @template T the response for a page
 */
export class Pager {
  /** @type {string[]} those of the page that is wanted, without the first */
  #cursors = [];

  /**
   * @param {() => true | undefined} question
   * @param {(query: {limit: number, after?: string}, signal: AbortSignal) => Promise<T & {next?: string}>} read
   * @param {(page: T) => unknown[]} linesOf
   */
  constructor(question, read, linesOf) {
    this.read = read;
    this.linesOf = linesOf;
    /** @type {Load<true, T & Place>} */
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
   * @returns {Promise<T & Place>}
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
 * @param {Place} place
 * @param {{handler: string, list?: string, between: string}} words list names it where a panel has several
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
