// The outcome of a scan in words. Each kind also has a sign and a shape of its own, so none depends on colour.

import {isolated} from '../common/bidi.js';
import {headingOf, labelOf} from '../common/captions.js';
import {when} from '../common/dates.js';
import {placeWords} from '../common/hall.js';
import {codeLength} from '../common/ids.js';
import {html} from '../common/markup.js';
import {spelledName} from '../common/names.js';
import {clock, count, day, eventOf, keyOf} from '../common/words.js';
import {canUndo, isInside, lastAdmission, laterThan, nameOf} from './rules.js';
import {eventAsked, hasPassed, isEffect, isTurnedAway, ticketOf} from './scan.js';

/** @typedef {import('./scan.js').Scan} Scan */
/** @typedef {import('./station.js').Station} Station */
/** @typedef {{kind: keyof signs, title: string, text?: string}} Answer */

/** mostEarlier is how many earlier scans are listed. */
const mostEarlier = 20;

/** passedBackWithin is for how many milliseconds after entering a guest is unlikely to have left by another door. */
const passedBackWithin = 10 * 60_000;

/** signs are paths in a square of 24 units. */
const signs = {
  in: 'M3 13l6 6L21 5',
  out: 'M2 12h18m-8-8l8 8-8 8',
  used: 'M12 2v14m0 3v4',
  invalid: 'M4 4l16 16M20 4L4 20',
  open: 'M2 12h4m4 0h4m4 0h4',
  plain: 'M3 12h18',
};

/**
 * results shows the newest result, those that have come late, and one line for the scans that have none.
 * @param {Station} station
 * @param {unknown} idle is shown in place of the newest result
 */
export function results(station, idle) {
  const {newest, late, unconfirmed} = station.scans;
  const rows = (/** @type {Scan[]} */ scans) => scans.map((scan) => answer(station, scan));
  const verb = unconfirmed.length === 1 ? 'is' : 'are';

  return html`
    <ol class="round" data-key="round" aria-label="Scan results" aria-live="assertive"
      >${newest && answer(station, newest)}</ol>
    ${!newest && html`<div class="ready" data-key="ready">${idle}</div>`}
    ${late.length > 0 && html`
      <section class="late" data-key="late" role="status">
        <p class="lab">Results for earlier guests</p>
        <ol class="brief">${rows(late)}</ol>
      </section>`}
    ${unconfirmed.length > 0 && html`
      <details class="unconfirmed" data-key="unconfirmed">
        <summary>${count(unconfirmed.length, 'earlier scan')} ${verb} not confirmed</summary>
        <ol class="brief">${rows([...unconfirmed].reverse())}</ol>
        <p class="soft">Scan such a ticket again when its guest returns. If you clear this list, a ticket whose scan
          did reach the server will show as already checked in.</p>
        <p class="buttons"><button data-do="dismissUnconfirmed">Clear this list</button></p>
      </details>`}`;
}

/** @param {Station} station */
export function earlierScans(station) {
  const {newest, late} = station.scans;
  const earlier = station.journal.all.slice(-2 * mostEarlier).filter((scan) => {
    return scan.state !== 'open' && !scan.isCorrection && scan !== newest && !late.includes(scan);
  });
  return earlier.length > 0 && html`
    <section data-key="earlier">
      <div class="head"><h2>Earlier scans</h2></div>
      <ol class="earlier brief">${earlier.slice(-mostEarlier).reverse().map((scan) => answer(station, scan))}</ol>
    </section>`;
}

/**
 * soundOf returns the sound for the outcome of scan. There is none while it is open, and none for a successful undo.
 * @param {Station} station
 * @param {Scan} scan
 * @returns {import('./sounds.js').Sound | undefined}
 */
export function soundOf(station, scan) {
  const {kind} = isPending(station, scan) ? pendingAnswer(station, scan) : answerOf(station, scan);
  if (kind === 'open' || (scan.kind === 'undo' && hasPassed(scan) && !isOverturned(scan))) {
    return undefined;
  }
  return kind === 'in' || kind === 'out' ? 'pass' : 'stop';
}

/**
 * @param {Station} station
 * @param {Scan} scan
 */
function isPending({scans}, scan) {
  return scan.state === 'open' || Boolean(scans.progressOf(scan).isStoring);
}

/**
 * isOverturned reports whether the server has rejected a scan that the door let pass. An admission stays so after staff
 * have dismissed its conflict.
 * @param {Scan} scan
 */
