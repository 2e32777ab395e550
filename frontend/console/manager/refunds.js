// The guests who lose their seats in a removal: why, and the list of them for refunds.

import {html} from '../common/markup.js';
import {ReprintPanel} from './reprints.js';
import {typeWords} from '../common/seats.js';
import {Sheet, guestCell} from './sheet.js';
import {nameOf} from './eventnames.js';

/** @typedef {import('../common/types.js').Affected} Affected */
/** @typedef {import('../common/types.js').Event} Event */

/** @type {Record<string, string>} */
const causes = {
  no_target: 'there is no event to move to',
  unknown_category: 'the other event does not have their seat category',
  event_full: 'the other event has too few seats available',
  already_booked: 'they have already booked the other event',
  already_held: 'they have seats on hold for the other event',
  too_many_seats: 'the other event allows fewer seats per customer',
  monthly_limit: 'they have reached the monthly limit',
};

/**
 * causeOf says why some seats are not moved. Below level 4 the cluster does not say, but the target may show it.
 * @param {Affected} party
 * @param {Event} [to] the one target
 */
export function causeOf({cause, category, seats = 1}, to) {
  if (cause) {
    return causes[cause] ?? `the booking for the other event was rejected (${cause})`;
  }
  if (!to) {
    return 'no later event can take them';
  }

  const names = Object.keys(to.categories ?? {});
  if (category ? !names.includes(category) : names.length > 0) {
    return causes.unknown_category;
  }
  const unknown = 'the other event is full, they have already booked it, or they would exceed a limit';
  return seats > (to.seatsPerCustomer ?? 1) ? causes.too_many_seats : unknown;
}

/** RefundPanel lists the cancelled seats. The event is gone, so the console cannot ask for them again. */
export class RefundPanel {
  sheet = new Sheet();
  /** @type {import('../common/types.js').Handlers} */
  handlers = {...this.sheet.handlers, reprint: () => this.view.goTo(new ReprintPanel(this.view, this, this.moves))};
  unsaved = 'The refund list has been closed.';

  /**
   * @param {import('./city.js').CityView} view
   * @param {Event} event
   * @param {Affected[]} parties
   * @param {(party: Affected) => string} explain
   * @param {import('../common/changes.js').Move[]} moves of the guests who keep their seats
   */
  constructor(view, event, parties, explain, moves) {
    this.view = view;
    this.moves = moves;
    this.event = event;
    this.parties = parties;
    this.explain = explain;
  }

  render() {
    return html`
      <div class="panel broad printed" data-key="refunds">
        <div class="head">
          <h2 tabindex="-1">Customers to refund</h2>
          <button class="quiet" data-do="close">Close</button>
        </div>
        <p class="fact">
          <b>${nameOf(this.view.session, this.event)}</b>
          <span>Print or save this list before you leave the page.</span>
        </p>
        ${this.moves.length > 0 && html`<p><button data-do="reprint">Show who needs a new ticket</button></p>`}
        ${this.sheet.render(`refunds-${this.event.eventID}`, this.parties, {
          Customer: ({customerID}) => guestCell(customerID),
          Order: ({orderID}) => orderID,
          Seats: ({seats = 1, category}) => `${seats} ${this.view.session.halls.nameOf(this.event, category)}`.trim(),
          Types: typeWords,
          Tickets: ({tickets}) => tickets?.join(' '),
          Cause: this.explain,
        })}
      </div>`;
  }
}
