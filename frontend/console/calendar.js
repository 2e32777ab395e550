// A city's month: a grid of weeks, or a list of days where the screen is narrow.

import {demand, timeAndPlace} from './captions.js';
import {html} from './markup.js';
import {day, daysOf, keyOf, readEvent, today, types, when} from './words.js';

/** lanes are the short names of the slots. */
export const lanes = ['am', 'pm', 'eve'];

const weekdays = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];

/** @typedef {import('./types.js').Listed} Listed */

/**
 * @param {string} month
 * @param {Listed[]} events
 * @param {string} [chosen] the key of an event
 */
export function calendar(month, events, chosen) {
  const dates = daysOf(month);
  const before = (new Date(dates[0]).getUTCDay() + 6) % 7;
  const after = 6 - (before + dates.length - 1) % 7;
  const blank = html`<div class="cell"></div>`;
  return html`
    <div class="month">
      ${weekdays.map((name) => html`<span class="wd">${name}</span>`)}
      ${Array(before).fill(blank)}
      ${dates.map((date) => cell(date, events.filter((event) => event.date === date), chosen))}
      ${Array(after).fill(blank)}
    </div>`;
}

/**
 * @param {string} date
 * @param {Listed[]} events
 * @param {string} [chosen]
 */
function cell(date, events, chosen) {
  const isOver = date < today();
  return html`
    <div class="cell ${date === today() && 'today'} ${isOver && 'past'}" data-key="${date}">
      <b>
        <span class="weekday">${day(date).slice(0, 3)}</span> ${Number(date.slice(8))}
        ${isOver && events.length > 0 && html`<small class="tag">past</small>`}
      </b>
      ${lanes.map((name, slot) => {
        const here = events.filter((event) => readEvent(event.eventID).slot === slot);
        const taken = html`<small>${name}</small>${here.map((event) => entry(event, chosen))}`;
        const free = html`<button class="add" data-do="add" value="${date} ${slot}" tabindex="-1">+ ${name}</button>`;
        return html`<span class="lane">${here.length > 0 ? taken : free}</span>`;
      })}
    </div>`;
}

/**
 * @param {Listed} event
 * @param {string} [chosen]
 */
function entry(event, chosen) {
  const {eventType, eventID, date, title, booked, capacity, available} = event;
  const key = keyOf(event);
  const place = timeAndPlace(event);
  const more = demand(event);
  const parts = [title, types[eventType], when(eventID), place, `${booked} of ${capacity} booked`, more];
  const label = parts.filter(Boolean).join(', ');
  return html`
    <button data-key="${key}" data-do="choose" value="${key}" class="${!available && 'full'}"
      aria-pressed="${String(key === chosen)}" aria-label="${label}${date < today() && ', past'}">
      <progress max="${capacity}" value="${booked}" aria-hidden="true"></progress>
      ${title && html`<b class="brief" dir="auto" title="${title}">${title}</b>`}
      ${place && html`<small class="brief" title="${place}">${place}</small>`}
      <span class="t">${types[eventType]}</span><span>${booked}/<wbr>${capacity}</span>
      ${more && html`<small>${more}</small>`}
    </button>`;
}
