// What the clocks show in a time zone. A local time is a number of milliseconds, as if those clocks showed UTC.
//
// Where a zone is optional, the device's own stands in for one that is missing or that the browser does not know.

import {dayLength} from './dates.js';

const minute = 60_000;

/** lastZone is the last one in which a day ends. The sign of such names is inverted, so this is UTC−12. */
export const lastZone = 'Etc/GMT+12';

/** @type {Map<string | undefined, Intl.DateTimeFormat | undefined>} by zone. Creating a format is slow. */
const formats = new Map();

/** @type {Map<string | undefined, {time: number, date: string}>} by zone. A page asks for each of its events. */
const todays = new Map();

/** @param {string | undefined} timeZone */
function formatFor(timeZone) {
  if (!formats.has(timeZone)) {
    try {
      formats.set(timeZone, new Intl.DateTimeFormat('en-US', {
        timeZone, hourCycle: 'h23',
        year: 'numeric', month: 'numeric', day: 'numeric', hour: 'numeric', minute: 'numeric',
      }));
    } catch {
      formats.set(timeZone, undefined);
    }
  }
  return formats.get(timeZone);
}

/**
 * knownZone returns zone if the browser knows it.
 * @param {string} [zone]
 */
export function knownZone(zone) {
  return formatFor(zone) && zone;
}

/**
 * offsetAt returns how many milliseconds the clocks of zone are ahead of UTC at time.
 * @param {number} time
 * @param {string} [zone]
 */
export function offsetAt(time, zone) {
  const whole = Math.floor(time / minute) * minute;
  const parts = formatFor(knownZone(zone))?.formatToParts(whole) ?? [];
  const shown = Object.fromEntries(parts.map(({type, value}) => [type, Number(value)]));
  return Date.UTC(shown.year, shown.month - 1, shown.day, shown.hour, shown.minute) - whole;
}

/**
 * localText returns what the clocks of zone show at time: 2027-05-10T14:05.
 * @param {number} time
 * @param {string} [zone]
 */
export function localText(time, zone) {
  return new Date(time + offsetAt(time, zone)).toISOString().slice(0, 16);
}

/**
 * momentOf returns when the clocks of zone show local. It takes the later moment for a time that they show twice or
 * skip, so that sales never close early.
 * @param {number} local
 * @param {string} [zone]
 */
export function momentOf(local, zone) {
  const candidates = [local - dayLength, local + dayLength].map((time) => local - offsetAt(time, zone));
  const shown = candidates.filter((time) => time + offsetAt(time, zone) === local);
  return Math.max(...shown.length > 0 ? shown : candidates);
}

/**
 * todayIn returns the current date in zone.
 * @param {string} [zone]
 */
export function todayIn(zone) {
  const time = Math.floor(Date.now() / minute) * minute;
  const cached = todays.get(zone);
  const today = cached?.time === time ? cached : {time, date: localText(time, zone).slice(0, 10)};
  todays.set(zone, today);
  return today.date;
}
