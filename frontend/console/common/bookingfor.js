// The field "Booking for", in which a manager or a shop enters a customer above the programme.

import {accept, customerIn} from './customer.js';
import {html} from './markup.js';

export const bookingForField = {
  /**
   * read doesn't turn a name into an ID for a manager, whose counter can store it as a contact instead.
   * @param {HTMLInputElement} field
   * @param {import('./session.js').Session} session
   */
  read(field, {addressBook, homeCity}) {
    if (addressBook.isAvailable && /[^\w.:|-]/.test(field.value.trim())) {
      return accept(field, '', 'Enter a customer ID. To book for a guest by name, use “Sell at the counter”.');
    }
    return customerIn(field, homeCity);
  },

  /** @param {string} customer */
  render(customer) {
    return html`
      <p class="for">
        <label for="customer">Booking for</label>
        <input id="customer" data-change="customer" value="${customer}" placeholder="MTLC0001"
          data-default title="A customer ID, such as MTLC0001 or MTLC:48213" spellcheck="false"
          autocapitalize="off" autocomplete="off">
        <span class="soft">Both your ID and the customer's are recorded.</span>
      </p>`;
  },
};