function isOverturned({state, kind, ruling, result}) {
  return state === 'conflict' || (kind === 'in' && isEffect(ruling) && result !== undefined && !isEffect(result));
}

/**
 * answer shows the outcome of a scan, and what can be done about it.
 * @param {Station} station
 * @param {Scan} scan
 */
function answer(station, scan) {
  const {kind, title, text} = isPending(station, scan) ? pendingAnswer(station, scan) : answerOf(station, scan);
  const ticket = ticketOf(scan);
  const category = kind === 'in' && ticket.category && station.labelOf(ticket.event ?? '', ticket.category);
  const ticketType = kind === 'in' && ticket.ticketType;
  const isOffline = !isPending(station, scan) && !isOverturned(scan) && scan.ruling !== undefined &&
    (hasPassed(scan) || !scan.result);

  return html`
    <li class="ruling is-${kind} ${scan.number % 2 === 0 && 'even'}" data-key="${scan.id}">
      <svg viewBox="0 0 24 24" aria-hidden="true"><path d="${signs[kind]}"/></svg>
      <div class="words" aria-atomic="true">
        <p class="word"><b>${title}</b></p>
        ${ticketType && html`<p class="ticket-type"><b><bdi>${ticketType}</bdi></b></p>`}
        ${kind === 'in' && ticket.place && html`<p class="category"><b>${placeWords([ticket.place])}</b></p>`}
        ${category && html`<p class="category">${isolated(category)}</p>`}
        ${text && html`<p class="why">${text}</p>`}
        <p class="facts">${factsOf(station, scan)} ${isOffline && html`<small class="tag">offline</small>`}</p>
      </div>
      ${!isChecking(station, scan) && html`<p class="acts">${buttonsFor(station, scan)}</p>`}
    </li>`;
}

/**
 * isChecking reports whether a result is expected at any moment.
 * @param {Station} station
 * @param {Scan} scan
 */
function isChecking({scans}, scan) {
  const {isAsking, isOverdue, isStoring} = scans.progressOf(scan);
  return Boolean(isStoring || (scan.state === 'open' && isAsking && !isOverdue));
}

/**
 * factsOf returns what distinguishes a scan from the others: Scan 12 · ticket 812 · Zoë Roy.
 * @param {Station} station
 * @param {Scan} scan
 */
export function factsOf({session, setup, events, clock: doorClock}, scan) {
  const {ticket, customerID, event: key = eventAsked(scan)} = ticketOf(scan);
  const event = events.find((other) => keyOf(other) === key) ?? eventOf(key);
  const namesEvent = (ticket || scan.request.all) && (events.length !== 1 || keyOf(events[0]) !== key);
  return [
    `Scan ${scan.number}`,
    scan.state === 'open' && sinceOf(scan.time, doorClock.now()),
    ticket && `ticket ${ticket}`,
    customerID && isolated(guestOf(session, customerID)),
    namesEvent && [...new Set([headingOf(setup, event), when(event) || event.eventID])].join(', '),
  ].filter(Boolean).join(' · ');
}

/**
 * guestOf returns a customer's name if it is certain, and otherwise nothing. Only a manager can read contacts, and only
 * with a network. Without them, an ID doesn't say who the guest is: a "walk-in" may have a name, and the name that an
 * ID spells may have been corrected.
 * @param {import('../common/session.js').Session} session
 * @param {string} customerID
 */
function guestOf({addressBook}, customerID) {
  const contact = addressBook.of(customerID);
  if (contact) {
    return contact.name ?? contact.email;
  }
  return addressBook.knows(customerID) ? spelledName(customerID) : '';
}

/**
 * @param {Station} station
 * @param {Scan} scan
 */
