// Time zones for calendar files, from the browser's own knowledge of them.

import {dayLength} from '../common/dates.js';
import {offsetsOf} from '../common/showend.js';

const minute = 60_000;

/** @typedef {{time: number, before: number, after: number}} Shift From this instant on, clocks have another offset. */

/**
 * shiftsOf returns the offset of a zone at the start of a period, and its changes in it. Times and offsets are in
 * milliseconds. It returns none for a zone that the browser does not know.
 * @param {string} zone
 * @param {number} from a whole minute
 * @param {number} until
 * @returns {Shift[]}
 */
export function shiftsOf(zone, from, until) {
  const offsetAt = offsetsOf(zone);
  if (!offsetAt) {
    return [];
  }

  let before = offsetAt(from);
  const shifts = [{time: from, before, after: before}];
  for (let time = from; time < until; time += dayLength) {
    const after = offsetAt(time + dayLength);
    if (after !== before) {
      shifts.push({time: findShift(offsetAt, time), before, after});
    }
    before = after;
  }
  return shifts;
}

/**
 * findShift returns the minute of a day in which the offset changes.
 * @param {(time: number) => number} offsetAt
 * @param {number} start
 */
function findShift(offsetAt, start) {
  let last = start;
  for (let step = 1024 * minute; step >= minute; step /= 2) {
    if (offsetAt(last + step) === offsetAt(start)) {
      last += step;
    }
  }
  return last + minute;
}
