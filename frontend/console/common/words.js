// Words for people in place of identifiers and codes.

// @ts-nocheck
/* eslint-disable */

import {formatDate, t} from './language.js';

/** @type {Record<string, string>} the labels of the types that every cluster has; Session.types has all */
export const defaultTypes = {conference: 'Conference', seminar: 'Seminar', tradeshow: 'Trade show'};
export const slots = ['morning', 'afternoon', 'evening'];

const dayStyle = {weekday: 'short', day: 'numeric', month: 'short', timeZone: 'UTC'};
const monthStyle = {month: 'long', year: 'numeric', timeZone: 'UTC'};
const listFormat = new Intl.ListFormat('en-GB');

export {eventOf, keyOf} from './keys.js'; // <dems-hall> needs nothing else from here

export const day = (date) => formatDate(date, dayStyle).replace(',', ''); // Mon 10 May
export const monthName = (month) => formatDate(month, monthStyle); // May 2027
export const slotName = (slot) => t(['slot.morning', 'slot.afternoon', 'slot.evening'][slot]); // evening
export const labelled = (label, subject) => t('page.labelled', {label, subject}); // Book: Hamlet
export const count = (number, word) => `${number.toLocaleString('en')} ${word}${number === 1 ? '' : 's'}`; // 2 seats
export const list = (words) => listFormat.format(words); // n1, n2 and n3
export const clock = (time) => new Date(time).toTimeString().slice(0, 8); // 14:05:00, where the page is looked at

/** timeOfDay returns a time such as 19:30 as messages write it. Words such as "evening" stay as they are. */
export function timeOfDay(time) {
  const [, tens, ones, minute] = /^(\d)(\d):(\d\d)$/.exec(time) ?? [];
  if (!minute) {
    return time;
  }

  const hour = tens === '0' ? t('time.hourBeforeTen', {hour: ones}) : tens + ones;
  return t(minute === '00' ? 'time.onTheHour' : 'time.ofDay', {hour, minute});
}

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

/** The first and the last date that an event can have. */
export const firstDate = '2000-01-01';
export const lastDate = '2099-12-31';

/** canHaveEvents reports whether an event can be in a month. */
export const canHaveEvents = (month) => `${month}-01` >= firstDate && `${month}-01` <= lastDate;
