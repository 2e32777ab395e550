// Time zones for calendar files, from the browser's own knowledge of them.

import {dayLength} from '../common/dates.js';
import {knownZone, offsetAt} from '../common/localtime.js';

const minute = 60_000;

/** @typedef {{time: number, before: number, after: number}} Shift From this instant on, clocks have another offset. */

/** lookBack reaches from the end of a summer to the end of the previous one. */
const lookBack = 400 * dayLength;

/**
 * shiftsOf returns the shifts that define the offset of a zone during a period. Times and offsets are in milliseconds.
 * It returns none for a zone that the browser does not know.
 *
 * The first shift is always to standard time, because old versions of Outlook misread a zone without it. The rules are
 * those of internal/calendar/zone.go.
 * @param {string} zone
 * @param {number} from a whole minute
 * @param {number} until
 * @returns {Shift[]}
 */
export function shiftsOf(zone, from, until) {
  if (!knownZone(zone)) {
    return [];
  }

  const past = shiftsBetween(zone, from - lookBack, from).slice(-2);
  const isSummer = past.length === 2 && !isToSummer(past[0]) && isToSummer(past[1]);
  const offset = offsetAt(from, zone);
  const leadUp = isSummer ? past : [{time: from, before: offset, after: offset}];
  return [...leadUp, ...shiftsBetween(zone, from, until)];
}

/**
 * isToSummer reports whether a shift begins daylight saving time.
 * @param {Shift} shift
 */
export function isToSummer({before, after}) {
  return after > before;
}

/**
 * shiftsBetween returns the changes of the offset in a period of whole days.
 * @param {string} zone
 * @param {number} from
 * @param {number} until
 */
function shiftsBetween(zone, from, until) {
  /** @type {Shift[]} */
  const shifts = [];
  let before = offsetAt(from, zone);
  for (let time = from; time < until; time += dayLength) {
    const after = offsetAt(time + dayLength, zone);
    if (after !== before) {
      shifts.push({time: findShift(zone, time), before, after});
    }
    before = after;
  }
  return shifts;
}

/**
 * findShift returns the minute of a day in which the offset changes.
 * @param {string} zone
 * @param {number} start
 */
function findShift(zone, start) {
  let last = start;
  for (let step = 1024 * minute; step >= minute; step /= 2) {
    if (offsetAt(last + step, zone) === offsetAt(start, zone)) {
      last += step;
    }
  }
  return last + minute;
}
