// The buttons in an event's row. If the user can't do anything, the row shows the reason instead.

import {howToBook, howToBuy} from '../common/buying.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';
import {fits, roomsOf} from '../common/seats.js';
import {count, keyOf} from '../common/words.js';

/** @typedef {import('./events.js').EventsView} EventsView */
/** @typedef {import('../common/types.js').Listed} Listed */

const askAboutWaiting = html`<span class="buying">Ask the box office about the waiting list</span>`;

/**
 * @param {EventsView} view
 * @param {Listed} event
 */
export function choicesFor(view, event) {
  const {claims, order, session} = view;
  if (!view.knowsChoices) {
    return false;
  }
  if (order.seatsOf(event) > 0 && !view.swapping) {
    const hasRoom = order.roomFor(event) > 0 && fits(event, 1) && !view.needsShop(event);
    return options(
      button(view, event, 'takeOut', 'Remove', hasRoom), hasRoom && button(view, event, 'collect', 'Add more'));
  }
  if (view.bookingOf(event)) {
    const yours = html`<span class="yours">${view.bookingFor ? 'Booked' : 'Yours'}</span>`;
    return view.mayAddTo(event) ? options(yours, button(view, event, 'book', 'Add a seat')) : yours;
  }
  if (claims.waitOn(event)) {
    return options(claims.leaveButton(event, 'row'));
  }

  const hold = claims.holdOn(event);
  const obstacle = obstacleTo(view, event, hold);
  if (obstacle) {
    return shut(obstacle);
  }

  const hasSeat = Boolean(hold) || fits(event, view.seatsWanted);
  if (!hasSeat && view.forbidsHolding(event)) {
    return options(askAboutWaiting);
  }
  if (session.isStranger) {
    return forStranger(view, event, hasSeat);
  }
  if (!hasSeat) {
    const next = button(view, event, 'next', 'Next available');
    return view.mayWaitFor(event) ? options(claims.joinButton(event), next) : next;
  }
  if (view.needsShop(event)) {
    // One category may have too few free seats for a whole party, so the waiting list is offered too.
    const mayNotFit = !hold && roomsOf(event).some((free) => free < (event.seatsPerCustomer ?? 1));
    return options(howToBuy(session, event), mayNotFit && view.mayWaitFor(event) && claims.joinButton(event));
  }
  return waysToBook(view, event);
}

/**
 * waysToBook returns the buttons for an event that has free seats, or for which the user has a hold.
 * @param {EventsView} view
 * @param {Listed} event
 */
function waysToBook(view, event) {
  if (view.swapping) {
    return button(view, event, 'book', 'Swap to this');
  }
  const hold = view.claims.holdOn(event);
  if (hold && view.claims.types.areNeeded(hold)) {
    return options(button(view, event, 'book', 'Choose ticket types'));
  }
  if (hold || !view.session.hasCatalogue) {
    return button(view, event, 'book', 'Book');
  }
  if (view.order.isFull) {
    return shut('The order is full');
  }
  if (view.chooser.isNeeded(event)) {
    return options(button(view, event, 'book', 'Choose seats'));
  }

  const {isOpen} = view.order;
  const collect = button(view, event, 'collect', 'Add to order', !isOpen);
  return options(collect, !isOpen && button(view, event, 'book', 'Book'));
}

/**
 * @param {EventsView} view
 * @param {Listed} event
 * @param {boolean} hasSeat
 */
function forStranger(view, event, hasSeat) {
  const {session} = view;
  if (session.hasEmailSignIn && !hasSeat) {
    return view.mayWaitFor(event) && options(view.claims.joinButton(event));
  }
  if (session.hasEmailSignIn && !event.paid) {
    return options(button(view, event, 'book', 'Book'));
  }
  if (!hasSeat) {
    return view.mayWaitFor(event) && options(session.hasOpenSignIn ?
      button(view, event, 'signIn', 'Sign in to join the waiting list') : askAboutWaiting);
  }
  if (event.paid) {
    return options(howToBuy(session, event));
  }
  return options(session.hasOpenSignIn ? button(view, event, 'signIn', 'Sign in to book') : howToBook(session));
}

/**
 * obstacleTo returns the reason why the user can't book event, or a falsy value if there is none.
 * @param {EventsView} view
 * @param {Listed} event
 * @param {import('../common/types.js').Hold} [hold]
 */
function obstacleTo(view, event, hold) {
  const {seatsPerCustomer = 1} = event;
  if (hold?.orderID) {
    return 'In an order';
  }
  if (view.seatsWanted > seatsPerCustomer) {
    return `Limit of ${count(seatsPerCustomer, 'seat')} per customer`;
  }
  const closed = view.session.hasEnded(event) ? 'Ended' : 'Sales closed';
  return !hold && {early: 'Not on sale yet', closed, open: ''}[view.salesOf(event)];
}

/**
 * @param {EventsView} view
 * @param {Listed} event
 * @param {string} name the name of the button's handler
 * @param {string} words
 */
function button(view, event, name, words, isQuiet = false) {
  return html`
    <button ${isQuiet && html`class="quiet"`} data-do="${name}" value="${keyOf(event)}" ${blockedIf(view.action.busy)}
      aria-label="${words}: ${view.label(event)}">${words}</button>`;
}

/** @param {unknown[]} parts */
function options(...parts) {
  return html`<span class="options">${parts}</span>`;
}

/** @param {string} reason stands in place of a button */
function shut(reason) {
  return html`<span class="shut">${reason}</span>`;
}
