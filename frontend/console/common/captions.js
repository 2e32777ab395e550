// The details of an event in words: title, venue, times, sales window and counts.

import {isolated} from './bidi.js';
import {daysInFull, hasSeveralDays, when} from './dates.js';
import {cityOf, isOwn} from './ids.js';
import {formatDate, t, zoneName} from './language.js';
import {withLinks} from './links.js';
import {knownZone, localText} from './localtime.js';
import {html} from './markup.js';
import {timeOfDay} from './words.js';

/** @typedef {import('./types.js').Captioned} Captioned */
/** @typedef {import('./types.js').Details} Details */

/** shortDescription is how many characters of a description are shown without being collapsed. */
const shortDescription = 160;

/** @type {Intl.DateTimeFormatOptions} */
const momentStyle = {day: 'numeric', month: 'short', year: 'numeric', timeZone: 'UTC'};

/**
 * moment returns an instant as the clocks of zone show it: 10 May 2027, 14:05 CEST.
 * @param {string} time
 * @param {string} [zone] of the event that time is about; by default, that of the device
 */
export function moment(time, zone) {
  const [date, clock] = localText(Date.parse(time), zone).split('T');
  return `${formatDate(date, momentStyle)}, ${timeOfDay(clock)} ${zoneName(time, knownZone(zone))}`;
}

/**
 * duration returns the largest unit of a time, and the next one: 9 min 5 s.
 * @param {number} seconds
 */
export function duration(seconds) {
  const parts = /** @type {const} */ ([
    [Math.floor(seconds / 86_400), 'time.inDays'],
    [Math.floor(seconds / 3600) % 24, 'time.inHours'],
    [Math.floor(seconds / 60) % 60, 'time.inMinutes'],
    [Math.floor(seconds) % 60, 'time.inSeconds'],
  ]);
  const first = parts.findIndex(([number]) => number > 0);
  if (first < 0) {
    return t('time.inSeconds', {number: 0});
  }
  return parts.slice(first, first + 2).map(([number, unit]) => t(unit, {number})).join(' ');
}

/**
 * kindOf returns type and city: Seminar, Toronto.
 * @param {import('./session.js').Session} session
 * @param {import('./types.js').EventKey} event
 */
export function kindOf(session, {eventType, eventID}) {
  return session.withCity(session.typeLabel(eventType), cityOf(eventID));
}

/**
 * nounOf returns the label of an event's type for the middle of a sentence. A label with a capital after its first
 * letter, such as VIP, keeps its case.
 * @param {import('./session.js').Session} session
 * @param {{eventType: string}} event
 */
export function nounOf(session, {eventType}) {
  const label = session.typeLabel(eventType);
  return /.\p{Lu}/u.test(label) ? label : label.toLowerCase();
}

/**
 * titleOf returns the title. An untitled event with a custom ID is called by its ID, because other events may have the
 * same time and type.
 * @param {Captioned} event
 */
export function titleOf({eventID, title}) {
  return title ?? (isOwn(eventID) ? eventID : '');
}

/**
 * headingOf distinguishes an event from the others of its day: Hamlet, or Seminar.
 * @param {import('./session.js').Session} session
 * @param {Captioned} event
 */
export function headingOf(session, event) {
  return titleOf(event) || session.typeLabel(event.eventType);
}

/**
 * @param {Details} one
 * @param {Details} other
 */
export function haveSameTitle(one, other) {
  return (one.title ?? '') === (other.title ?? '');
}

/**
 * isBilled reports whether an event is presented as on a playbill, by title and time alone, so that visitors need
 * neither its type nor its ID. With a custom ID, the title is enough, because such an ID has no slot to show.
 * @param {Captioned} event
 */
export function isBilled({eventID, title, startTime}) {
  return Boolean(title) && (Boolean(startTime) || isOwn(eventID));
}

/**
 * placeOf returns venue and city: Harbour Hall, Toronto. It doesn't repeat a city that is part of the venue's address.
 * The rule is that of Place in internal/calendar, which messages use.
 * @param {Pick<import('./session.js').Session, 'cityName'>} session
 * @param {Captioned} event
 * @param {(venue: string) => string} prepare returns the venue as it is to be shown
 */
