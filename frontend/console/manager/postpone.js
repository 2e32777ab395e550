// The step in which a manager gives an event a new date, time or venue. The editor saves it.

import {appointment, moment} from '../common/captions.js';
import {dateOf, dayLength} from '../common/dates.js';
import {hasFeature} from '../common/features.js';
import {appointmentFields} from './fields.js';
import {isOwn} from '../common/ids.js';
import {html} from '../common/markup.js';
import {note} from '../common/parts.js';
import {count, list} from '../common/words.js';
import {mayHaveOffers} from './waitlistfile.js';

/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {import('./audience.js').MoveReach} MoveReach */

/**
 * keepLength moves the end of an event along with a new start, so that it lasts as long as before.
 * @param {HTMLFormElement} form
 * @param {Event} event as it was
 */
export function keepLength(form, event) {
  const {date, startTime, endDate, endTime} = /** @type {Record<string, HTMLInputElement | undefined>} */ (
    /** @type {unknown} */ (form.elements));
  if (!startTime || !endTime || date?.validity.valid === false) {
    return;
  }

  const hasTimes = Boolean(event.startTime && event.endTime && startTime.value);
  const at = (/** @type {string} */ day, time = '') => Date.parse(`${day}T${hasTimes ? time : '00:00'}Z`);
  const length = at(event.endDate ?? dateOf(event), event.endTime) - at(dateOf(event), event.startTime);
  const start = at(date?.value ?? dateOf(event), startTime.value);
  const end = new Date(start + (length < 0 ? length + dayLength : length)).toISOString();

  if (hasTimes) {
    endTime.value = end.slice(11, 16);
  }
  if (endDate && event.endDate) {
    endDate.value = end.slice(0, 10);
  }
}

/**
 * @param {Event} event
 * @param {import('./fields.js').Texts} texts
 * @param {import('./fields.js').Dates} dates
 */
export function postponement(event, texts, dates) {
  const hasDate = isOwn(event.eventID);
  const fixed = html`
    <p class="small soft" data-key="fixed">
      The date is part of the event ID ${event.eventID}, so you can change only the times and venue. To use another
      date, add a new event on that date, then remove this one and move its bookings to the new event.
    </p>`;

  return html`
    ${!hasDate && fixed}
    ${appointmentFields(texts, {...dates, hasDate, hasCloses: Boolean(event.closes)})}`;
}

/**
 * effectOfMove says what a new time or venue means for the guests.
 * @param {Event} event
 * @param {MoveReach} reach
 */
export function effectOfMove(event, reach) {
  return html`
    <p class="small soft" data-key="effect">
      ${event.booked > 0 && `The tickets stay valid (${count(event.booked, 'seat')}).`} ${whomToTell(event, reach)}
    </p>`;
}

/** @param {import('./fields.js').Texts} edits */
export function changesTime(edits) {
  return ['date', 'endDate', 'startTime', 'endTime'].some((name) => name in edits);
}

/**
 * isNews reports whether guests have to hear of edits to event. The rule is that of internal/mail/news.
 * @param {Event} event
 * @param {import('./fields.js').Texts} edits
 */
export function isNews({venue = ''}, edits) {
  return changesTime(edits) || ('venue' in edits && !isSameVenue(venue, edits.venue));
}

/**
 * isSameVenue ignores case and spacing. It uses a regular expression, because that folds case as Go does.
 * @param {string} one
 * @param {string} other
 */
function isSameVenue(one, other) {
  const singleSpaced = (/** @type {string} */ text) => text.split(/\p{White_Space}/u).filter(Boolean).join(' ');
  const literal = singleSpaced(one).replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(`^${literal}$`, 'iu').test(singleSpaced(other));
}

/**
 * closingNote says what becomes of the closing time if edits move an event. It warns if that time stays, because sales
 * would then close too early or too late.
 * @param {import('../common/session.js').Session} session
 * @param {Event} event
 * @param {import('./fields.js').Texts} edits
 */
export function closingNote(session, {closes}, edits) {
  if (!closes || !changesTime(edits) || 'closes' in edits) {
    return false;
  }
  const movesStart = 'date' in edits || 'startTime' in edits;
  if (movesStart && hasFeature(session, 'movingCloses') && Date.parse(closes) > session.api.clock.now()) {
    return html`
      <p class="small soft" data-key="closes moves">“Sales close” moves with the event, unless you change it.</p>`;
  }

  return note({
    key: 'closes',
    title: 'The closing time does not move with the event.',
    text: `From ${moment(closes, session.homeZone)}, sales are closed. ` +
      'To sell until another time, change “Sales close” too.',
    refused: true,
  });
}

/**
 * postponed says what the step has done.
 * @param {Event} event
 * @param {MoveReach} reach
 * @param {string} [zone] of the event's city
 */
export function postponed(event, reach, zone) {
  const closing = event.closes ? `Sales close: ${moment(event.closes, zone)}. ` : '';
  const text = `It is now on ${appointment(event)}. Everyone keeps their seat. ${closing}${whomToTell(event, reach)}`;
  return {title: 'Event rescheduled.', text};
}

/**
 * whomToTell says who has to hear of a new time or venue. Only guests who sign in to the console see its notice.
 * @param {Event} event
 * @param {MoveReach} reach
 */
export function whomToTell(event, {words: reach, hasWaitlist}) {
  const {booked, held, waiting} = event;
  const hasOffers = mayHaveOffers(event);
  const file = !hasWaitlist && (waiting || hasOffers) && 'You can download the waiting list below.';
  const groups = [
    booked && !reach ? 'the guests under “Who has booked”' : '',
    held ? `those with seats on hold${hasWaitlist && hasOffers ? ', unless that is an offer' : ''}` : '',
    waiting && !hasWaitlist ? 'those on the waiting list' : '',
  ].filter(Boolean);
  const untold = reach ?
    `No email goes to ${list(groups)}.` :
    `DEMS sends no emails about this, so you need to tell ${list(groups)}.`;
  const hasRecipients = booked || (hasWaitlist && (waiting || hasOffers));
  return [hasRecipients && reach, groups.length > 0 && untold, file].filter(Boolean).join(' ');
}
