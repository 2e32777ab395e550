// The held seats of an event as its manager sees them.

import {moment} from '../common/captions.js';
import {guestLine} from '../common/guestline.js';
import {html} from '../common/markup.js';
import {Pager, pageButtons} from './pager.js';
import {loaded} from '../common/parts.js';
import {merged} from '../common/seats.js';
import {count} from '../common/words.js';

/** @typedef {import('../common/types.js').Guest & {expires: string}} HeldSeat */

export class Holds {
  /** @type {Pager<{bookings: HeldSeat[]}>} */
  pager = new Pager(
    () => this.#seats() > 0 || undefined,
    (query, signal) => {
      return this.panel.view.session.api.get(`${this.panel.path}/bookings`, {...query, state: 'held'}, signal);
    },
    ({bookings}) => bookings);

  /** @type {import('../common/types.js').Handlers} */
  handlers = {holds: (button) => this.pager.turn(button)};

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @returns {number} */
  #seats() {
    return this.panel.event?.held ?? 0;
  }

  render() {
    return this.#seats() > 0 && html`
      <section class="held" data-key="holds">
        <div class="head"><h2>On hold</h2><span class="soft">${count(this.#seats(), 'seat')}</span></div>
        ${loaded(this.pager.page, 'the holds', (page) => this.#rows(page))}
      </section>`;
  }

  /** @param {{bookings: HeldSeat[]} & import('./pager.js').PagePosition} page */
  #rows(page) {
    const {bookings, cursors} = page;
    const {session} = this.panel.view;
    const until = (/** @type {string} */ time) => `until ${moment(time, session.homeZone)}`;
    const rows = merged(bookings, holdOf).map((hold) => html`
      <li data-key="${holdOf(hold)}">
        ${guestLine(session, hold.customerID, [this.panel.partyOf(hold), until(hold.expires)])}
      </li>`);
    return html`
      <ul class="line" data-key="page ${cursors.length}" aria-label="Holds">${rows}</ul>
      ${pageButtons(page, {handler: 'holds', list: 'the holds', between: `Page ${cursors.length + 1}`})}`;
  }
}

/** @param {HeldSeat} seat */
function holdOf({customerID, orderID = '', category = ''}) {
  return `${customerID} ${orderID} ${category}`;
}
