// The monthly limit outside the home city, as customers see it. It is a setting of the cluster.

import {dateOf} from '../common/dates.js';
import {cityOf} from '../common/ids.js';
import {html} from '../common/markup.js';
import {count, keyOf, monthName} from '../common/words.js';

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
    return html`<div class="away"><p class="small">Events outside ${home} cannot be booked.</p></div>`;
  }

  const used = new Set(seats.filter(isAway).filter((seat) => dateOf(seat).startsWith(month)).map(keyOf)).size;
  const meter = limit > mostPips ?
    html`<progress max="${limit}" value="${used}"></progress>` :
    Array.from({length: limit}, (_, index) => html`<i class="${index < used && 'on'}"></i>`);
  return html`
    <div class="away">
      <span class="pips" aria-hidden="true">${meter}</span>
      <p class="small">
        ${used} of ${limit.toLocaleString('en')} allowed bookings outside ${home} used in ${monthName(month)}.<br>
        <span class="soft">There is no limit in ${home}.</span>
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
    return {title: `Events outside ${home} cannot be booked.`, advice: `There is no limit in ${home}.`};
  }

  // The setting may be unknown, or have changed since the rejection.
  const title = limit ?
    `You can book at most ${count(limit, 'event')} per month outside ${home}.` :
    `You have reached the monthly limit for events outside ${home}.`;
  return {title, advice: `Swap one of your bookings, or book in ${home}, where there is no limit.`};
}
