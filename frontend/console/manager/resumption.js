// Reopens the relevant panel if the page was reloaded during a manager's request.

import {CounterPanel} from './counter.js';
import {asFailure} from '../common/failure.js';
import {GuestPanel} from './guestpanel.js';
import {eventOf} from '../common/keys.js';
import {showAffected} from './removal.js';

/**
 * @typedef {object} Memo
 * @property {string} [customer] whom the request is about
 * @property {string} [key] the key of the event that the request is about
 * @property {import('./counter.js').Sale} [sale] the counter sale that the request makes
 * @property {import('../common/types.js').Event} [removed] the event that the request removes
 */

/**
 * resume shows the result of a request from before a reload: the bookings that removing an event affected, or the
 * tickets that were issued. Otherwise it opens the request's customer or event, unless a panel is already open.
 * @param {import('./city.js').CityView} view
 * @param {{memo?: Memo, answer?: any}} recovered there is no answer while the outcome is unknown
 */
export async function resume(view, {memo: {customer, key, sale, removed} = {}, answer}) {
  const {panel} = view;
  const receiver = answer?.ticket?.customerID;

  if (answer && removed) {
    showAffected(view, removed, answer);
  } else if (answer && sale && panel instanceof CounterPanel && panel.key === key) {
    await panel.showSale(sale); // shows the tickets, so that the clerk doesn't make the same sale twice
  } else if (answer && (sale || receiver)) {
    const guest = new GuestPanel(view, receiver ?? customer);
    view.open(guest);
    await guest.showTickets(guest.customer, answer.ticket ?? eventOf(key));
  } else if (customer && !panel) {
    view.open(new GuestPanel(view, customer));
  } else if (key && !panel) {
    const {event} = await view.session.api.get(`/v1/events/${key}`).catch(asFailure);
    if (event && !view.panel) {
      view.choose(event);
    }
  }
}
