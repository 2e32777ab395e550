// A city's month: a grid of weeks, or a list of days where the screen is narrow.

import {slotOf} from '../common/dates.js';
import {entry, inOrder} from './entry.js';
import {html} from '../common/markup.js';
import {day} from '../common/words.js';

/** lanes are the short names of the slots. */
export const lanes = ['am', 'pm', 'eve'];

const weekdays = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];

/** @typedef {import('./programme.js').Day} Day */
/** @typedef {import('./entry.js').Context} Context */

/**
 * @param {Day[]} days all of a month
 * @param {Context} context
 */
export function calendar(days, context) {
  const before = (new Date(days[0].date).getUTCDay() + 6) % 7;
  const after = 6 - (before + days.length - 1) % 7;
  const blank = html`<div class="cell"></div>`;
  return html`
    <div class="month" data-key="month">
      ${weekdays.map((name) => html`<span class="wd">${name}</span>`)}
      ${Array(before).fill(blank)}
      ${days.map((one) => cell(one, context))}
      ${Array(after).fill(blank)}
    </div>`;
}

/**
 * @param {Day} shown
 * @param {Context} context
 */
function cell({date, events, hasMore}, context) {
  const {session} = context;
  const isOver = date < session.firstCurrentDay([session.homeCity]);
  return html`
    <div class="cell ${date === session.today && 'today'} ${isOver && 'past'}" data-key="${date}">
      <p class="date">
        <button data-do="day" value="${date}" aria-label="${day(date)}" ${events.length === 0 && html`tabindex="-1"`}
          ><span class="weekday">${day(date).slice(0, 3)} </span>${Number(date.slice(8))}</button>
        ${isOver && events.length > 0 && html`<small class="tag">past</small>`}
      </p>
      ${hasMore && html`
        <button class="all" data-key="all" data-do="day" value="${date}" aria-label="All events on ${day(date)}"
          >More than ${events.length}: see all</button>`}
      ${inOrder(events).map((event) => entry(event, context))}
      ${!hasMore && freeSlots(date, events)}
    </div>`;
}

/**
 * freeSlots renders a button to add an event in each empty slot of a day. Tab skips them, because keyboard users have
 * "Add an event".
 * @param {string} date
 * @param {import('../common/types.js').Listed[]} events
 */
function freeSlots(date, events) {
  const taken = events.filter((event) => event.date === date).map(slotOf);
  const buttons = lanes.map((name, slot) => !taken.includes(slot) && html`
    <button class="add" data-do="add" value="${date} ${slot}" tabindex="-1">+ ${name}</button>`);
  return html`<p class="free-slots" data-key="free">${buttons}</p>`;
}
