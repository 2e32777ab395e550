// The download of an event's guest list with names and addresses, straight from the event's panel.

import {guestReport, readSortedGuests} from './guestlist.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';
import {Sheet} from './sheet.js';
import {count} from '../common/words.js';

/** GuestFile saves the same file as the printable guest list, sorted by name. */
export class GuestFile {
  /** @type {Sheet} */
  #sheet = new Sheet(() => this.panel.view.session, 'the guest list');

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    saveGuests: () => this.#sheet.save(async () => {
      const guests = await readSortedGuests(this.panel, 'name');
      return {...guestReport(guests, this.#sheet), size: count(guests.seats.length, 'seat')};
    }),
  };

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  button() {
    return html`
      <button data-key="guest file" data-do="saveGuests" ${blockedIf(this.#sheet.file.isBusy)}
        >Export names (Excel)</button>`;
  }

  outcome() {
    return html`
      <p class="small soft" data-key="guest file status" role="status">${this.#sheet.file.status}</p>
      ${this.#sheet.warning()}`;
  }
}
