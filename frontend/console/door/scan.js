// What a door records about a scan, and the request that it makes from that record. This module does no I/O.

/**
 * @typedef {Partial<import('./list.js').Entry> & {event?: string, by?: string, customerID?: string}} Ticket What is
 * known about a ticket. It has no number if staff have admitted a code that neither the list nor the server knows yet.
 */
/** @typedef {{code?: string, ticket?: number, all?: boolean}} Proof One of the three. */

/**
 * @typedef {object} Ruling What the door has decided without the server.
 * @property {string} outcome as in a Result, or not_listed
 * @property {Ticket} [ticket] as it is after the scan
 * @property {number} [listTime] of the list, if the door has used one
 * @property {boolean} [byStaff] staff have let the guest pass
 */

/**
 * @typedef {object} Result What the server has decided.
 * @property {string} outcome checkedIn, returned, checkedOut, undone, or the code of a rejection
 * @property {number} time at which it arrived
 * @property {Ticket} [ticket]
 * @property {string} [message] of a rejection
 * @property {import('../common/types.js').Captioned} [rightEvent] of a ticket that is not valid here
 */

/**
 * Scan is a check-in, a check-out or the undoing of a check-in. It is plain data, and its times are in milliseconds
 * by the server's clock.
 *
 *     state     means                                          is sent
 *     open      nobody has decided yet                         for 15 s after each time that it is scanned
 *     due       the door or its staff have let it take effect  until the server has a result
 *     conflict  it was due, and the server has rejected it     when staff ask for that
 *     closed    nothing is left to do                          never
 *
 * @typedef {object} Scan
 * @property {string} id is the start of its idempotency keys
 * @property {number} number orders the scans of one user on this device
 * @property {string} user
 * @property {'in' | 'out' | 'undo'} kind
 * @property {'open' | 'due' | 'conflict' | 'closed'} state
 * @property {number} time
 * @property {number} [rescannedAt] when its ticket was last scanned again, which has retried the same request
 * @property {string[]} events the keys of the events at which the ticket may be valid, in the order of asking
 * @property {number} asked the index of the event whose response is the result, or 0 until then
 * @property {Proof & {scannedAt?: string, checkedIn?: string, passedAt?: string}} request never changes once sent
 * @property {string} [hash] of the ticket's code
 * @property {Ticket} [before] the ticket as the door knew it when it was scanned
 * @property {boolean} [isSent] a request may have reached the server while the guest was waiting
 * @property {string} [undoes] the ID of the scan that this one takes back
 * @property {boolean} [isCorrection] the door has made it, because a result doesn't match where the guest is
 * @property {Ruling} [ruling]
 * @property {Result} [result]
 */

/** effects are the outcomes that change a ticket. */
const effects = ['checkedIn', 'returned', 'checkedOut', 'undone'];

/** ticketRejections are final. Any other rejection is about the request or its user, and can be remedied. */
const ticketRejections = [
  'already_checked_in', 'not_inside', 'not_checked_in', 'other_check_in', 'unknown_ticket', 'wrong_event',
  'event_not_found',
];

/** clockError is by how many milliseconds the clock of a door without a list can be ahead of the server's. */
const clockError = 2500;

/** longestDelivery is how many milliseconds after a scan the server can have got one of its first attempts. */
const longestDelivery = 30_000;

/** @param {{outcome: string} | undefined} decision */
export const isEffect = (decision) => effects.includes(decision?.outcome ?? '');

/** @param {Scan} scan */
export const hasPassed = (scan) => isEffect(scan.ruling ?? scan.result);

/** @param {Scan} scan */
export const isTurnedAway = (scan) => scan.kind === 'in' && scan.ruling !== undefined && !isEffect(scan.ruling);

/** @param {Scan} scan */
export const eventAsked = (scan) => scan.events[scan.asked];

/**
 * ticketOf returns the best that a scan knows about its ticket.
 * @param {Scan} scan
 * @returns {Ticket}
 */
export const ticketOf = (scan) => ({...scan.before, ...scan.ruling?.ticket, ...scan.result?.ticket});

/**
 * recordedTime returns the latest time that the server has, or will get, for scan. The server never records one in its
 * future, so the time of the result is a limit even if the door's clock was ahead.
 * @param {Scan} scan
 */
export const recordedTime = (scan) => Math.min(scan.rescannedAt ?? scan.time, scan.result?.time ?? Infinity);

/**
 * isSameTime compares two times that may be written with different numbers of digits.
 * @param {string | undefined} one
 * @param {string | undefined} other
 */
