// The waiting list of an event as its manager sees it.

import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded} from '../common/parts.js';
import {partyOf} from '../common/seats.js';

const pageSize = 200;

/** @typedef {import('../common/types.js').Party & {customerID: string, position: number}} Wait */
/** @typedef {{waits: Wait[], next?: string, cursors: string[]}} Page */

export class Waitlist {
  /** @type {string[]} where each page up to the wanted one begins, without the first */
  cursors = [];

  /** @type {Load<true, Page>} */
  page = new Load(() => this.#length() > 0 || undefined, (_, signal) => this.#load(signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    waits: (button) => {
      const {cursors, next = ''} = this.page.value ?? {cursors: []};
      this.cursors = button.value === 'next' ? [...cursors, next] : cursors.slice(0, -1);
      return this.page.refresh();
    },
  };

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @returns {number} */
  #length() {
    return this.panel.event?.waiting ?? 0;
  }

  /**
   * @param {AbortSignal} signal
   * @returns {Promise<Page>}
   */
  async #load(signal) {
    const {cursors, panel: {path, view}} = this;
    const {waits, next} = await view.session.api.get(`${path}/waits`, {limit: pageSize, after: cursors.at(-1)}, signal);
    if (waits.length === 0 && cursors.length > 0) { // everybody from here on has left
      this.cursors = cursors.slice(0, -1);
      return this.#load(signal);
    }
    return {waits, next, cursors};
  }

  render() {
    return this.#length() > 0 && html`
      <section class="waitlist" data-key="waitlist">
        <div class="head"><h2>Waiting list</h2><span class="soft">${this.#length().toLocaleString('en')}</span></div>
        ${loaded(this.page, 'the waiting list', (page) => this.#rows(page))}
      </section>`;
  }

  /** @param {Page} page */
  #rows({waits, next, cursors}) {
    const range = [waits[0], waits.at(-1)].map((wait) => wait?.position.toLocaleString('en')).join(' to ');
    return html`
      <ol class="line" data-key="page ${cursors.length}" tabindex="0" aria-label="Waiting list">
        ${waits.map((wait) => html`
          <li data-key="${wait.customerID}">
            <span class="soft">${wait.position}</span>
            <span>${wait.customerID}${partyOf(wait) && html`<span class="party soft">${partyOf(wait)}</span>`}</span>
          </li>`)}
      </ol>
      ${(next || cursors.length > 0) && html`
        <p class="row pages" data-key="pages">
          <button data-do="waits" value="previous" aria-label="Previous page of the waiting list"
            ${blockedIf(cursors.length === 0)}>Previous</button>
          <span>${range}</span>
          <button data-do="waits" value="next" aria-label="Next page of the waiting list"
            ${blockedIf(!next)}>Next</button>
        </p>`}`;
  }
}
