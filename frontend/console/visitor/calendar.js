// A booking as a file for calendars.

import {dateOf, dayLength, hasSeveralDays, localEndOf, timeOf} from '../common/dates.js';
import {t} from '../common/language.js';
import {sentences} from '../common/parts.js';
import {isToSummer, shiftsOf} from './zones.js';

/** lineBytes is the most that a line of iCalendar may have. */
const lineBytes = 75;

/** maxSequence is the largest integer of iCalendar. */
const maxSequence = 2 ** 31 - 1;

/** @typedef {import('../common/types.js').Captioned} Captioned */

/**
 * calendarEntry returns a booking as iCalendar (RFC 5545). Its UID and SEQUENCE are those of demsctl schedule --ics, so
 * a calendar that gets both has one entry, with the later times.
 * @param {Captioned & {revision?: number}} booking
 * @param {object} about
 * @param {string} about.customer
 * @param {string} about.kind stands in for a title
 * @param {string} about.bookedFor the name or ID that the reader knows the customer by, if any
 * @param {string} [about.place]
 * @param {string} [about.zone]
 * @param {number} about.now
 */
export function calendarEntry(booking, {customer, kind, bookedFor, place, zone, now}) {
  const {eventType, eventID, title, startTime} = booking;
  const description = sentences(
    bookedFor ? t('calendar.bookedFor', {name: bookedFor}) : t('calendar.booked'),
    !startTime && timeOf(booking) && t('calendar.slot', {slot: timeOf(booking)}),
  );
  const lines = [
    'BEGIN:VCALENDAR',
    'VERSION:2.0',
    'PRODID:-//DEMS//Schedule//EN',
    ...(zone && startTime ? zoneOf(booking, zone) : []),
    'BEGIN:VEVENT',
    `UID:${eventType}-${eventID}-${customer}@dems`,
    `DTSTAMP:${compact(now)}Z`,
    `SEQUENCE:${Math.min(booking.revision ?? 0, maxSequence)}`,
    ...timesOf(booking, zone),
    `SUMMARY:${calendarText(title ?? kind)}`,
    ...(place ? [`LOCATION:${calendarText(place)}`] : []),
    `DESCRIPTION:${calendarText(description)}`,
    'END:VEVENT',
    'END:VCALENDAR',
  ];
  return new Blob(lines.map(folded), {type: 'text/calendar;charset=utf-8'});
}

/**
 * timesOf returns start and end as the clock at the venue shows them. An event without a start fills its days. One
 * without an end has none here either, unless it lasts several days.
 * @param {Captioned} event
 * @param {string} [zone] that of the city, if it has one
 */
function timesOf(event, zone) {
  const first = dateOf(event);
  const {startTime} = event;
  const end = compact(localEndOf(event));
  if (!startTime) {
    return [`DTSTART;VALUE=DATE:${compact(at(first)).slice(0, 8)}`, `DTEND;VALUE=DATE:${end.slice(0, 8)}`];
  }

  const inZone = zone ? `;TZID=${zone}` : '';
  const hasEnd = event.endTime || hasSeveralDays(event);
  return [`DTSTART${inZone}:${compact(at(first, startTime))}`, ...(hasEnd ? [`DTEND${inZone}:${end}`] : [])];
}

/**
 * zoneOf defines a zone for the days of an event, for calendars that do not know it by its name.
 * @param {Captioned} event
 * @param {string} zone
 */
function zoneOf(event, zone) {
  const first = dateOf(event);
  const shifts = shiftsOf(zone, at(first) - 2 * dayLength, at(event.endDate ?? first) + 3 * dayLength);
  const observances = shifts.flatMap((shift) => {
    const {time, before, after} = shift;
    const kind = isToSummer(shift) ? 'DAYLIGHT' : 'STANDARD';
    const offsets = [`TZOFFSETFROM:${offsetText(before)}`, `TZOFFSETTO:${offsetText(after)}`];
    return [`BEGIN:${kind}`, `DTSTART:${compact(time + before)}`, ...offsets, `END:${kind}`];
  });
  return shifts.length > 0 ? ['BEGIN:VTIMEZONE', `TZID:${zone}`, ...observances, 'END:VTIMEZONE'] : [];
}

/**
 * offsetText returns milliseconds as in -0500.
 * @param {number} offset
 */
function offsetText(offset) {
  return (offset < 0 ? '-' : '+') + compact(Math.abs(offset)).slice(9, 13);
}

/**
 * at returns what a clock shows, as if that were UTC.
 * @param {string} date
 */
function at(date, time = '00:00') {
  return Date.parse(`${date}T${time}:00Z`);
}

/**
 * compact returns a time as in 20270510T190000.
 * @param {number} time
 */
function compact(time) {
  return new Date(time).toISOString().replace(/[-:]/g, '').slice(0, 15);
}

/** @param {string} text */
function calendarText(text) {
  return text.replace(/[\\;,]/g, '\\$&').replace(/\r\n?|\n/g, '\\n');
}

/**
 * folded breaks a line between characters, and ends it.
 * @param {string} line
 */
function folded(line) {
  const encoder = new TextEncoder();
  const pieces = [''];
  for (const character of line) {
    if (encoder.encode(pieces.at(-1) + character).length > lineBytes) {
      pieces.push(' ');
    }
    pieces[pieces.length - 1] += character;
  }
  return `${pieces.join('\r\n')}\r\n`;
}
