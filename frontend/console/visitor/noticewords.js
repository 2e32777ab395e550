// What each kind of notice says.

import {placeWords} from '../common/hall.js';
import {t} from '../common/language.js';

/**
 * noticeWords has a headline and a cause for each kind of notice: an operation of somebody else, the fate of a booking
 * in a removal, what is new about an event, or the outcome and reason of an effect.
 * @type {Record<string, [TextKey, TextKey]>}
 */
export const noticeWords = {
  'bookEvent': ['notice.bookedForYou', 'cause.byBooked'],
  'cancelEvent': ['notice.cancelled', 'cause.byCancelled'],
  'swapEvent': ['notice.moved', 'cause.byMoved'],
  'holdSeat': ['notice.held', 'cause.byHeld'],
  'releaseHold': ['notice.released', 'cause.byReleased'],
  'joinWaitlist': ['notice.waiting', 'cause.byAdded'],
  'leaveWaitlist': ['notice.dropped', 'cause.byRemoved'],
  'order held': ['notice.held', 'cause.byHeldOrder'],
  'order booked': ['notice.haveSeats', 'cause.byBookedOrder'],
  'order changed': ['notice.orderShrunk', 'cause.byChangedOrder'],
  'order released': ['notice.released', 'cause.byReleasedOrder'],
  'order cancelled': ['notice.orderCancelled', 'cause.byCancelledOrder'],
  'cancelTicket': ['notice.ticketCancelled', 'cause.byCancelledTicket'],
  'replaceTicket': ['notice.newTicket', 'cause.byIssued'],
  'reseated': ['notice.reseated', 'cause.oldSeatPrinted'],
  'passed on': ['notice.transferred', 'cause.byTransferred'],
  'rebooked': ['notice.moved', 'cause.eventRemoved'],
  'cancelled': ['notice.cancelled', 'cause.eventRemoved'],
  'new time': ['notice.newTime', 'cause.seatKept'],
  'new place': ['notice.newVenue', 'cause.seatKept'],
  'new time and place': ['notice.newTimeAndVenue', 'cause.seatKept'],
  'booked waitlist': ['notice.haveSeats', 'cause.turnConfirmed'],
  'held waitlist': ['notice.offered', 'cause.turnHasCome'],
  'released expired': ['notice.holdExpired', 'cause.seatNotBooked'],
  'order expired': ['notice.orderExpired', 'cause.orderNotBooked'],
  'released event_removed': ['notice.released', 'cause.eventRemoved'],
  'released with order': ['notice.released', 'cause.otherEventRemoved'],
  'left monthly_limit': ['notice.dropped', 'cause.monthlyLimit'],
  'left sales_closed': ['notice.dropped', 'cause.salesClosed'],
  'left event_removed': ['notice.dropped', 'cause.eventRemoved'],
  'left too_many_seats': ['notice.dropped', 'cause.tooManySeats'],
  'left unknown_category': ['notice.dropped', 'cause.newCategories'],
};

/**
 * wordsOf returns the headline and the cause of notice.
 * @param {import('./notices.js').Notice} notice
 * @param {boolean} hidesIDs the reader knows neither the IDs of staff nor those of orders
 */
export function wordsOf({kind, by, seats = 1, orderID, places, isWaiting}, hidesIDs) {
  const values = {
    by: hidesIDs ? t('cause.organiser') : by,
    order: hidesIDs ? t('cause.yourOrder') : t('cause.namedOrder', {id: orderID}),
    count: seats,
    seats: placeWords(places) || t('notice.noNumberedSeat'),
  };
  const [headline, cause] = noticeWords[kind];
  return [t(headline, values), t(isWaiting ? 'cause.stillWaiting' : cause, values)];
}
