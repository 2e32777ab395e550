// A customer in the lists of an event.

import {html} from '../common/markup.js';

/**
 * guestLine names a customer, as a button that opens all that the customer has.
 * @param {string} customerID
 * @param {unknown[]} facts about the seats; those that are not set are left out
 */
export function guestLine(customerID, facts) {
  const words = facts.filter(Boolean).join(', ');
  return html`
    <span><button type="button" class="guest" data-do="guest" value="${customerID}"
      >${customerID}</button>${words && html`
      <span class="party soft">${words}</span>`}</span>`;
}
