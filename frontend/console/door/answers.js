// The outcome of a scan in words. Each kind also has a sign and a shape of its own, so none depends on colour.

import {headingOf, labelOf} from '../common/captions.js';
import {when} from '../common/dates.js';
import {placeWords} from '../common/hall.js';
import {codeLength} from '../common/ids.js';
import {html} from '../common/markup.js';
import {clock, count, day} from '../common/words.js';
import {whoIs} from '../common/names.js';

/** @typedef {import('./scans.js').Scan} Scan */
/** @typedef {{kind: keyof signs, title: string, text?: string}} Answer */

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
 * answerOf says what the door is to do.
 * @param {import('../common/session.js').Session} session
 * @param {Scan} scan
 * @returns {Answer}
 */
function answerOf(session, scan) {
  const {state, failure} = scan.action;
  if (state === 'unknown') {
    const next = scan.isQueued ? 'Retrying… The scan will not count twice.' : 'It is safe to try again.';
    return {
      kind: 'open',
      title: 'Not confirmed yet',
      text: `No response was received. This does not mean that the ticket is invalid. ${next}`,
    };
  }
  if (scan.isQueued) {
    const text = failure && state === 'sending' ? `${failure.message} Retrying…` : '';
    return {kind: 'open', title: scan.isUndo ? 'Undoing' : 'Checking', text};
  }
  return scan.isUndo ? undoAnswer(scan) : checkInAnswer(session, scan);
}

/**
 * @param {import('../common/session.js').Session} session
 * @param {Scan} scan
 * @returns {Answer}
 */
function checkInAnswer(session, {action, refusal, ticket, proof, times, isOut, isReturn, rightEvent}) {
  if (action.state === 'done' && isOut) {
    const title = proof.all ? 'Everyone checked out' : 'Checked out';
    return {kind: 'out', title, text: 'Guests can re-enter with the same ticket.'};
  }
  if (action.state === 'done') {
    const title = isReturn ? 'Admit again' : 'Admit';
    return {kind: 'in', title, text: times > 1 ? `Scanned ${times} times. This ticket admits one guest.` : ''};
  }

  const invalid = /** @type {const} */ ({kind: 'invalid', title: 'Not valid here'});
  switch (refusal) {
    case 'already_checked_in': {
      const title = `Already checked in: ${sinceOf(ticket?.checkedIn ?? '', session.api.clock.now())}`;
      const where = ticket?.by === session.user ? 'at this door' : `by ${ticket?.by}`;
      return {kind: 'used', title, text: `Checked in ${where}.`};
    }
    case 'not_inside':
      return {
        kind: 'used',
        title: 'Not inside',
        text: 'This ticket has not been checked in, or has already been checked out.',
      };
    case 'wrong_event':
      return {...invalid, text: `This ticket is for another event. ${rightEvent ? labelOf(session, rightEvent) : ''}`};
    case 'unknown_ticket': {
      const {code} = proof;
      if (code === undefined) {
        return {...invalid, text: `There is no ticket ${proof.ticket}. It may have been cancelled or replaced.`};
      }
      const length = count(code.length, 'character');
      const wrongLength = `That is not a ticket code. It has ${length}, but ticket codes have ${codeLength}.`;
      const unknown = 'Ticket not found. It was cancelled or replaced, or the code is mistyped or forged.';
      return {...invalid, text: code.length === codeLength ? unknown : wrongLength};
    }
    case 'event_not_found':
      return {kind: 'plain', title: 'Not checked', text: 'The event has been removed. Choose another one.'};
    default:
      return {kind: 'plain', title: 'Not checked', text: `${action.failure?.message} Nothing was changed. Scan again.`};
  }
}

/**
 * sinceOf returns a time as the browser's clock shows it, with its day if that is not today: 19:05, Fri 10 May.
 * @param {string} time
 * @param {number} now
 */
function sinceOf(time, now) {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date(now).toDateString();
  const itsDay = day(Date.UTC(date.getFullYear(), date.getMonth(), date.getDate()));
  return clock(time).slice(0, 5) + (isToday ? '' : `, ${itsDay}`);
}

/**
 * @param {Scan} scan
 * @returns {Answer}
 */
function undoAnswer({action, refusal}) {
  if (action.state === 'done') {
    return {kind: 'plain', title: 'Check-in undone', text: 'The ticket can be used again.'};
  }
  if (refusal === 'not_checked_in') {
    return {kind: 'plain', title: 'Nothing to undo', text: 'The ticket is no longer checked in.'};
  }
  return {kind: 'plain', title: 'Could not undo', text: `${action.failure?.message} Nothing was changed.`};
}

/**
 * answer shows the outcome of a scan, and what can be done about it. The view handles undo and retry.
 * @param {import('../common/session.js').Session} session
 * @param {Scan} scan
 * @param {{canUndo: boolean, namesEvent: boolean}} options
 */
export function answer(session, scan, {canUndo, namesEvent}) {
  const {kind, title, text} = answerOf(session, scan);
  const {number, ticket, event} = scan;
  const category = kind === 'in' && session.halls.labelOf(event, ticket?.category);
  const ticketType = kind === 'in' && ticket?.ticketType;
  const canRetry = scan.isOpen && !scan.isQueued;
  const facts = [
    `Scan ${number}`,
    ticket && `ticket ${ticket.ticket}`,
    ticket?.customerID && whoIs(ticket.customerID),
    ticket && namesEvent && `${headingOf(session, event)}, ${when(event)}`,
  ];

  return html`
    <li class="ruling is-${kind} ${number % 2 === 0 && 'even'}" data-key="${number}">
      <svg viewBox="0 0 24 24" aria-hidden="true"><path d="${signs[kind]}"/></svg>
      <div aria-atomic="true">
        <p class="word"><b>${title}</b></p>
        ${ticketType && html`<p class="ticket-type"><b><bdi>${ticketType}</bdi></b></p>`}
        ${kind === 'in' && ticket?.place && html`<p class="category"><b>${placeWords([ticket.place])}</b></p>`}
        ${category && html`<p class="category">${category}</p>`}
        ${text && html`<p class="why">${text}</p>`}
        <p class="facts">${facts.filter(Boolean).join(' · ')}</p>
      </div>
      ${canUndo && html`
        <button data-do="undo" value="${number}" aria-label="Undo check-in of ticket ${ticket?.ticket}">Undo</button>`}
      ${canRetry && html`<button class="main" data-do="retry" value="${number}">Try again</button>`}
    </li>`;
}