function buttonsFor({scans, journal}, scan) {
  const {id, kind, request} = scan;
  const {ticket = `of scan ${scan.number}`} = ticketOf(scan);
  const isRefused = isTurnedAway(scan) || isInside(scan.before);
  const overrule = {in: isRefused ? 'Admit anyway' : 'Let in', out: 'Let out', undo: ''}[kind];

  // The guest of an older scan may have gone to another door, so only scanning the ticket sends that scan again.
  const mayRetry = scan === scans.newest || kind === 'undo' || request.all;
  const canRetry = mayRetry && scan.state === 'open' && !scans.progressOf(scan).isAsking;
  const isValidAfterAll = isTurnedAway(scan) && isEffect(scan.result) && Boolean(request.code ?? request.ticket) &&
    laterThan(journal.all, scan).every(({isCorrection}) => isCorrection);

  // The server can't undo a check-in that another user has yet to upload.
  const offersUndo = canUndo(journal.all, scan) && !scans.isBehindOtherUser(scan);

  return html`
    ${offersUndo && html`
      <button data-do="undo" value="${id}" aria-label="Undo check-in of ticket ${ticket}">Undo</button>`}
    ${canRetry && html`<button class="main" data-do="retry" value="${id}">Try again</button>`}
    ${scans.canOverrule(scan) && html`<button data-do="overrule" value="${id}">${overrule}</button>`}
    ${isValidAfterAll && html`<button class="main" data-do="admitAfterAll" value="${id}">Admit</button>`}`;
}

/**
 * @param {Station} station
 * @param {Scan} scan
 * @returns {Answer}
 */
function pendingAnswer(station, scan) {
  const {isAsking, failure} = station.scans.progressOf(scan);
  if (isChecking(station, scan)) {
    return {kind: 'open', title: scan.kind === 'undo' ? 'Undoing' : 'Checking'};
  }

  // The door remembers the guests that it has admitted, even without a list.
  if (scan.kind === 'in' && isInside(scan.before)) {
    return usedAnswer(station, scan, 'The server has not confirmed this.');
  }
  if (scan !== station.scans.newest) {
    return {kind: 'open', title: scan.kind === 'undo' ? 'Undo not confirmed' : 'Not confirmed'};
  }

  const cause = failure?.code ? failure.message : 'No response was received.';
  const next = isAsking ? 'Retrying… The scan will not count twice.' : 'It is safe to try again.';
  const text = `${cause} This does not mean that the ticket is invalid. ${next}`;
  return {kind: 'open', title: 'Not confirmed yet', text};
}

/**
 * answerOf tells door staff what to do.
 * @param {Station} station
 * @param {Scan} scan
 * @returns {Answer}
 */
function answerOf(station, scan) {
  const {ruling, result} = scan;
  if (isTurnedAway(scan) && isEffect(result)) {
    const text = 'The server has confirmed this ticket after the door turned it away. It can still be used.';
    return {kind: 'plain', title: 'Valid after all', text};
  }
  if (isOverturned(scan)) {
    return overturnedAnswer(station, scan);
  }

  const outcome = (hasPassed(scan) ? ruling ?? result : result ?? ruling)?.outcome;
  if (isEffect({outcome: outcome ?? ''})) {
    return successAnswer(station, scan, outcome);
  }
  return scan.kind === 'undo' ? failedUndoAnswer(scan, outcome) : rejectionAnswer(station, scan, outcome);
}

/**
 * @param {Station} station
 * @param {Scan} scan
 * @returns {Answer}
 */
function overturnedAnswer(station, scan) {
  const rejection = rejectionAnswer(station, scan, scan.result?.outcome);
  const isAboutTicket = rejection.kind !== 'plain';
  const text = [
    'The server has rejected this scan after the door let it pass.',
    isAboutTicket && rejection.text,
    scan.state === 'conflict' && 'See “Needs attention”.',
  ].filter(Boolean).join(' ');
  return isAboutTicket ? {...rejection, text} : {kind: 'used', title: 'Not recorded', text};
}

/**
 * @param {Station} station
 * @param {Scan} scan
 * @param {string | undefined} outcome
 * @returns {Answer}
 */
function successAnswer({scans}, scan, outcome) {
  if (outcome === 'undone') {
    return {kind: 'plain', title: 'Check-in undone', text: 'The ticket can be used again.'};
  }
  if (outcome === 'checkedOut') {
    const title = scan.request.all ? 'Everyone checked out' : 'Checked out';
    return {kind: 'out', title, text: 'Guests can re-enter with the same ticket.'};
  }

  const {times} = scans.progressOf(scan);
  const repeated = times > 1 ? `Scanned ${times} times. This ticket admits one guest.` : '';
  const text = scan.ruling?.byStaff ? 'Let in by staff.' : repeated;
  return {kind: 'in', title: outcome === 'returned' ? 'Admit again' : 'Admit', text};
}

