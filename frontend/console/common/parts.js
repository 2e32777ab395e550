// Markup that views share, above all the states of loads and actions in words.

import {isPast} from './dates.js';
import {html} from './markup.js';

/** @typedef {import('./action.js').Action} Action */

/**
 * reasons replace those details of refusals that are written for programmers.
 * @type {Record<string, string>}
 */
const reasons = {
  already_checked_in: 'A ticket of this booking is checked in, so only a manager can change it.',
  already_held: 'A seat of this event is held already. Book it or release it.',
  already_waiting: 'A customer has one wait for an event. To wait for other seats, leave the list and join it again.',
  command_failed: 'This request has met a bug in DEMS, and nothing was changed. Tell whoever runs this service.',
  event_full: 'Not enough of those seats are free any more. Choose fewer, or others.',
  in_order: 'These seats belong to an order. They are exchanged where they were ordered.',
  not_held: 'The seat is no longer held. The hold has expired, or was booked or released elsewhere.',
  not_together: 'No row has that many free places together. Allow seats apart, pick places, or choose fewer.',
  not_waiting: 'The place on the waiting list is no longer there. Its turn may have come; look at the bookings.',
  order_not_found: 'The order is no longer there. It has expired, or was cancelled elsewhere.',
  plan_in_use: 'An event uses this plan. Save a changed plan under another ID, and give that to the event.',
  precondition_failed: 'Somebody else has changed or removed this event or order meanwhile. Look at it again first.',
  sales_closed: 'This event is not on sale now: its sales have closed, or have not opened yet.',
  seats_available: 'A seat has become free, so there is no need to wait. Book it instead.',
  unknown_category: 'The categories of this event have changed. Choose again.',
  unknown_ticket: 'The ticket is no longer there. It was cancelled or replaced elsewhere.',
  unknown_ticket_type: 'The ticket types of this event have changed. Choose again.',
  waitlist_full: 'The waiting list is full. Choose another event, or ask again later.',
};

/**
 * note says what has happened, and offers ways to go on.
 * @param {{key: string, title: string, text?: unknown, refused?: boolean, buttons?: unknown}} parts
 */
export function note({key, title, text, refused, buttons}) {
  return html`
    <div class="note ${refused && 'no'}" data-key="note ${key}" role="${refused ? 'alert' : 'status'}">
      <p><b>${title}</b>${text}</p>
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
    return html`<p class="soft loading" data-key="loading ${what}" role="status">Loading ${what}.</p>`;
  }

  const isStale = value !== undefined;
  const warning = failure && note({
    key: `failed ${what}`,
    title: failure.isOutage ? `Could not load ${what}.` : `The request for ${what} was refused.`,
    text: [failure.message, isStale && ' What you see may be out of date.', failure.isOutage && ' Trying again.'],
    refused: true,
  });
  return html`${warning}${value !== undefined && show(value)}`;
}

/**
 * outcome shows the state of an action. The view handles retry and dismiss.
 * @param {Action} action
 */
export function outcome({state, busy, order, failure, result}) {
  const key = 'outcome';
  const leave = html`<button class="quiet" data-do="dismiss" autofocus>Leave it</button>`;

  switch (state) {
    case 'sending':
      return note({key, title: `${order?.what}.`, text: failure && `Not done yet. ${failure.message} Asking again.`});
    case 'done':
      return note({key, ...result});
    case 'refused': {
      const title = `That was ${failure?.isOutage ? 'not done' : 'refused'}, and nothing has changed.`;
      return note({key, title, text: reasons[failure?.code ?? ''] ?? failure?.message, refused: true, buttons: leave});
    }
    case 'unknown': {
      const text = `${order?.what}: the outcome is unknown.`;
      if (busy) {
        return note({key, title: 'We do not know yet.', text: `${text} Asking again; it is done once at most.`});
      }
      const retry = !order?.once && html`<button class="main" data-do="retry">Ask again</button>`;
      const advice = order?.once ? 'Look at the nodes before you ask again.' : 'It is safe to ask again.';
      const title = 'Nobody knows whether that was done.';
      return note({key, title, text: `${text} ${advice}`, buttons: [retry, leave]});
    }
    default:
      return html``;
  }
}

/**
 * confirmation asks before something is destroyed. The view handles confirm and keep. The harmless answer has the
 * focus, so that a key that is pressed twice destroys nothing.
 * @param {{title: string, text: unknown, yes: string, no?: string, blocked: boolean}} parts
 */
export function confirmation({title, text, yes, no = 'Keep it', blocked}) {
  const buttons = html`
    <button class="main" data-do="confirm" ${blockedIf(blocked)}>${yes}</button>
    <button class="quiet" data-do="keep" autofocus>${no}</button>`;
  return note({key: 'confirmation', title, text, buttons});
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
