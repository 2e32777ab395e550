// One event of the programme.

import {isolated} from '../common/bidi.js';
import {about, caption, demand, isBilled, placeOf} from '../common/captions.js';
import {hasSeveralDays, slotOf, timeOf, when} from '../common/dates.js';
import {linkTo} from '../common/keys.js';
import {formatNumber, rich, t} from '../common/language.js';
import {html} from '../common/markup.js';
import {pastTag} from '../common/parts.js';
import {freeIn, seatCount} from '../common/seats.js';
import {keyOf, slots, timeOfDay} from '../common/words.js';

/** @typedef {import('../common/session.js').Session} Session */
/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {{button: unknown, standing: unknown, below: unknown}} Extras The parts that a view adds to a row. */

/**
 * row shows what, when and where, and what is left.
 * @param {Session} session
 * @param {Listed} event
 * @param {string} date under which it is listed, if any
 * @param {Extras} extras
 */
export function row(session, event, date, {button, standing, below}) {
  const isOver = session.isPast(event) || session.hasEnded(event);
  const days = (hasSeveralDays(event) || event.date !== date) && html`<b class="lasts">${when(event)}</b>`;

  return html`
    <div class="ev ${isBilled(event) && 'billed'} ${!freeIn(event) && 'full'} ${isOver && 'past'}"
      data-key="${keyOf(event)}">
      ${isBilled(event) ? byTitle(session, event, days) : byType(session, event, days)}
      ${seatsLeft(event, standing)}
      ${about(session, event)}
      ${button || html`<span></span>`}
    </div>
    ${below}`;
}

/**
 * seatsLeft shows how full an event is.
 * @param {Listed} event
 * @param {unknown} standing replaces the counts of holds and waiting customers
 */
export function seatsLeft(event, standing) {
  const {booked, held = 0} = event;
  const available = freeIn(event);
  const capacity = booked + held + available; // categories may leave some seats unsold
  const words = available ?
    rich('event.available', {count: available, number: html`<b>${formatNumber(available)}</b>`, capacity}) :
    html`<b>${t('event.full')}</b>, ${seatCount(capacity)}`;

  return html`
    <span class="seats">
      <span>${words}</span>
      <progress max="${capacity}" value="${capacity - available}" aria-hidden="true"></progress>
      ${standing || (demand(event) && html`<span class="small soft">${demand(event)}</span>`)}
    </span>`;
}

/**
 * @param {Session} session
 * @param {Listed} event
 * @param {unknown} days
 */
function byTitle(session, event, days) {
  const {title} = event;
  const {startTime = '', endTime = ''} = hasSeveralDays(event) ? {} : event; // days has those times
  const end = endTime && html` <span class="small soft">${t('time.to', {time: timeOfDay(endTime)})}</span>`;
  const place = session.hasOneCity ? isolated(event.venue) : placeOf(session, event); // every row would have that city
  return html`
    <span class="hour"><b>${startTime && timeOfDay(startTime)}</b>${end}</span>
    <span class="what">
      <b class="named"><a href="${linkTo(event)}"><bdi>${title}</bdi></a></b>
      <span class="soft">${place} ${pastTag(session, event)}</span>
      ${days}
    </span>`;
}

/**
 * @param {Session} session
 * @param {Listed} event
 * @param {unknown} days
 */
function byType(session, event, days) {
  const label = session.typeLabel(event.eventType);
  const type = event.title ? label : html`<b>${label}</b>`;
  const time = !hasSeveralDays(event) && timeOf(event); // otherwise, days has it
  const city = !session.hasOneCity && `, ${session.cityName(event.city)}`;

  return html`
    ${caption(event)}
    <span class="slot">${time && [slotIcon(slotOf(event)), time]}</span>
    <span class="what">
      <span>${type}${city} ${pastTag(session, event)}${days}</span>
      <span class="id"><a href="${linkTo(event)}"
        >${session.showsIDOf(event) ? event.eventID : t('event.details')}</a></span>
    </span>`;
}

/** @param {number} slot */
function slotIcon(slot) {
  return html`<svg viewBox="0 0 25 12" aria-hidden="true">${slots.map((_, index) => html`
    <rect x="${index * 9}" y="${index === slot ? 0 : 10}" width="7" height="${index === slot ? 12 : 2}"/>`)}</svg>`;
}
