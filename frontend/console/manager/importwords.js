// Words for the parts of an import.

import {whoIs} from '../common/names.js';

/** @type {Record<string, Record<string, string>>} what a column can mean, in groups */
export const meanings = {
  'Event': {
    title: 'Title',
    date: 'Date',
    startTime: 'Start time',
    endTime: 'End time',
    venue: 'Venue',
    capacity: 'Seats',
    eventType: 'Type',
    description: 'Description',
    eventID: 'Event ID',
    city: 'City',
  },
  'Other dates and times': {
    endDate: 'Last day',
    duration: 'Duration',
    slot: 'Time of day',
    allDay: 'All day',
    month: 'Month',
    year: 'Year',
    timeZone: 'Time zone',
  },
  'Sales': {
    plan: 'Seating plan',
    blocked: 'Blocked seats',
    categories: 'Categories',
    ticketTypes: 'Available ticket types',
    seatsPerCustomer: 'Maximum seats per customer',
    paid: 'Paid',
    opens: 'Sales open',
    closes: 'Sales close',
    offerSeconds: 'Seconds to accept an offer',
  },
  'Booking': {
    customerID: 'Customer',
    guestNumber: 'Guest number (from another system)',
    person: 'Name or email (used to create an ID)',
    quantity: 'Seats booked',
    companions: 'Additional guests',
    category: 'Category',
    ticketType: 'Ticket type',
    place: 'Seat number',
    orderID: 'Order',
    ticket: 'Ticket number',
  },
  'Rows to skip': {status: 'Status', cancelled: 'Cancelled', active: 'Active'},
};

/** contactMeanings are offered while contacts are stored. Such a column can also be the one that gives the IDs. */
export const contactMeanings = {guestName: 'Guest’s name', email: 'Email address'};

/** @type {Record<string, Record<string, string>>} the same for the plan of a hall */
export const planMeanings = {
  Plan: {
    section: 'Section',
    row: 'Row',
    rows: 'Range of rows',
    place: 'Seat number or range',
    lastPlace: 'Last seat number',
    count: 'Number of seats',
    position: 'Position in the row',
    category: 'Category',
    rank: 'Rank',
  },
};

/** @param {string} name of a meaning, or of a field of events */
export function labelOf(name) {
  const groups = [...Object.values(meanings), contactMeanings, planMeanings.Plan];
  return groups.find((group) => Object.hasOwn(group, name))?.[name] ?? name;
}

/** @param {import('./importfile.js').Place} place */
export function placeOf({sheet, row, line}) {
  return line ? `Line ${line}` : `${sheet ? `${sheet}, row` : 'Row'} ${row}`;
}

/**
 * rewordings remove advice about command-line flags from the importer's messages, because the form offers those
 * choices.
 * @type {[RegExp, string][]}
 */
const rewordings = [
  [/; use --front to specify where it is/, ''],
  [/; if that is wrong, pass --front/, ''],
  [/ If the column means something else, pass --column .*/, ''],
  [/ (?:If the file has them|To use one category for all rows), pass --.*?(?= Nothing of order |$)/, ''],
  [/; if that is wrong, use \w+$|; demsctl export events lists them/, ''],
  [/^The option --\S+ /, ''],
  [/ only with --column .*/, ' only if it is read as the event ID'],
  [/ with --date-order \w+/, ' in that order of day and month'],
  [/only if you select it with --sheet/, 'only if you select it'],
  [/run demsctl contact put ID --sign-in/, 'edit their contact details and select “May sign in”'],
  [/, pass --column HEADING=person for their names and addresses/,
    ', read their names and addresses as “Name or email”'],
  [/[:;,] (?:(?![:;] ).)*(?<![^ (])--[a-z].*/, ''],
  [/run demsctl mail resend EVENT --customer ID/, 'use “Find a guest” and “Resend by email”'],
  [/; set one with demsctl city add --zone/, '; ask an operator to set one'],
  [/ with demsctl order put| with: demsctl event remove .*/, ''],
];

/**
 * plain returns a message of the importer as a sentence without command-line flags, and with guests’ names.
 * @param {string} text
 */
export function plain(text) {
  const reworded = rewordings.reduce((rest, [pattern, words]) => rest.replace(pattern, words), text)
    .replace(/\b[A-Z]{3}C:guest-[0-9a-f]+/g, whoIs);
  return `${reworded.charAt(0).toUpperCase()}${reworded.slice(1).replace(/\.$/, '')}.`;
}

/**
 * isAboutColumns reports whether a note says what the table of columns shows.
 * @param {string} note
 */
export function isAboutColumns(note) {
  return /^--column |^ignoring columns: |; to (?:read such a|choose the) column, /.test(note);
}
