// Words for people in place of identifiers and codes.

// @ts-nocheck
/* eslint-disable */

/** @type {Record<string, string>} */
export const types = {conference: 'Conference', seminar: 'Seminar', tradeshow: 'Trade show'};
export const slots = ['morning', 'afternoon', 'evening'];
/** @type {Record<string, string>} */
export const operations = {addEvent: 'sets an event', removeEvent: 'removes an event', bookEvent: 'books a seat', cancelEvent: 'gives a seat back', swapEvent: 'swaps seats'};

const slotLetters = 'MAE';
const dayFormat = new Intl.DateTimeFormat('en-GB', {weekday: 'short', day: 'numeric', month: 'short', timeZone: 'UTC'});
const monthFormat = new Intl.DateTimeFormat('en-GB', {month: 'long', year: 'numeric', timeZone: 'UTC'});
const listFormat = new Intl.ListFormat('en-GB');

/** readEvent returns what the ID of an event says: city, date (2027-05-10) and slot (0 to 2). */
export function readEvent(id) {
  return {city: id.slice(0, 3), slot: slotLetters.indexOf(id[3]), date: `20${id.slice(8)}-${id.slice(6, 8)}-${id.slice(4, 6)}`};
}

/** eventID returns the ID of an event in a city, on a date, in a slot. */
export const eventID = (city, date, slot) => city + slotLetters[slot] + date.slice(8) + date.slice(5, 7) + date.slice(2, 4);

/** keyOf returns what tells an event from all others, as addresses name it. */
export const keyOf = (event) => `${event.eventType}/${event.eventID}`;

export const day = (date) => dayFormat.format(new Date(date)).replace(',', ''); // Mon 10 May
export const when = (id) => `${day(readEvent(id).date)}, ${slots[readEvent(id).slot]}`; // Mon 10 May, morning
export const monthName = (month) => monthFormat.format(new Date(month)); // May 2027
export const count = (number, word) => `${number.toLocaleString('en')} ${word}${number === 1 ? '' : 's'}`; // 2 seats
export const list = (words) => listFormat.format(words); // n1, n2 and n3
export const clock = (time) => new Date(time).toTimeString().slice(0, 8); // 14:05:00, where the page is looked at
export const today = () => new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString().slice(0, 10); // there, too

/** monthOffset returns the month that many months later. */
export function monthOffset(month, months) {
  const date = new Date(month);
  date.setUTCMonth(date.getUTCMonth() + months);
  return date.toISOString().slice(0, 7);
}

/** daysOf returns the dates of a month. */
export function daysOf(month) {
  const last = new Date(Date.UTC(month.slice(0, 4), month.slice(5), 0)).getUTCDate();
  return Array.from({length: last}, (_, index) => `${month}-${String(index + 1).padStart(2, '0')}`);
}

/** The first and the last date that the ID of an event can name. */
export const firstDate = '2000-01-01';
export const lastDate = '2099-12-31';

/** canHaveEvents reports whether the ID of an event can name a month. */
export const canHaveEvents = (month) => `${month}-01` >= firstDate && `${month}-01` <= lastDate;

/** isPast reports whether the day of an event is over. */
export const isPast = (id) => readEvent(id).date < today();

/** whenInFull returns the time of an event with its year: Mon 10 May 2027, morning. */
export const whenInFull = (id) => when(id).replace(',', ` 20${id.slice(8)},`);

/** whenBeside returns the time of an event, with its year if that is not the year of the other event. */
export const whenBeside = (id, other) => (id.slice(8) === other.slice(8) ? when(id) : whenInFull(id));

/** eventOf is the reverse of keyOf. */
export function eventOf(key) {
  const [eventType, id] = String(key).split('/');
  return {eventType, eventID: id};
}
