// The monthly limit outside the home city, as customers see it. It is a setting of the cluster.

import {dateOf} from '../common/dates.js';
import {cityOf} from '../common/ids.js';
import {t} from '../common/language.js';
import {html} from '../common/markup.js';
import {keyOf, monthName} from '../common/words.js';

/** mostPips is the largest limit that is drawn as one square per event. */
const mostPips = 6;

/**
 * allowance shows how much of a month's limit a customer has used. It shows nothing while neither the customer's seats
 * nor the listed events are in another city.
 * @param {import('../common/session.js').Session} session
 * @param {string} customer
 * @param {import('./listing.js').Listing} listing
 * @param {import('../common/types.js').Captioned[]} seats bookings and holds, which count alike: once for each event
 */
export function allowance(session, customer, {month, events}, seats) {
  const isAway = (/** @type {{eventID: string}} */ {eventID}) => cityOf(eventID) !== cityOf(customer);
  const matters = seats.some(isAway) || events.value?.events.some(isAway);
  const limit = matters ? session.askMonthlyLimit() : null;
  if (limit === null || limit === undefined) {
    return false;
  }

  const home = session.cityName(cityOf(customer));
  if (limit === 0) {
    return html`<div class="away"><p class="small">${t('limit.none', {home})}</p></div>`;
  }

  const used = new Set(seats.filter(isAway).filter((seat) => dateOf(seat).startsWith(month)).map(keyOf)).size;
  const meter = limit > mostPips ?
    html`<progress max="${limit}" value="${used}"></progress>` :
    Array.from({length: limit}, (_, index) => html`<i class="${index < used && 'on'}"></i>`);
  return html`
    <div class="away">
      <span class="pips" aria-hidden="true">${meter}</span>
      <p class="small">
        ${t('limit.used', {used, limit, home, month: monthName(month)})}<br>
        <span class="soft">${t('limit.notAtHome', {home})}</span>
      </p>
    </div>`;
}

/**
 * limitRefusal explains the rejection monthly_limit.
 * @param {import('../common/session.js').Session} session
 * @param {string} customer
 */
export function limitRefusal(session, customer) {
  const limit = session.askMonthlyLimit();
  const home = session.cityName(cityOf(customer));
  if (limit === 0) {
    return {title: t('limit.none', {home}), advice: t('limit.notAtHome', {home})};
  }

  // The setting may be unknown, or have changed since the rejection.
  const title = limit ? t('limit.most', {count: limit, home}) : t('limit.reached', {home});
  return {title, advice: t('limit.advice', {home})};
}
