// A customer in the lists of an event.

import {html} from '../common/markup.js';
import {guestName} from '../common/names.js';

/**
 * guestLine names a customer, as a button that opens all that the customer has.
 * @param {string} customerID
 * @param {unknown[]} facts about the seats; those that are not set are left out
 */
export function guestLine(customerID, facts) {
  const words = facts.filter(Boolean).join(', ');
  const name = guestName(customerID);
  return html`
    <span>${name && html`<b><bdi>${name}</bdi></b> `}<button type="button" class="guest ${name && 'id'}"
      data-do="guest" value="${customerID}"
      >${customerID}</button>${words && html`
      <span class="party soft">${words}</span>`}</span>`;
}
