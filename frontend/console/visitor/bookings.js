// The bookings of a customer.

import {isLinked} from './eventlink.js';
import {groupBy} from '../common/groups.js';
import {seatingOf} from '../common/hall.js';
import {t} from '../common/language.js';
import {allowance} from './limit.js';
import {html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {isOfConsole} from './order.js';
import {blockedIf, loaded, note} from '../common/parts.js';
import {merged, seatCount} from '../common/seats.js';
import {summary} from '../common/summary.js';
import {keyOf, labelled} from '../common/words.js';

/** @typedef {import('./events.js').EventsView} EventsView */
/** @typedef {import('../common/types.js').Booking} Booking */

/** @type {Record<string, {button: TextKey, label: TextKey}>} by the name of the handler */
const changeWords = {
  swap: {button: 'booking.swap', label: 'booking.swapEvent'},
  cancel: {button: 'booking.cancel', label: 'booking.cancelEvent'},
};

/** @param {EventsView} view */
export function bookingsOf(view) {
  const {bookingFor, schedule, session, customer, listing, claims} = view;
  return html`
    <section class="bookings" data-key="bookings">
      <div class="head">
        <h2 tabindex="-1">${bookingFor ? `Bookings for ${whoIs(bookingFor)}` : t('booking.heading')}</h2>
        <span class="soft">${schedule.value?.bookings.length}</span>
      </div>
      ${loaded(schedule, t('load.bookings'), ({bookings}) => {
        const coming = bookings.filter((booking) => !session.isPast(booking));
        const past = bookings.filter((booking) => session.isPast(booking));
        const ticketed = coming.filter(({tickets}) => tickets);
        return html`
          ${ticketed.length > 1 && html`
            <p class="all" data-key="all"><button data-do="tickets">${t('booking.showAll')}</button></p>`}
          ${allowance(session, customer, listing, [...bookings, ...claims.holds])}
          <ul class="tickets">${[...coming, ...past].map((booking) => entry(view, booking))}</ul>`;
      })}
    </section>`;
}

/**
 * bookingAt is bookingsOf for the page of one event.
 * @param {EventsView} view
 * @param {Booking} booking
 */
export function bookingAt(view, booking) {
  return html`
    <section class="bookings" data-key="bookings">
      <h2>${view.bookingFor ? `Booking for ${whoIs(view.bookingFor)}` : t('booking.confirmed')}</h2>
      <ul>${entry(view, booking)}</ul>
    </section>`;
}

/**
 * @param {EventsView} view
 * @param {Booking} booking
 */
function entry(view, booking) {
  const key = keyOf(booking);
  const isPicked = view.swapping && keyOf(view.swapping) === key;
  const isGiven = view.giving && keyOf(view.giving) === key;

  return html`
    <li class="ticket ${isPicked && 'picked'} ${view.session.isPast(booking) && 'past'}" data-key="${key}">
      ${!isLinked(booking) && summary(view.session, booking)}
      ${seatLines(view, booking)}
      ${isGiven ? question(view, booking) : buttons(view, booking)}
    </li>`;
}

/**
 * seatLines returns a line for each order and category, one for seat numbers and one for check-ins. It hides the IDs of
 * the console's orders, because only a shop's order ID means something to the customer.
 * @param {EventsView} view
 * @param {Booking} booking
 */
function seatLines({session}, booking) {
  const {tickets} = booking;
  const named = tickets.map((one) => isOfConsole(one) || session.hidesIDs ? {...one, orderID: undefined} : one);
  const groups = groupBy(named, ({orderID = '', category = ''}) => `${orderID} ${category}`);
  const parties = groups.map((group) => {
    const words = session.halls.partyOf(booking, merged(group, () => '')[0]);
    return group.length === 1 && tickets.length > 1 ? [seatCount(1), words].filter(Boolean).join(', ') : words;
  });

  const places = seatingOf({places: tickets.map(({place}) => place), split: session.halls.isSplit(booking)});
  const inside = tickets.filter(({checkedIn}) => checkedIn).length;
  const checkIns = inside > 0 && t(inside === tickets.length ? 'booking.allInside' : 'booking.someInside', {inside});
  return [...parties, places, checkIns].filter(Boolean).map((line) => html`<p class="claim">${line}</p>`);
}

/**
 * @param {EventsView} view
 * @param {Booking} booking
 */
function question(view, booking) {
  const {seats = 1} = booking;
  const blocked = blockedIf(view.action.busy);
  return note({
    key: 'give',
    title: t('booking.askCancel', {count: seats}),
    text: t('booking.cancelWarning', {count: seats}),
    buttons: html`
      <button class="main" data-do="give" ${blocked}>${t('booking.yesCancel', {count: seats})}</button>
      ${seats > 1 && html`
        <button data-do="tickets" value="${keyOf(booking)}" ${blocked}>${t('booking.cancelOne')}</button>`}
      <button class="quiet" data-do="keep" autofocus ${blocked}>${t('booking.keep', {count: seats})}</button>`,
  });
}

/**
 * @param {EventsView} view
 * @param {Booking} booking
 */
function buttons(view, booking) {
  const key = keyOf(booking);
  const label = view.label(booking);
  const {offered, why} = changesOf(view, booking);

  const changes = offered.map((name) => html`
    <button class="quiet" data-key="${name}" data-do="${name}" value="${key}" ${blockedIf(view.action.busy)}
      aria-label="${t(changeWords[name].label, {event: label})}">${t(changeWords[name].button)}</button>`);
  const toCalendar = !view.session.isPast(booking) && html`
    <button class="quiet" data-do="calendar" value="${key}" aria-label="${labelled(t('booking.toCalendar'), label)}"
      >${t('booking.toCalendar')}</button>`;
  const show = t('booking.show', {count: booking.tickets.length});
  const isNextStep = isLinked(booking) && !view.chooser.event && !view.claims.holdOn(booking);
  const toTickets = html`
    <button class="${isNextStep ? 'main' : 'quiet'} show" data-key="tickets" data-do="tickets" value="${key}"
      aria-label="${labelled(show, label)}">${show}</button>`;
  const toMore = view.mayAddTo(booking) && html`
    <button class="quiet" data-key="more" data-do="more" value="${key}" ${blockedIf(view.action.busy)}
      aria-label="${t('booking.addSeatTo', {event: label})}">${t('booking.addSeat')}</button>`;

  return html`
    ${why && html`<p class="small soft" data-key="why">${why}</p>`}
    <p class="do">${toTickets}${toMore}${changes}${toCalendar}</p>`;
}

/**
 * changesOf returns the changes of a booking that the cluster would accept from the user, and why it would reject the
 * others.
 * @param {EventsView} view
 * @param {Booking} booking
 * @returns {{offered: string[], why?: string}}
 */
function changesOf(view, booking) {
  const {tickets} = booking;
  if (tickets.some(({checkedIn}) => checkedIn) && view.session.role !== 'manager') {
    return {offered: [], why: t('booking.locked')};
  }
  if (view.needsShop(booking)) {
    return {offered: [], why: t('booking.askSeller')};
  }
  if (tickets.some(isOfConsole) || isLinked(booking)) { // an event's page lists nothing to swap to
    return {offered: ['cancel']};
  }
  if (tickets.some(({orderID}) => orderID)) {
    return {offered: ['cancel'], why: t('error.inOrder')};
  }
  return {offered: ['swap', 'cancel']};
}
