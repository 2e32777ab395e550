// The events that a line of the change feed is about.

import {eventOf, keyOf} from './words.js';

/** @typedef {import('./types.js').Change} Change */

/**
 * eventsOf returns the event of an operation, the old and the new one of a swap, or those of an order.
 * @param {Change} change
 * @returns {import('./types.js').EventKey[]}
 */
export function eventsOf(change) {
  if (change.op === 'swapEvent') {
    return [`${change.oldEventType}/${change.oldEventID}`, `${change.newEventType}/${change.newEventID}`].map(eventOf);
  }
  if (isOfOrder(change)) {
    return [...change.order?.items ?? [], ...change.dropped ?? []].map(keyOf).map(eventOf);
  }
  return [eventOf(keyOf(change))];
}

/** @param {Change} change */
export function isOfOrder({op}) {
  return op === 'putOrder' || op === 'cancelOrder';
}
