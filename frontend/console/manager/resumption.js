// Returning to what a manager's request was about, after a reload has closed its panel.

import {CounterPanel} from './counter.js';
import {asFailure} from '../common/failure.js';
import {GuestPanel} from './guestpanel.js';
import {eventOf} from '../common/keys.js';
import {showAffected} from './removal.js';

/**
 * @typedef {object} Memo
 * @property {string} [customer] whom the request is about
 * @property {string} [key] of the event that it is about
 * @property {import('./counter.js').Sale} [sale] that it makes at the counter
 * @property {import('../common/types.js').Event} [removed] the event that it removes
 */

/**
 * resume opens the panel with the current state of a request's subject, or with what its response hands over.
 * @param {import('./city.js').CityView} view
 * @param {{memo?: Memo, answer?: any}} recovered there is no answer while the outcome is unknown
 */
export async function resume(view, {memo: {customer, key, sale, removed} = {}, answer}) {
  const {panel} = view;
  const receiver = answer?.ticket?.customerID;

  if (answer && removed) {
    showAffected(view, removed, answer.affected ?? [], () => '');
  } else if (answer && sale && panel instanceof CounterPanel && panel.key === key) {
    await panel.showSale(sale); // the clerk may be entering the same sale again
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
