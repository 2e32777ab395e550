// Warnings about an event whose seats and hall do not agree.

import {html} from '../common/markup.js';
import {note} from '../common/parts.js';
import {count, list} from '../common/words.js';

/** @typedef {import('../common/hall.js').Hall} Hall */
/** @typedef {{capacity: number, categories?: Record<string, number>}} Seats */

/**
 * isLimit reports whether the capacity of an event stays with another hall. Any other one begins to follow it.
 * @param {Seats} event
 * @param {number} places of the hall that it has
 */
export function isLimit({capacity, categories = {}}, places) {
  return capacity < Math.max(places, Object.values(categories).reduce((sum, seats) => sum + seats, 0));
}

/**
 * unplacedNote names the categories that the hall has no places for.
 * @param {import('../common/session.js').Session} session
 * @param {Seats} event
 * @param {Hall | undefined} hall
 */
export function unplacedNote(session, {categories = {}}, hall) {
  const names = Object.keys(categories).filter((name) => hall && !hall.categories.has(name));
  return names.length > 0 && note({
    key: 'unplaced',
    title: `This hall has no places for ${list(names)}.`,
    text: [
      'Such seats are only counted, as for standing, and their tickets name no place.',
      session.hasTicketTypes && ' For a child who needs a place, use a ticket type instead.',
    ],
  });
}

/**
 * unsoldNote says how many seats of the categories and the hall exceed the capacity.
 * @param {Seats} event
 * @param {Hall | undefined} hall
 * @param {unknown} [remedy] stands below the note
 */
export function unsoldNote({capacity, categories = {}}, hall, remedy) {
  const plain = hall?.categories.has('') ? hall.places.filter(({category}) => !category).length : 0;
  const seats = Object.values(categories).reduce((sum, some) => sum + some, plain);
  const areAllPlaces = Object.keys(categories).every((name) => hall?.categories.has(name));
  return hall && capacity < seats && html`${unsold(seats, capacity, areAllPlaces ? 'place' : 'seat')}${remedy}`;
}

/**
 * @param {number} seats
 * @param {number} capacity
 * @param {string} word for a seat
 */
export function unsold(seats, capacity, word) {
  return note({
    key: 'unsold',
    title: `${count(seats - capacity, word)} will stay unsold.`,
    text: `The event is limited to ${count(capacity, 'seat')}.`,
  });
}
