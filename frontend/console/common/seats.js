// Counting and describing seats. Where the field seats is absent, as in an old change, it means one seat.

import {isolated} from './bidi.js';
import {groupBy} from './groups.js';
import {legible} from './hall.js';
import {t} from './language.js';
import {count} from './words.js';

/** @typedef {import('./types.js').Event} Event */
/** @typedef {import('./types.js').Party} Party */

/** @param {Party[]} parties */
export function seatsIn(parties) {
  return parties.reduce((sum, {seats = 1}) => sum + seats, 0);
}

/**
 * seatCount returns a number of seats in words: 2 seats.
 * @param {number} seats
 */
export function seatCount(seats) {
  return t('seats.count', {count: seats});
}

/**
 * partyOf describes some seats: 2 seats, stalls, 2 × Child, order 1042. One plain seat needs no words.
 * @param {Party} party
 */
export function partyOf(party) {
  const {seats = 1, category, orderID} = party;
  const order = orderID && t('order.named', {id: orderID});
  return [seats > 1 && seatCount(seats), legible(category), typeWords(party), order].filter(Boolean).join(', ');
}

/**
 * typesOf returns the ticket type of each seat, or null.
 * @param {Party} party
 * @returns {(string | null)[]}
 */
function typesOf({seats = 1, ticketType, ticketTypes}) {
  return ticketTypes ?? Array(seats).fill(ticketType ?? null);
}

/**
 * typeWords counts the ticket types of some seats: 2 × Adult, 1 × Child. One seat has the bare type.
 * @param {Party} party
 */
export function typeWords(party) {
  const all = typesOf(party);
  const groups = groupBy(all.flatMap((type) => type ?? []), (type) => type);
  return groups.map((same) => (all.length > 1 ? `${same.length} × ` : '') + isolated(same[0])).join(', ');
}

/**
 * aSeat returns "a seat", or their number.
 * @param {number} [seats]
 */
export function aSeat(seats = 1) {
  return seats === 1 ? 'a seat' : count(seats, 'seat');
}

/**
 * merged combines parties with the same key, adding up seats, seat numbers and ticket types. The result is split if any
 * of its parties is. All other fields come from the first party.
 * @template {Party} T
 * @param {T[]} parties
 * @param {(party: T) => string} keyFor
 * @returns {T[]}
 */
export function merged(parties, keyFor) {
  return groupBy(parties, keyFor).map((group) => {
    const places = group.flatMap((party) => party.places ?? party.place ?? []);
    const former = group.flatMap(({formerPlaces = []}) => formerPlaces);
    const orNone = (/** @type {string[]} */ names) => names.length > 0 ? names : undefined;
    const split = group.some((party) => party.split) || undefined;
    const types = group.flatMap(typesOf);
    const ticketTypes = types.some(Boolean) ? types : undefined;
    const sums = {seats: seatsIn(group), places: orNone(places), formerPlaces: orNone(former), split, ticketTypes};
    return {...group[0], ...sums};
  });
}

/**
 * byCustomer returns one booking for each customer, where the cluster lists each order and category separately. When an
 * event is removed, all of a customer's seats have the same outcome.
 * @template {Party & {customerID: string}} T
 * @param {T[]} parties
 */
export function byCustomer(parties) {
  return merged(parties, ({customerID}) => customerID);
}

/**
 * tally counts bookings, and their seats if those are more: 3 bookings (7 seats). Without a word it begins with the
 * bare number.
 * @param {Party[]} bookings
 * @param {string} [word]
 */
export function tally(bookings, word) {
  const number = word ? count(bookings.length, word) : bookings.length.toLocaleString('en');
  const seats = seatsIn(bookings);
  return seats > bookings.length ? `${number} (${count(seats, 'seat')})` : number;
}

/**
 * freeIn returns how many seats of an event can be booked, which is at most the sum of what its categories have left.
 * @param {Event} event
 */
export function freeIn(event) {
  return Math.min(event.available, roomsOf(event).reduce((sum, free) => sum + free, 0));
}

/**
 * roomsOf returns the free seats of each category, or those of an event that has none.
 * @param {Event} event
 */
export function roomsOf(event) {
  const rooms = [...freeByCategory(event).values()];
  return rooms.length > 0 ? rooms : [event.available];
}

/**
 * freeByCategory returns the available seats by category, and is empty for an event without categories. If an event has
 * both categories and numbered seats without a category, those seats are under the empty name.
 * @param {Event} event
 * @returns {Map<string, number>}
 */
export function freeByCategory({available, byCategory = {}, plan}) {
  const free = new Map(Object.entries(byCategory).map(([name, counts]) => [name, counts.available]));
  const others = [...free.values()].reduce((rest, seats) => rest - seats, available);
  return plan && free.size > 0 && others > 0 ? new Map([['', others], ...free]) : free;
}

/**
 * fits reports whether one customer can book a number of seats of an event together.
 * @param {Event} event
 * @param {number} seats
 */
export function fits(event, seats) {
  return seats <= (event.seatsPerCustomer ?? 1) && roomsOf(event).some((free) => free >= seats);
}
