// The step in which a manager gives an event a new date, time or venue. The editor saves it.

import {appointment, moment} from '../common/captions.js';
import {dayLength, dayOffset} from '../common/dates.js';
import {appointmentFields} from './fields.js';
import {isOwn} from '../common/ids.js';
import {html} from '../common/markup.js';
import {count} from '../common/words.js';

/** @typedef {import('../common/types.js').Event} Event */

/**
 * keepLength moves the last day of an event along with a new first one.
 * @param {HTMLFormElement} form
 * @param {Event} event as it was
 * @param {import('./fields.js').Texts} edits before this input
 */
export function keepLength(form, {date, endDate}, edits) {
  const [first, last] = ['date', 'endDate'].map((name) => {
    return /** @type {HTMLInputElement | null} */ (form.elements.namedItem(name));
  });
  if (!date || !endDate || !first || !last) {
    return;
  }

  const hasMoved = first.validity.valid && first.value !== (edits.date ?? date);
  if (hasMoved) {
    last.value = dayOffset(first.value, (Date.parse(endDate) - Date.parse(date)) / dayLength);
  }
}

/**
 * @param {Event} event
 * @param {import('./fields.js').Texts} texts
 * @param {string} endsFrom the earliest last day
 */
export function postponement(event, texts, endsFrom) {
  const hasDate = isOwn(event.eventID);
  const fixed = html`
    <p class="small soft" data-key="fixed">
      The day is part of the ID ${event.eventID}, so only times and venue can change. For another day, add the event
      there, and move the bookings to it when you remove this one.
    </p>`;

  return html`
    ${!hasDate && fixed}
    ${appointmentFields(texts, {hasDate, endsFrom, hasCloses: Boolean(event.closes)})}
    <p class="small soft" data-key="effect">
      ${event.booked > 0 && `The tickets stay valid (${count(event.booked, 'seat')}), and their holders get a notice.`}
      ${event.closes && `Sales close on ${moment(event.closes)}, unless you change that, too.`}
    </p>`;
}

/**
 * postponed says what the step has done.
 * @param {Event} event
 */
export function postponed(event) {
  return {title: 'The event is moved.', text: `It is now on ${appointment(event)}. Everybody keeps their seat.`};
}
