// The files that the page makes for people to keep.

import {readEvent, slots} from './words.js';

/** lineBytes is the most that a line of iCalendar may have. */
const lineBytes = 75;

const dayLength = 86_400_000;

/** @typedef {import('./types.js').Captioned} Captioned */

/**
 * download hands a file to the browser.
 * @param {string} name
 * @param {Blob} content
 */
export function download(name, content) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000); // the browser reads it later
}

/**
 * doorList returns the bookings of an event as CSV that demsctl import reads. The BOM makes Excel read UTF-8.
 * @param {Captioned} event
 * @param {string[]} customers
 */
export function doorList({eventID, eventType, title = ''}, customers) {
  const rows = customers.map((customer) => [customer, eventID, eventType, title]);
  const lines = [['customerID', 'eventID', 'eventType', 'title'], ...rows].map((row) => row.map(csvCell).join(','));
  return new Blob([`\ufeff${lines.join('\r\n')}\r\n`], {type: 'text/csv;charset=utf-8'});
}

/**
 * csvCell keeps a text from becoming a formula, also in a spreadsheet that trims cells or splits at semicolons.
 * @param {string} text
 */
function csvCell(text) {
  const guarded = /^\s*[=+\-@']/.test(text) ? `'${text}` : text;
  return /[",;\t\r\n]|^\s|\s$/.test(guarded) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
}

/**
 * calendarEntry returns a booking as iCalendar (RFC 5545). Its UID is that of demsctl schedule --ics, so a calendar
 * that gets both has one entry.
 * @param {Captioned} booking
 * @param {{customer: string, kind: string, now: number}} about kind stands in for a title
 */
export function calendarEntry(booking, {customer, kind, now}) {
  const {eventType, eventID, title, venue} = booking;
  const description = `${kind}, in the ${slots[readEvent(eventID).slot]}, booked for ${customer}. ${eventID}`;
  const lines = [
    'BEGIN:VCALENDAR',
    'VERSION:2.0',
    'PRODID:-//DEMS//Schedule//EN',
    'BEGIN:VEVENT',
    `UID:${eventType}-${eventID}-${customer}@dems`,
    `DTSTAMP:${compact(now)}Z`,
    ...timesOf(booking),
    `SUMMARY:${calendarText(title ?? kind)}`,
    ...(venue ? [`LOCATION:${calendarText(venue)}`] : []),
    `DESCRIPTION:${calendarText(description)}`,
    'END:VEVENT',
    'END:VCALENDAR',
  ];
  return new Blob(lines.map(folded), {type: 'text/calendar;charset=utf-8'});
}

/**
 * timesOf returns start and end without a zone: only the clock at the venue is known. An event without a start fills
 * its day.
 * @param {Captioned} event
 */
function timesOf({eventID, startTime, endTime}) {
  const at = (/** @type {string} */ time) => Date.parse(`${readEvent(eventID).date}T${time}:00Z`);
  if (!startTime) {
    const [first, next] = [0, dayLength].map((later) => compact(at('00:00') + later).slice(0, 8));
    return [`DTSTART;VALUE=DATE:${first}`, `DTEND;VALUE=DATE:${next}`];
  }

  const start = `DTSTART:${compact(at(startTime))}`;
  if (!endTime || endTime === startTime) {
    return [start];
  }
  return [start, `DTEND:${compact(at(endTime) + (endTime < startTime ? dayLength : 0))}`];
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
