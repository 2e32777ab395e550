// An event as a button in the month, the day and the results of a search. Its fill is the seats that are booked.

import {demand, timesOf, titleOf} from '../common/captions.js';
import {hasSeveralDays, lastDayOf, shownUntil, startOf, timeOf, when} from '../common/dates.js';
import {html} from '../common/markup.js';
import {day, keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Listed} Listed */
/**
 * @typedef {object} Context
 * @property {import('../common/session.js').Session} session
 * @property {string} [chosen] the key of the event in the panel
 * @property {boolean} [hidesVenue]
 */

/** byName puts Room 2 before Room 10. */
export const byName = new Intl.Collator('en', {numeric: true}).compare;

/**
 * inOrder sorts events by their beginning and their venue. The cluster's order ignores the times of short IDs.
 * @param {Listed[]} events
 */
export function inOrder(events) {
  return [...events].sort((one, other) => {
    return byName(startOf(one), startOf(other)) || byName(one.venue ?? '', other.venue ?? '');
  });
}

/**
 * entry names the type only where there is no title, and the slot only where there is no time.
 * @param {Listed} event
 * @param {Context} context
 */
export function entry(event, {session, chosen, hidesVenue}) {
  const {booked, capacity, available, venue} = event;
  const key = keyOf(event);
  const title = titleOf(event);
  const type = session.typeLabel(event.eventType);
  const more = demand(event);
  const label = [title, type, when(event), venue, `${booked} of ${capacity} booked`, more].filter(Boolean).join(', ');
  const isOnSeveralDays = shownUntil(event, session.today) > event.date;
  const time = hasSeveralDays(event) ? timesWithDays(event) : timesOf(event) || timeOf(event);

  return html`
    <button data-key="${key}" data-do="choose" value="${key}" class="entry ${!available && 'full'}"
      aria-pressed="${String(key === chosen)}" aria-label="${label}${session.isPast(event) && ', past'}">
      <progress max="${capacity}" value="${booked}" aria-hidden="true"></progress>
      <b dir="auto" title="${title}">${title || type}</b>
      ${venue && !hidesVenue && html`<small class="venue" dir="auto" title="${venue}">${venue}</small>`}
      ${isOnSeveralDays && html`<small>${day(event.date)} to ${day(lastDayOf(event))}</small>`}
      ${time && html`<span>${time}</span>`}
      <span class="taken">${booked.toLocaleString('en')}/<wbr>${capacity.toLocaleString('en')}</span>
      ${more && html`<small>${more}</small>`}
    </button>`;
}

/**
 * timesWithDays returns the times of an event of several days, as far as they are set: Fri 18:00 until Sun 12:00.
 * @param {Listed} event
 */
function timesWithDays(event) {
  const {date, endDate, endTime} = event;
  const start = timeOf(event) && `${day(date).slice(0, 3)} ${timeOf(event)}`;
  const end = endTime && `until ${day(endDate).slice(0, 3)} ${endTime}`;
  return [start, end].filter(Boolean).join(' ');
}
