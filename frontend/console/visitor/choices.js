// The buttons in an event's row. If the user can't do anything, the row shows the reason instead.

import {howToBook, howToBuy} from '../common/buying.js';
import {isLinked} from './eventlink.js';
import {t} from '../common/language.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';
import {fits, roomsOf, seatCount} from '../common/seats.js';
import {keyOf, labelled} from '../common/words.js';

/** @typedef {import('./events.js').EventsView} EventsView */
/** @typedef {import('../common/types.js').Listed} Listed */

const askAboutWaiting = () => html`<span class="buying">${t('wait.askBoxOffice')}</span>`;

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
    const addMore = hasRoom && button(view, event, 'collect', 'order.addMore');
    return options(button(view, event, 'takeOut', 'order.remove', hasRoom), addMore);
  }
  if (view.bookingOf(event)) {
    const yours = html`<span class="yours">${view.bookingFor ? 'Booked' : t('booking.yours')}</span>`;
    return view.mayAddTo(event) ? options(yours, button(view, event, 'book', 'booking.addSeat')) : yours;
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
    return options(askAboutWaiting());
  }
  if (session.isStranger) {
    return forStranger(view, event, hasSeat);
  }
  if (!hasSeat) {
    const mayWait = view.mayWaitFor(event);
    const next = button(view, event, 'next', 'event.next', mayWait && isLinked(event));
    const cameForThis = isLinked(event) && session.hidesIDs;
    return mayWait ? options(claims.joinButton(event), !cameForThis && next) : next;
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
    return button(view, event, 'book', 'event.swapTo');
  }
  const hold = view.claims.holdOn(event);
  if (hold && view.claims.types.areNeeded(hold)) {
    return options(button(view, event, 'book', 'event.chooseTypes'));
  }
  if (hold) {
    return button(view, event, 'book', 'event.book');
  }
  if (view.order.isFull) {
    return shut(t('order.full'));
  }
  if (view.chooser.isNeeded(event)) {
    return options(button(view, event, 'book', 'event.chooseSeats'));
  }

  const {isOpen} = view.order;
  // An event's page is about one event, and a member of the public gains nothing by collecting single seats.
  const offersOrder = isOpen || !(isLinked(event) || view.session.hidesIDs);
  const collect = offersOrder && button(view, event, 'collect', 'order.add', !isOpen);
  return options(collect, !isOpen && button(view, event, 'book', 'event.book'));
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
    return options(button(view, event, 'book', 'event.book'));
  }
  if (!hasSeat) {
    return view.mayWaitFor(event) && options(session.hasOpenSignIn ?
      button(view, event, 'signIn', 'wait.signInFirst') : askAboutWaiting());
  }
  if (event.paid) {
    return options(howToBuy(session, event));
  }
  return options(session.hasOpenSignIn ? button(view, event, 'signIn', 'event.signInFirst') : howToBook(session));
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
    return t('event.inOrder');
  }
  if (view.seatsWanted > seatsPerCustomer) {
    return t('event.seatLimit', {seats: seatCount(seatsPerCustomer)});
  }
  const closed = t(view.session.hasEnded(event) ? 'event.ended' : 'sales.closed');
  return !hold && {early: t('sales.early'), closed, open: ''}[view.salesOf(event)];
}

/**
 * @param {EventsView} view
 * @param {Listed} event
 * @param {string} name the name of the button's handler
 * @param {TextKey} key
 */
function button(view, event, name, key, isQuiet = false) {
  const words = t(key);
  return html`
    <button ${isQuiet && html`class="quiet"`} data-do="${name}" value="${keyOf(event)}" ${blockedIf(view.action.busy)}
      aria-label="${labelled(words, view.label(event))}">${words}</button>`;
}

/** @param {unknown[]} parts */
function options(...parts) {
  return html`<span class="options">${parts}</span>`;
}

/** @param {string} reason stands in place of a button */
function shut(reason) {
  return html`<span class="shut">${reason}</span>`;
}
