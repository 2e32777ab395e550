// The moment at which an event ends in its city. With the setting closeAtEnd, its sales close then.

import {dayLength, localEndOf} from './dates.js';

/** @type {Map<string, number>} by zone and local time. A page asks several times a second, and Intl is slow. */
const moments = new Map();

/**
 * endOf returns milliseconds since 1970, or NaN if the event's date or the zone is not known.
 * @param {import('./types.js').Captioned} event
 * @param {string} zone
 */
export function endOf(event, zone) {
  const local = localEndOf(event);
  const key = `${zone} ${local}`;
  const moment = moments.get(key) ?? momentOf(local, zone);
  moments.set(key, moment);
  return moment;
}

/**
 * momentOf takes the later moment for a time that the clocks show twice or skip, so that sales never close early.
 * @param {number} local
 * @param {string} zone
 */
function momentOf(local, zone) {
  const offsetAt = offsetsOf(zone);
  if (!offsetAt || Number.isNaN(local)) {
    return NaN;
  }

  const candidates = [local - dayLength, local + dayLength].map((time) => local - offsetAt(time));
  const shown = candidates.filter((time) => time + offsetAt(time) === local);
  return Math.max(...shown.length > 0 ? shown : candidates);
}

/**
 * offsetsOf returns a function for a zone's offset at a whole minute, unless the browser does not know the zone.
 * @param {string} timeZone
 */
export function offsetsOf(timeZone) {
  try {
    const format = new Intl.DateTimeFormat('en-US', {
      timeZone, hourCycle: 'h23', year: 'numeric', month: 'numeric', day: 'numeric', hour: 'numeric', minute: 'numeric',
    });
    return (/** @type {number} */ time) => {
      const parts = Object.fromEntries(format.formatToParts(time).map(({type, value}) => [type, Number(value)]));
      return Date.UTC(parts.year, parts.month - 1, parts.day, parts.hour, parts.minute) - time;
    };
  } catch {
    return undefined;
  }
}
