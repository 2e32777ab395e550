// A customer in the lists of an event.

import {html} from './markup.js';

/**
 * guestLine names a customer, as a button that opens all that the customer has. The address tells namesakes apart.
 * @param {import('./session.js').Session} session
 * @param {string} customerID
 * @param {unknown[]} facts about the seats; those that are not set are left out
 */
export function guestLine({addressBook}, customerID, facts) {
  const words = facts.filter(Boolean).join(', ');
  const contact = addressBook.of(customerID);
  const label = addressBook.labelOf(customerID);
  const nameInID = !label && addressBook.nameInID(customerID);
  return html`
    <span>${nameInID && html`<b><bdi>${nameInID}</bdi></b> `}<button type="button" class="guest ${nameInID && 'id'}"
      data-do="guest" value="${customerID}"
      >${label ? html`<b><bdi>${label}</bdi></b>` : customerID}</button>${addressOf(contact)}${words && html`
      <span class="party soft">${words}</span>`}</span>`;
}

/**
 * addressOf returns what follows a contact's label. Without a name, that label is already the address.
 * @param {import('./addressbook.js').Contact} [contact]
 */
export function addressOf(contact) {
  return contact?.email &&
    html` <span class="id address">${contact.name && contact.email} ${undeliverableTag(contact)}</span>`;
}

/** @param {import('./addressbook.js').Contact} contact */
export function undeliverableTag({undeliverable}) {
  return undeliverable && html`<small class="tag">undeliverable</small>`;
}

/**
 * listedOrder returns an order's ID, unless the console has made it up. Such an ID is only on tickets, in files and in
 * the guest's panel, because it tells the reader of a list nothing.
 * @param {string} [orderID]
 */
export function listedOrder(orderID) {
  return /^(counter|console)-[0-9a-v]{10}$/.test(orderID ?? '') ? undefined : orderID;
}
