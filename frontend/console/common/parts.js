// Markup that views share, above all the states of loads and actions in words.

import {isPast} from './dates.js';
import {html} from './markup.js';

/** @typedef {import('./action.js').Action} Action */

/**
 * reasons replace error details that are written for programmers, by error code.
 * @type {Record<string, string>}
 */
const reasons = {
  account_limit: 'You have reached the daily limit for bookings and ticket changes. Try again later, or ask the ' +
    'organiser. You can still cancel.',
  already_checked_in: 'A ticket in this booking has been checked in, so only a manager can change the booking.',
  already_held: 'A seat is already on hold for this event. Book it or release it.',
  already_waiting: 'You can join a waiting list only once. To ask for other seats, leave it and join again.',
  command_failed: 'This request failed because of a bug in DEMS. Please tell the site administrator.',
  event_full: 'There are no longer enough seats available. Choose fewer seats or different ones.',
  in_order: 'These seats are part of an order. To exchange them, contact the seller.',
  not_held: 'The seat is no longer on hold. The hold expired, or the seat was already booked or released.',
  not_together: 'No row has that many seats together. Allow separate seats, select seats on the map, or choose fewer.',
  not_waiting: 'This waiting-list entry no longer exists. It may have been given a seat, so check the bookings.',
  order_not_found: 'This order no longer exists. It has expired or has already been cancelled.',
  plan_in_use:
    'An event is using this seating plan. Save your changes with a new ID, then select the new plan for the event.',
  precondition_failed: 'Someone else has just changed or removed this event or order. Review it, then try again.',
  sales_closed: 'This event is not on sale. Sales have either closed or not opened yet.',
  seats_available: 'A seat has become available, so you can book it now instead of waiting.',
  too_many_seats: 'That is more seats than one customer can have at this event or in one order. Choose fewer seats.',
  unknown_category: 'The seat categories for this event have changed. Please choose again.',
  unknown_ticket: 'This ticket no longer exists. It has already been cancelled or replaced.',
  unknown_ticket_type: 'The ticket types for this event have changed. Please choose again.',
  waitlist_full: 'The waiting list is full. Choose another event, or try again later.',
};

/**
 * note says what has happened, and offers ways to continue.
 * @param {{key: string, title: string, text?: unknown, details?: unknown, refused?: boolean, blocks?: boolean,
 *   buttons?: unknown}} parts
 */
export function note({key, title, text, details, refused, blocks, buttons}) {
  return html`
    <div class="note ${refused && 'no'}${blocks && 'blocks'}" data-key="note ${key}"
      role="${refused ? 'alert' : 'status'}">
      <p><b>${title}</b>${text}</p>
      ${details && html`<div class="details" data-key="details">${details}</div>`}
      ${buttons && html`<p class="do">${buttons}</p>`}
    </div>`;
}

/**
 * loaded shows the value of a load, or why there is none. A value that could not be refreshed is marked.
 * @template T
 * @param {{value?: T, failure?: import('./failure.js').Failure}} load
 * @param {string} what as in "the events"
 * @param {(value: T) => unknown} show
 */
export function loaded({value, failure}, what, show) {
  if (value === undefined && !failure) {
    return html`<p class="soft loading" data-key="loading ${what}" role="status">Loading ${what}…</p>`;
  }

  const isStale = value !== undefined;
  const warning = failure && note({
    key: `failed ${what}`,
    title: failure.isOutage ? `Could not load ${what}.` : `The request for ${what} was rejected.`,
    text: [failure.message, isStale && ' What you see may be out of date.', failure.isOutage && ' Retrying…'],
    refused: true,
  });
  return html`${warning}${value !== undefined && show(value)}`;
}

/**
 * outcome shows the state of an action. The view handles dismiss and unblock.
 * @param {Action} action
 */
export function outcome({state, order, failure, result, isLate, isMissing}) {
  const key = 'outcome';
  const unknown = `${order?.what}: the outcome is unknown.`;
  const leave = (/** @type {boolean} */ takesFocus) => html`
    <button class="quiet" data-key="dismiss" data-do="dismiss" ${takesFocus && html`autofocus`}>Dismiss</button>`;

  switch (state) {
    case 'sending':
      return note({key, title: `${order?.what}.`, text: failure && `Not confirmed yet. ${failure.message} Retrying…`});
    case 'done':
      return note({key, ...result, buttons: isLate && leave(false)});
    case 'refused': {
      const title = `The request ${failure?.isOutage ? 'failed' : 'was rejected'}. Nothing was changed.`;
      const text = [isLate && `${order?.what}: `, reasons[failure?.code ?? ''] ?? failure?.message];
      return note({key, title, text, refused: true, buttons: leave(true)});
    }
    case 'unknown': {
      const text = `${unknown} Retrying for up to 10 minutes. Other changes are blocked so that nothing is done twice.`;
      return note({key, title: 'Waiting for confirmation.', text, blocks: true});
    }
    case 'unconfirmed': {
      const response = failure?.status ? failure.message : '';
      const finding = isMissing ? 'DEMS has no such order at the moment.' : response;
      const text = [unknown, finding, 'Other changes are blocked. Check whether it was done before you repeat it.'];
      const buttons = html`<button data-key="unblock" data-do="unblockForm">Unblock the form</button>`;
      const title = 'We could not confirm whether that worked.';
      return note({key, title, text: text.join(' '), buttons, blocks: true});
    }
    default:
      return html``;
  }
}

/**
 * confirmation asks before something is destroyed. The view handles confirm and keep. The harmless button has the
 * focus, so that a key that is pressed twice destroys nothing.
 * @param {{title: string, text: unknown, yes: string, no?: string, blocked: boolean}} parts
 */
export function confirmation({title, text, yes, no = 'Go back', blocked}) {
  const buttons = html`
    <button class="main" data-do="confirm" ${blockedIf(blocked)}>${yes}</button>
    <button class="quiet" data-do="keep" autofocus>${no}</button>`;
  return note({key: 'confirmation', title, text, buttons});
}

/** @param {string} risks what signing out would cost a door */
export function signOutQuestion(risks) {
  return confirmation({title: 'Sign out of this door?', text: risks, yes: 'Sign out anyway', blocked: false});
}

/**
 * blockedIf marks a button that does nothing for the moment. Unlike a disabled one, it keeps the focus.
 * @param {boolean} condition
 */
export function blockedIf(condition) {
  return condition && html`aria-disabled="true"`;
}

/**
 * choices are radio buttons.
 * @param {string} name
 * @param {Record<string, string> | string[]} options titles by value
 * @param {string} checked
 * @param {string} [handler]
 */
export function choices(name, options, checked, handler) {
  return Object.entries(options).map(([value, title]) => html`
    <label data-key="${value}">
      <input type="radio" name="${name}" value="${value}" ${handler && html`data-change="${handler}"`}
        ${value === checked && html`checked`}>${title}
    </label>`);
}

/**
 * pastTag marks an event whose last day is over.
 * @param {import('./types.js').Captioned} event
 */
export function pastTag(event) {
  return isPast(event) && html`<small class="tag">past</small>`;
}