/**
 * @param {Station} station
 * @param {Scan} scan
 * @param {string | undefined} outcome
 * @returns {Answer}
 */
function rejectionAnswer(station, scan, outcome) {
  const {ruling, result} = scan;
  const invalid = /** @type {const} */ ({kind: 'invalid', title: 'Not valid here'});
  switch (outcome) {
    case 'already_checked_in':
      return usedAnswer(station, scan);
    case 'not_inside': {
      const text = 'This ticket has not been checked in, or has already been checked out.';
      return {kind: 'used', title: 'Not inside', text};
    }
    case 'not_listed': {
      const title = `Not on the list of ${sinceOf(ruling?.listTime ?? 0, station.clock.now())}`;
      const text = 'The ticket may be cancelled, forged, for another event, or sold or transferred since then.';
      return {kind: 'used', title, text};
    }
    case 'wrong_event': {
      const rightEvent = result?.rightEvent ? labelOf(station.setup, result.rightEvent) : '';
      return {...invalid, text: `This ticket is for another event. ${rightEvent}`};
    }
    case 'unknown_ticket':
      return {...invalid, text: whyUnknown(scan) + layoutHint(station, scan)};
    case 'event_not_found':
      return {kind: 'plain', title: 'Not checked', text: 'The event has been removed. Choose another one.'};
    case 'other_check_in':
      return {kind: 'plain', title: 'Not checked', text: 'The ticket has just been checked in again. Scan again.'};
    default:
      return {kind: 'plain', title: 'Not checked', text: `${result?.message} Nothing was changed. Scan again.`};
  }
}

/**
 * @param {Station} station
 * @param {Scan} scan
 * @param {string} [doubt]
 * @returns {Answer}
 */
function usedAnswer({user, scans, clock: doorClock}, scan, doubt) {
  const admission = lastAdmission(scans.knowledgeOf(nameOf(scan)).scans, scan);
  const {checkedIn = '', by} = admission ? {checkedIn: admission.time, by: admission.user} : ticketOf(scan);
  const isPassedBack = admission !== undefined && scan.time - admission.time < passedBackWithin;
  const text = [
    by && `Checked in ${by === user ? 'at this door' : `by ${by}`}.`,
    doubt,
    !scan.result && !isPassedBack && 'The guest may have left by another door.',
  ].filter(Boolean).join(' ');
  return {kind: 'used', title: `Already checked in: ${sinceOf(checkedIn, doorClock.now())}`, text};
}

/**
 * layoutHint is for a typed code that a wrong keyboard layout may have changed. The door corrects that by itself only
 * for the tickets on its list.
 * @param {Station} station
 * @param {Scan} scan
 */
function layoutHint({wasTyped, scans}, scan) {
  const isSuspect = wasTyped && scan === scans.newest && /[^A-X2-7]/.test(scan.request.code ?? '');
  return isSuspect ? ' If you use a scanner, check its keyboard layout.' : '';
}

/** @param {Scan} scan */
function whyUnknown({request: {code, ticket}}) {
  if (ticket !== undefined) {
    return `There is no ticket ${ticket}. It may have been cancelled, replaced or transferred.`;
  }
  if (code !== undefined && code.length !== codeLength) {
    return `That is not a ticket code. It has ${count(code.length, 'character')}, but ticket codes have ${codeLength}.`;
  }
  return 'Ticket not found. It was cancelled, replaced or transferred, or the code is mistyped or forged.';
}

/**
 * @param {Scan} scan
 * @param {string | undefined} outcome
 * @returns {Answer}
 */
function failedUndoAnswer({result}, outcome) {
  if (outcome === 'not_checked_in' || outcome === 'not_listed') {
    return {kind: 'plain', title: 'Nothing to undo', text: 'The ticket is no longer checked in.'};
  }
  const cause = outcome === 'other_check_in' ? 'The ticket has been checked in again since.' : result?.message;
  return {kind: 'plain', title: 'Could not undo', text: `${cause} Nothing was changed.`};
}

/**
 * sinceOf returns a time in the device's time zone, with its day if that is not today: 19:05, Fri 10 May.
 * @param {string | number} time
 * @param {number} now
 */
export function sinceOf(time, now) {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date(now).toDateString();
  const itsDay = () => day(Date.UTC(date.getFullYear(), date.getMonth(), date.getDate()));
  return clock(time).slice(0, 5) + (isToday ? '' : `, ${itsDay()}`);
}
