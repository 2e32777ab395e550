// A city's month: a grid of weeks, or a list of days where the screen is narrow.

import {demand, timeAndPlace, titleOf} from '../common/captions.js';
import {hasSeveralDays, isPast, lastDayOf, slotOf, when} from '../common/dates.js';
import {html} from '../common/markup.js';
import {count, day, daysOf, keyOf, today} from '../common/words.js';

/** lanes are the short names of the slots. */
export const lanes = ['am', 'pm', 'eve'];

const weekdays = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];

/** mostInCell is how many events a day of the month shows. A fuller day shows the first of each slot, and a button. */
const mostInCell = 9;

/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {{session: import('../common/session.js').Session, chosen?: string}} Context chosen is the key of an event. */

/**
 * @param {string} month
 * @param {Listed[]} events
 * @param {Context} context
 */
export function calendar(month, events, context) {
  const dates = daysOf(month);
  const before = (new Date(dates[0]).getUTCDay() + 6) % 7;
  const after = 6 - (before + dates.length - 1) % 7;
  const blank = html`<div class="cell"></div>`;
  return html`
    <div class="month">
      ${weekdays.map((name) => html`<span class="wd">${name}</span>`)}
      ${Array(before).fill(blank)}
      ${dates.map((date) => cell(date, eventsOn(date, events), context))}
      ${Array(after).fill(blank)}
    </div>`;
}

/**
 * wholeDay lists all events of one day in place of the month.
 * @param {string} date
 * @param {Listed[]} events of the month
 * @param {Context} context
 */
export function wholeDay(date, events, context) {
  const all = eventsOn(date, events);
  return html`
    <section data-key="day ${date}">
      <div class="head">
        <h2 tabindex="-1">${day(date)}, ${count(all.length, 'event')}</h2>
        <button class="quiet" data-do="wholeMonth">Back to the month</button>
      </div>
      <div class="cell whole">${all.map((event) => entry(event, context))}</div>
    </section>`;
}

/**
 * eventsOn returns the events of a day. One with an end date is on each of its days.
 * @param {string} date
 * @param {Listed[]} events
 */
function eventsOn(date, events) {
  return events.filter((event) => event.date <= date && date <= (event.endDate ?? event.date));
}

/**
 * @param {string} date
 * @param {Listed[]} events
 * @param {Context} context
 */
function cell(date, events, context) {
  const isOver = date < today();
  const isCrowded = events.length > mostInCell;
  return html`
    <div class="cell ${date === today() && 'today'} ${isOver && 'past'}" data-key="${date}">
      <b>
        <span class="weekday">${day(date).slice(0, 3)}</span> ${Number(date.slice(8))}
        ${isOver && events.length > 0 && html`<small class="tag">past</small>`}
        ${isCrowded && html`
          <button class="all" data-do="wholeDay" value="${date}"
            aria-label="All ${count(events.length, 'event')} of ${day(date)}"
            >All ${count(events.length, 'event')}</button>`}
      </b>
      ${lanes.map((name, slot) => {
        const here = events.filter((event) => (event.date === date ? slotOf(event) : 0) === slot);
        const shown = isCrowded ? here.slice(0, 1) : here;
        const rest = here.length > shown.length && html`<small>and ${here.length - shown.length} more</small>`;
        const taken = html`<small>${name}</small>${shown.map((event) => entry(event, context))}${rest}`;
        const free = html`<button class="add" data-do="add" value="${date} ${slot}" tabindex="-1">+ ${name}</button>`;
        return html`<span class="lane">${here.length > 0 ? taken : free}</span>`;
      })}
    </div>`;
}

/**
 * @param {Listed} event
 * @param {Context} context
 */
function entry(event, {session, chosen}) {
  const {booked, capacity, available} = event;
  const key = keyOf(event);
  const title = titleOf(event);
  const type = session.typeLabel(event.eventType);
  const place = timeAndPlace(event);
  const more = demand(event);
  const parts = [title, type, when(event), event.venue, `${booked} of ${capacity} booked`, more];
  const label = parts.filter(Boolean).join(', ');
  return html`
    <button data-key="${key}" data-do="choose" value="${key}" class="${!available && 'full'}"
      aria-pressed="${String(key === chosen)}" aria-label="${label}${isPast(event) && ', past'}">
      <progress max="${capacity}" value="${booked}" aria-hidden="true"></progress>
      ${title && html`<b class="brief" dir="auto" title="${title}">${title}</b>`}
      ${place && html`<small class="brief" title="${place}">${place}</small>`}
      ${hasSeveralDays(event) && html`<small>until ${day(lastDayOf(event))}</small>`}
      <span class="t">${type}</span><span>${booked}/<wbr>${capacity}</span>
      ${more && html`<small>${more}</small>`}
    </button>`;
}
