// The buttons of an event's panel. Those that a free event needs come first.

import {textsOf, usesTicketing} from './fields.js';
import {html} from '../common/markup.js';

/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {import('./eventpanel.js').EventPanel} EventPanel */

/**
 * mainActions are what a manager can do with any event.
 * @param {EventPanel} panel
 * @param {Event} event
 */
export function mainActions({view, guestFile}, event) {
  const sellsSeats = usesTicketing(textsOf(event)); // a plain free event rarely needs the counter
  const counter = html`
    <button data-key="counter" class="${!sellsSeats && 'quiet'}" data-do="counter">Sell at the counter</button>`;

  return html`
    <div data-key="actions">
      <p class="row offers" data-key="main">
        ${event.booked > 0 && html`
          <button data-key="guest list" data-do="guestList">Print the guest list</button>
          ${guestFile.button()}`}
        <button data-key="edit" data-do="edit">Edit details</button>
        ${view.hasMail && html`<button data-key="message" data-do="message">Email the guests</button>`}
        ${sellsSeats && counter}
      </p>
      ${guestFile.outcome()}
      <p class="row minor" data-key="minor">
        <button data-key="postpone" class="quiet" data-do="postpone">Postpone</button>
        <button data-key="copy" class="quiet" data-do="copy">Copy</button>
        ${!sellsSeats && counter}
      </p>
    </div>`;
}

/**
 * ticketingActions are folded away unless the event uses one of their features.
 * @param {EventPanel} panel
 * @param {Event} event
 */
export function ticketingActions({folds}, event) {
  const part = {key: 'ticketing actions', title: 'Seating and tickets', isUsed: usesTicketing(textsOf(event))};
  return folds.render(part, html`
    <p class="row offers">
      <button data-key="places" data-do="places">Seat map</button>
      <button data-key="terms" data-do="terms">Categories</button>
      <button data-key="ticket types" data-do="ticketTypes">Ticket types</button>
      <button data-key="totals" data-do="totals">Ticket totals</button>
      ${event.plan && html`<button data-key="reprints" data-do="reprints">Seat changes</button>`}
    </p>`);
}