export const isSameTime = (one, other) => Date.parse(one ?? '') === Date.parse(other ?? '');

/**
 * isOvertaken reports whether the server knows of something that happened after scan, and has therefore left the guest
 * where they were: outside after a check-in, or inside after a check-out.
 * @param {Scan} scan
 */
export function isOvertaken({kind, request, result}) {
  if (kind === 'in') {
    return isEffect(result) && Boolean(result?.ticket?.outside);
  }
  return result?.outcome === 'other_check_in' && isSameTime(request.checkedIn, result.ticket?.checkedIn);
}

/**
 * needsCode reports whether a scan may still be sent. Only then does the device store its code.
 * @param {Scan} scan
 */
export function needsCode({state, result}) {
  return state === 'conflict' ? !ticketRejections.includes(result?.outcome ?? '') : state !== 'closed';
}

/**
 * requestOf returns the request that asks one of a scan's events. Each event has an idempotency key of its own.
 * @param {Scan} scan
 * @param {number} index of the event
 */
export function requestOf({id, kind, events, request}, index) {
  const path = `/v1/events/${events[index]}/${kind === 'out' ? 'check-outs' : 'check-ins'}`;
  const headers = {'Idempotency-Key': `${id}-${index}`};
  if (kind !== 'undo') {
    return {method: 'POST', path, options: {headers, body: request}};
  }

  const query = request.checkedIn ? `?checkedIn=${encodeURIComponent(request.checkedIn)}` : '';
  return {method: 'DELETE', path: `${path}/${request.ticket}${query}`, options: {headers}};
}

/**
 * nextEvent returns the index of the event to ask after the one at index has rejected a scan, or -1 for none.
 * @param {Scan} scan
 * @param {number} index
 * @param {import('../common/failure.js').Failure} rejection
 */
export function nextEvent({events}, index, {code, problem}) {
  if (code === 'wrong_event') {
    return events.indexOf(`${problem.eventType}/${problem.eventID}`, index + 1);
  }
  return code === 'event_not_found' && index + 1 < events.length ? index + 1 : -1;
}

/**
 * successOf returns the result in a successful response.
 * @param {Scan} scan
 * @param {{ticket?: Ticket, again?: boolean}} response
 * @param {number} time
 * @returns {Result}
 */
export function successOf(scan, {ticket: named, again}, time) {
  const outcome = {in: again ? 'returned' : 'checkedIn', out: 'checkedOut', undo: 'undone'}[scan.kind];
  if (!named) {
    return {outcome, time}; // everyone was checked out
  }

  // A response omits empty fields, but here they must replace what the door knew before.
  const {ticket, place, category, ticketType, checkedIn, outside, by, customerID} = named;
  const event = eventAsked(scan);
  return {outcome, time, ticket: {ticket, place, category, ticketType, checkedIn, outside, by, customerID, event}};
}

/**
 * rejectionOf returns the result in a rejection.
 * @param {Scan} scan
 * @param {import('../common/failure.js').Failure} rejection
 * @param {number} time
 * @param {boolean} isRetry an earlier attempt may have had an effect
 * @returns {Result}
 */
export function rejectionOf(scan, {code, message, problem}, time, isRetry) {
  const {ticket: number, checkedIn, by, eventType, eventID} = problem;
  const ticket = checkedIn && {ticket: number, checkedIn, by, event: eventAsked(scan)};

  // The server has forgotten the idempotency key, so the scan has run into its own check-in.
  if (code === 'already_checked_in' && by === scan.user && isOwnTime(scan, checkedIn, isRetry)) {
    return {outcome: 'checkedIn', time, ticket};
  }
  return {outcome: code, time, ticket, message, rightEvent: eventID && {eventType, eventID}};
}

/**
 * isOwnTime reports whether a check-in has the time that scan would have given it.
 * @param {Scan} scan
 * @param {string} checkedIn
 * @param {boolean} isRetry
 */
function isOwnTime({request, time, before}, checkedIn, isRetry) {
  if (isSameTime(request.scannedAt, checkedIn)) {
    return true;
  }

  // The server uses its own time if scannedAt is in its future, or is missing, as it can be in a stored scan. If the
  // door knew of a check-in before this scan, the ticket has been passed back.
  const delay = Date.parse(checkedIn) - time;
  return isRetry && !before?.checkedIn && delay >= -clockError && delay <= (request.scannedAt ? 0 : longestDelivery);
}
