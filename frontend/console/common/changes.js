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

/**
 * @typedef {object} Move A ticket that has moved to another numbered seat, or no longer has one.
 * @property {string} event its key
 * @property {string} [customerID]
 * @property {number} [ticket]
 * @property {string} former
 * @property {string} [place]
 */

/**
 * movesIn returns the tickets whose printed seat number is out of date after a reseating, an order or the removal of an
 * event.
 * @param {Partial<Change & import('./types.js').EventKey>} change
 * @returns {Move[]}
 */
export function movesIn(change) {
  const {eventType, eventID, customerID, exchanged, order, affected = []} = change;
  const reseated = [change, ...exchanged ? [exchanged] : []].map((one) => {
    return {...one, tickets: [one.ticket], places: [one.place]};
  });
  const ordered = order?.items.map((item) => ({...item, tickets: item.tickets?.map(({ticket}) => ticket)})) ?? [];

  return [...reseated, ...ordered, ...affected].flatMap((party) => {
    const whose = {eventType, eventID, customerID, ...party};
    return party.formerPlaces?.map((former, index) => {
      const [ticket, place] = [party.tickets?.[index], party.places?.[index]];
      return {event: keyOf(whose), customerID: whose.customerID, ticket, former, place};
    }) ?? [];
  }).filter(({former, place}) => former !== place);
}
