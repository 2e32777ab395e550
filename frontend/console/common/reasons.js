// Errors in words for guests, by their codes.

import {t} from './language.js';

/**
 * reasons replace error details that are written for programmers, in every language.
 * @type {Record<string, TextKey | undefined>}
 */
const reasons = {
  account_limit: 'error.bookingLimit',
  already_checked_in: 'error.alreadyCheckedIn',
  already_held: 'error.alreadyHeld',
  already_waiting: 'error.alreadyWaiting',
  ambiguous_tickets: 'error.ambiguousTickets',
  closes_cannot_move: 'error.closesCannotMove',
  command_failed: 'error.commandFailed',
  event_full: 'error.eventFull',
  in_order: 'error.inOrder',
  not_held: 'error.notHeld',
  not_together: 'error.notTogether',
  not_waiting: 'error.notWaiting',
  order_not_found: 'error.orderNotFound',
  plan_in_use: 'error.planInUse',
  precondition_failed: 'error.preconditionFailed',
  sales_closed: 'error.salesClosed',
  seats_available: 'error.seatsAvailable',
  too_many_seats: 'error.tooManySeats',
  unknown_category: 'error.unknownCategory',
  unknown_ticket: 'error.unknownTicket',
  unknown_ticket_type: 'error.unknownTicketType',
  waitlist_full: 'error.waitlistFull',
};

/**
 * translations replace the details of the other errors that a guest can meet. Staff get the details.
 * @type {Record<string, TextKey | undefined>}
 */
const translations = {
  account_limit: 'error.dailyLimit', // outside a booking, it is the limit on new accounts
  already_booked: 'error.alreadyBooked',
  event_not_found: 'error.eventNotFound',
  invalid_sign_in_code: 'error.invalidCode',
  malformed_request: 'error.malformed',
  monthly_limit: 'error.monthlyLimit',
  not_booked: 'error.notBooked',
  place_taken: 'error.placeTaken',
  rate_limited: 'error.rateLimited',
  too_many_holds: 'error.tooManyHolds',
  unauthenticated: 'session.expired',
};

/**
 * reasonFor says why a booking or another change was rejected.
 * @param {import('./failure.js').Failure} failure
 * @param {boolean} isForPublic
 */
export function reasonFor({code, message}, isForPublic) {
  const key = reasons[code] ?? (isForPublic ? translations[code] : undefined);
  return key ? t(key) : message;
}

/**
 * explain returns what stands in for the English detail of an error.
 * @param {string} code
 * @param {number} status
 */
export function explain(code, status) {
  return t(translations[code] ?? reasons[code] ?? (status >= 500 ? 'error.trouble' : 'error.general'));
}
