// The download of an event's guest list with names and addresses, straight from the event's panel.

import {fileHeadings, guestColumns, readSortedGuests} from './guestlist.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, note} from '../common/parts.js';
import {Sheet} from './sheet.js';
import {count} from '../common/words.js';

/** GuestFile saves the same file as the printable guest list, sorted by name. */
export class GuestFile {
  /** #presses counts the clicks. As the question of the Load, it makes each click load a fresh list. */
  #presses = 0;
  #isSaving = false;
  /** @type {Sheet} */
  #sheet = new Sheet(() => this.panel.view.session.addressBook);

  /** @type {Load<number, import('../common/types.js').Guest[]>} */
  #seats = new Load(() => this.#presses || undefined, (_, signal) => readSortedGuests(this.panel, 'name', signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {saveGuests: () => this.#save()};

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  async #save() {
    this.#presses++;
    this.#isSaving = true;
    changed();
    await this.#seats.refresh();

    const seats = this.#seats.value;
    if (seats) {
      const columns = guestColumns(this.panel, (customer) => customer);
      await this.#sheet.save(`guests-${this.panel.shown.eventID}`, seats, columns, fileHeadings);
    }
    this.#isSaving = false;
  }

  button() {
    return html`
      <button data-key="guest file" data-do="saveGuests" ${blockedIf(this.#isSaving)}>Export names (CSV)</button>`;
  }

  outcome() {
    const {value, failure} = this.#seats;
    const status = this.#isSaving ? 'Loading the list…' : value && `Downloaded ${count(value.length, 'seat')}.`;
    return html`
      <p class="small soft" data-key="guest file status" role="status">${status}</p>
      ${failure ? note({
        key: 'guest file',
        title: 'Could not load the guest list, so no file was saved.',
        text: failure.message,
        refused: true,
      }) : this.#sheet.warning()}`;
  }
}
