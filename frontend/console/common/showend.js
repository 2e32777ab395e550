// The moment at which an event ends in its city. With the setting closeAtEnd, its sales close then.

import {localEndOf} from './dates.js';
import {knownZone, momentOf} from './localtime.js';

/** @type {Map<string, number>} by zone and local time. A page asks several times a second, and Intl is slow. */
const moments = new Map();

/**
 * endOf returns milliseconds since 1970, or NaN if the event's date or the zone is not known.
 * @param {import('./types.js').Captioned} event
 * @param {string} zone
 */
export function endOf(event, zone) {
  const local = localEndOf(event);
  if (Number.isNaN(local) || !knownZone(zone)) {
    return NaN;
  }

  const key = `${zone} ${local}`;
  const moment = moments.get(key) ?? momentOf(local, zone);
  moments.set(key, moment);
  return moment;
}
