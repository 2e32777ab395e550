// Working out what the server would return after a customer has taken their first seats at an event.

import {startOf} from '../common/dates.js';
import {merged, seatsIn} from '../common/seats.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {import('../common/types.js').Booking} Booking */
/** @typedef {import('../common/types.js').Hold} Hold */
/** @typedef {import('../common/types.js').Party} Party */
/** @typedef {import('./events.js').Schedule} Schedule */

/**
 * scheduleWith adds a new order to a schedule that has nothing at its event.
 * @param {Schedule} schedule
 * @param {Event} event of all the order's items
 * @param {import('../common/types.js').Order} order
 * @returns {Schedule}
 */
export function scheduleWith(schedule, event, {orderID, expires, items}) {
  const {eventType, eventID, title, venue, date, endDate, startTime, endTime} = event;
  const caption = {eventType, eventID, title, venue, date, endDate, startTime, endTime};
  const {paid, seatsPerCustomer, ticketTypes} = event;
  const terms = {...schedule.terms, [keyOf(event)]: {paid, seatsPerCustomer, ticketTypes}};
  if (expires) {
    const holds = items.map((item) => /** @type {Hold} */ ({...caption, ...item, orderID, expires}));
    return {...schedule, terms, holds: byStart([...schedule.holds ?? [], ...holds])};
  }

  const tickets = items.flatMap(({tickets: all = [], category}) => all.map((one) => ({...one, category, orderID})));
  const [sum] = merged(items, keyOf);
  const booking = {...caption, ...sum, category: items.length > 1 ? undefined : sum.category, orderID, tickets};
  return {...schedule, terms, bookings: byStart([...schedule.bookings, /** @type {Booking} */ (booking)])};
}

/**
 * @template {import('../common/types.js').Captioned} T
 * @param {T[]} claims
 */
function byStart(claims) {
  const rank = (/** @type {T} */ claim) => `${startOf(claim)} ${claim.eventID}`;
  return claims.sort((one, other) => Number(rank(one) > rank(other)) - Number(rank(one) < rank(other)));
}

/**
 * eventWith returns an event whose counts include the seats of parties.
 * @template {Event} T
 * @param {T} event
 * @param {Party[]} parties
 * @param {'booked' | 'held'} state
 * @returns {T}
 */
export function eventWith(event, parties, state) {
  /** @type {(counts: import('../common/types.js').Counts, seats: number) => import('../common/types.js').Counts} */
  const taking = (counts, seats) => {
    const available = Math.min(counts.available - seats, event.available - seatsIn(parties));
    return {...counts, [state]: (counts[state] ?? 0) + seats, available: Math.max(available, 0)};
  };
  const byCategory = event.byCategory && Object.fromEntries(Object.entries(event.byCategory).map(([name, counts]) => {
    return [name, taking(counts, seatsIn(parties.filter(({category}) => category === name)))];
  }));
  return {...event, ...taking(event, seatsIn(parties)), byCategory};
}
