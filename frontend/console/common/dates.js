// When an event is, as values and in words. These functions take the event, since only a short ID has a date.

import {readShortID} from './ids.js';
import {formatDate, t} from './language.js';
import {day, slotName, timeOfDay} from './words.js';

/** @typedef {import('./types.js').Captioned} Captioned */

export const dayLength = 86_400_000;

/** @type {Intl.DateTimeFormatOptions} */
const fullDayStyle = {weekday: 'short', day: 'numeric', month: 'short', year: 'numeric', timeZone: 'UTC'};

/** @type {Intl.DateTimeFormatOptions} */
const longDayStyle = {dateStyle: 'full', timeZone: 'UTC'};

/**
 * dateOf returns the first day. It is empty for an event of which only a custom ID is known.
 * @param {Captioned} event
 */
export function dateOf({eventID, date}) {
  return date ?? readShortID(eventID)?.date ?? '';
}

/**
 * localEndOf returns what the city's clocks show when an event ends, as a time in UTC. It is the console's only rule
 * for the end, and the same as in the Go package internal/ending.
 * @param {Captioned} event
 * @returns {number} milliseconds since 1970, or NaN if the event's date is not known
 */
export function localEndOf(event) {
  const {startTime, endTime, endDate = dateOf(event)} = event;
  if (!startTime || !endTime) {
    return Date.parse(endDate) + dayLength;
  }

  const endsOnEndDate = endDate > dateOf(event);
  return Date.parse(`${endDate}T${endTime}Z`) + (endTime <= startTime && !endsOnEndDate ? dayLength : 0);
}

/**
 * lastDayOf returns the day of an event's last minute, so one that ends at 00:00 has no part of the day that then
 * begins. It is empty if the event's date is not known.
 * @param {Captioned} event
 */
export function lastDayOf(event) {
  const end = localEndOf(event);
  return Number.isNaN(end) ? '' : new Date(end - 1).toISOString().slice(0, 10);
}

/**
 * endDateOf returns the last day of an event that has an endDate. For an event without one, it returns nothing, even if
 * the event runs past midnight.
 * @param {Captioned} event
 */
export function endDateOf(event) {
  const {endDate} = event;
  return endDate && endDate > dateOf(event) ? lastDayOf(event) : endDate;
}

/**
 * shownUntil returns the last day on which a manager's calendar has an event. One that only lasts past midnight is on
 * its first day, and also on today while it may be running.
 * @param {Captioned} event
 * @param {string} today in its city
 */
export function shownUntil(event, today) {
  return lastDayOf(event) === today ? today : endDateOf(event) ?? dateOf(event);
}

/**
 * firstDayFrom returns the first day of an event in a list that begins on some day.
 * @param {Captioned} event
 * @param {string} from
 */
export function firstDayFrom(event, from) {
  return dateOf(event) < from ? from : dateOf(event);
}

/**
 * slotOf returns the part of the day, 0 to 2. The start time takes precedence over the letter of a short ID.
 * @param {Captioned} event
 */
export function slotOf({eventID, startTime}) {
  if (startTime) {
    return ['12:00', '17:00'].filter((begin) => startTime >= begin).length;
  }
  return readShortID(eventID)?.slot ?? 0;
}

/**
 * startOf returns a text that sorts events by their beginning.
 * @param {Captioned} event
 */
export function startOf(event) {
  return `${dateOf(event)} ${slotOf(event)} ${event.startTime ?? ''}`;
}

/**
 * overAt returns from when the cluster archives an event: 12:00 UTC on the day after its last day.
 * @param {Captioned} event
 * @returns {number} milliseconds since 1970
 */
export function overAt(event) {
  return Date.parse(lastDayOf(event)) + 1.5 * dayLength;
}

/** @param {Captioned} event */
export function hasSeveralDays(event) {
  return (endDateOf(event) ?? '') > dateOf(event);
}

/**
 * timeOf returns the start time. Without one, it returns the slot of a short ID, or an empty string for a custom ID.
 * @param {Captioned} event
 */
export function timeOf({eventID, startTime}) {
  const short = readShortID(eventID);
  if (startTime) {
    return timeOfDay(startTime);
  }
  return short ? slotName(short.slot) : '';
}

/**
 * when returns the time of an event: Mon 10 May, morning; Mon 10 May, 19:30; Mon 10 May, 18:00 to Wed 12 May, 12:00.
 * @param {Captioned} event
 */
export function when(event) {
  return phrase(event, day, timeOf(event));
}

/**
 * whenInFull is when with the year: Mon 10 May 2027, morning.
 * @param {Captioned} event
 */
export function whenInFull(event) {
  return phrase(event, dayInFull, timeOf(event));
}

/**
 * whenBeside is like when, but includes the year if event and other are in different years.
 * @param {Captioned} event
 * @param {Captioned} other
 */
export function whenBeside(event, other) {
  return dateOf(event).slice(0, 4) === dateOf(other).slice(0, 4) ? when(event) : whenInFull(event);
}

/**
 * daysInFull is whenInFull without what timesOf shows.
 * @param {Captioned} event
 */
export function daysInFull(event) {
  return phrase(event, dayInFull, event.startTime ? '' : timeOf(event));
}

/**
 * daysSpelledOut is daysInFull without abbreviations: Monday 10 May 2027.
 * @param {Captioned} event
 */
export function daysSpelledOut(event) {
  return phrase(event, (date) => formatDate(date, longDayStyle).replace(',', ''), event.startTime ? '' : timeOf(event));
}

/**
 * dayInFull returns a day with its year: Mon 10 May 2027.
 * @param {string} date
 */
export function dayInFull(date) {
  return formatDate(date, fullDayStyle).replace(',', '');
}

/**
 * @param {Captioned} event
 * @param {(date: string) => string} name names a day
 * @param {string} time is shown if the event has only one day
 */
function phrase(event, name, time) {
  const date = dateOf(event);
  return hasSeveralDays(event) ? period(event, name) : [date && name(date), time].filter(Boolean).join(', ');
}

/**
 * period returns the beginning and the end of an event of several days, each time with its day, as messages do.
 * @param {Captioned} event
 * @param {(date: string) => string} name names a day
 */
function period(event, name) {
  const {startTime, endTime, endDate = ''} = event;
  const at = (time = '') => time && t('time.at', {time: timeOfDay(time)});
  const on = (/** @type {string} */ date, /** @type {string} */ time) => {
    return time ? t('time.withDate', {date: name(date), time}) : name(date);
  };

  const slot = !startTime && timeOf(event);
  const start = slot ? t('time.inSlot', {slot}) : at(startTime);
  return t('time.days', {first: on(dateOf(event), start), last: on(endDate, at(endTime))});
}

/**
 * dayOffset returns the date that many days later.
 * @param {string} date
 * @param {number} days
 */
export function dayOffset(date, days) {
  return new Date(Date.parse(date) + days * dayLength).toISOString().slice(0, 10);
}