export function placeOf(session, {eventID, venue = ''}, prepare = isolated) {
  const city = session.cityName(cityOf(eventID));
  const name = wordsIn(city);
  const parts = venue.split(/[,(]/).map(wordsIn);
  const hasCity = venue.endsWith(city) ||
    [wordsIn(venue), ...parts].some((part) => part.endsWith(name)) ||
    parts.slice(1).some((part) => part.startsWith(name));
  return [prepare(venue), !hasCity && city].filter(Boolean).join(', ');
}

/**
 * wordsIn returns text without case, accents and punctuation, and with a space around each word.
 * @param {string} text
 */
function wordsIn(text) {
  return ` ${text} `.normalize('NFD').replace(/\p{M}/gu, '').replace(/[^\p{L}\p{N}]+/gu, ' ').toLowerCase();
}

/**
 * subjectOf says which event it is, but not when: Hamlet, Toronto; Night Sky, Seminar, Toronto.
 * @param {import('./session.js').Session} session
 * @param {Captioned} event
 */
export function subjectOf(session, event) {
  const kind = isBilled(event) ? session.withCity('', cityOf(event.eventID)) : kindOf(session, event);
  const title = session.hidesIDs ? event.title : titleOf(event);
  return [isolated(title), kind].filter(Boolean).join(', ');
}

/**
 * labelOf names an event in a sentence: Hamlet, Toronto, Fri 20 May, 19:30; Seminar, Toronto, Mon 10 May, morning.
 * @param {import('./session.js').Session} session
 * @param {Captioned} event
 */
export function labelOf(session, event) {
  return [subjectOf(session, event), when(event)].filter(Boolean).join(', ');
}

/**
 * timeAndPlace returns times and venue, as far as they are set: 19:00–21:00, Harbour Hall.
 * @param {Captioned} event
 */
export function timeAndPlace(event) {
  return [timesOf(event), isolated(event.venue)].filter(Boolean).join(', ');
}

/**
 * timesOf returns the times, as far as they are set: 19:00–21:00. An event of several days has them with its days
 * instead, because they would read as its daily hours.
 * @param {Captioned} event
 */
export function timesOf(event) {
  if (hasSeveralDays(event)) {
    return '';
  }

  const [start, end] = [event.startTime, event.endTime].map((time) => time && timeOfDay(time));
  return start ? [start, end].filter(Boolean).join('–') : end && t('time.until', {time: end});
}

/**
 * appointment returns all that says when and where: Mon 10 May 2027, 19:00–21:00, Harbour Hall.
 * @param {Captioned} event
 */
export function appointment(event) {
  return [daysInFull(event), timeAndPlace(event)].filter(Boolean).join(', ');
}

/**
 * caption shows the title, and times and venue below it.
 * @param {Captioned} event
 */
export function caption(event) {
  const place = timeAndPlace(event);
  return (event.title || place) && html`
    <p class="caption" data-key="caption">
      ${event.title && html`<b class="named"><bdi>${event.title}</bdi></b>`}
      ${place && html`<span class="place">${place}</span>`}
    </p>`;
}

/**
 * demand returns the counts beside the bookings: 2 held, 5 waiting.
 * @param {{held?: number, waiting?: number}} event
 */
export function demand({held, waiting}) {
  const counts = [held && t('event.held', {count: held}), waiting && t('event.waiting', {count: waiting})];
  return counts.filter(Boolean).join(', ');
}

/**
 * salesAt returns where a time lies in the sales window.
 * @param {Details} details
 * @param {number} now
 * @returns {'early' | 'open' | 'closed'}
 */
export function salesAt({opens, closes}, now) {
  if (opens && now < Date.parse(opens)) {
    return 'early';
  }
  return closes && now >= Date.parse(closes) ? 'closed' : 'open';
}

/**
 * salesWindow returns a sentence about the sales window, if there is one.
 * @param {import('./session.js').Session} session
 * @param {Captioned} event
 */
export function salesWindow(session, event) {
  const {opens = '', closes = ''} = session.withClosing(event);
  const zone = session.zoneAt(event);
  const times = {opens: opens && moment(opens, zone), closes: closes && moment(closes, zone)};
  switch (salesAt({opens, closes}, session.api.clock.now())) {
    case 'early':
      return t(closes ? 'sales.fromUntil' : 'sales.from', times);
    case 'closed':
      return t('sales.closedOn', times);
    default:
      return closes ? t('sales.until', times) : opens && t('sales.since', times);
  }
}

/**
 * about shows description and sales window. A long description is folded.
 * @param {import('./session.js').Session} session
 * @param {Captioned} event
 */
export function about(session, event) {
  const {description = ''} = event;
  const sales = salesWindow(session, event);
  const text = html`<p class="description" dir="auto">${withLinks(description)}</p>`;
  const isLong = description.length > shortDescription || description.split('\n').length > 3;
  return (description || sales) && html`
    <div class="about" data-key="about">
      ${isLong ? html`<details><summary>${t('event.description')}</summary>${text}</details>` : description && text}
      ${sales && html`<p class="soft">${sales}</p>`}
    </div>`;
}
