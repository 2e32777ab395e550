// Warnings about an event whose capacity or categories do not match its seating plan.

import {html} from '../common/markup.js';
import {note} from '../common/parts.js';
import {count, list} from '../common/words.js';

/** @typedef {import('../common/hall.js').Hall} Hall */
/** @typedef {{capacity: number, categories?: Record<string, number>}} Seats */

/**
 * isLimit reports whether an event's capacity is below the seats of its seating plan or of its categories. Such a limit
 * is kept when the event gets another plan.
 * @param {Seats} event
 * @param {number} places the number of seats in its current seating plan
 */
export function isLimit({capacity, categories = {}}, places) {
  return capacity < Math.max(places, Object.values(categories).reduce((sum, seats) => sum + seats, 0));
}

/**
 * unplacedNote names the categories that the seating plan has no seats for.
 * @param {Seats} event
 * @param {Hall | undefined} hall
 */
export function unplacedNote({categories = {}}, hall) {
  const names = Object.keys(categories).filter((name) => hall && !hall.categories.has(name));
  return names.length > 0 && note({
    key: 'unplaced',
    title: `This seating plan has no seats for ${list(names)}.`,
    text: 'Those tickets will have no seat number, like standing tickets. ' +
      'To sell numbered seats to children, for example, use a ticket type instead of a category.',
  });
}

/**
 * unsoldNote says how many seats of the categories and the seating plan exceed the capacity.
 * @param {Seats} event
 * @param {Hall | undefined} hall
 * @param {unknown} [remedy] stands below the note
 */
export function unsoldNote({capacity, categories = {}}, hall, remedy) {
  const plain = hall?.categories.has('') ? hall.places.filter(({category}) => !category).length : 0;
  const seats = Object.values(categories).reduce((sum, some) => sum + some, plain);
  return hall && capacity < seats && html`${unsold(seats, capacity)}${remedy}`;
}

/**
 * @param {number} seats
 * @param {number} capacity
 */
export function unsold(seats, capacity) {
  return note({
    key: 'unsold',
    title: `${count(seats - capacity, 'seat')} will stay unsold.`,
    text: `The event is limited to ${count(capacity, 'seat')}.`,
  });
}
