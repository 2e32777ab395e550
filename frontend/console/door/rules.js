// How a door decides without the server. The rules for tickets are those of fsm/door.go. This module does no I/O, and
// has no clock.

import {eventAsked, hasPassed, isEffect, isOvertaken, isSameTime, isTurnedAway, needsCode, ticketOf} from './scan.js';

/** @typedef {import('./scan.js').Scan} Scan */
/** @typedef {import('./scan.js').Ticket} Ticket */
/** @typedef {import('./scan.js').Ruling} Ruling */
/** @typedef {{hash?: string, ticket?: number}} Name Either of the two identifies a ticket. */

/**
 * @typedef {object} Knowledge All that a door knows.
 * @property {Scan[]} scans its own, the oldest first
 * @property {Map<string, import('./list.js').TicketList | undefined>} lists for each event that should have one
 */

/** clockStep is the most milliseconds by which the door's clock is corrected between a result and a list. */
const clockStep = 1000;

/** @param {Ticket | undefined} ticket */
export const isInside = (ticket) => Boolean(ticket?.checkedIn) && !ticket?.outside;

/**
 * nameOf returns what identifies the ticket of a scan.
 * @param {Scan} scan
 * @returns {Name}
 */
export function nameOf({hash, request, before, result}) {
  return {hash, ticket: request.ticket ?? result?.ticket?.ticket ?? before?.ticket};
}

/**
 * historyOf returns the scans of one ticket.
 * @param {Scan[]} scans
 * @param {Name} name
 */
export function historyOf(scans, name) {
  return scans.filter((scan) => isOf(scan, name));
}

/**
 * isOf prefers hashes, because a cluster that is rolled back gives a number to another ticket.
 * @param {Scan} scan
 * @param {Name} name
 */
function isOf(scan, {hash, ticket}) {
  return hash && scan.hash ? hash === scan.hash : ticket !== undefined && ticket === nameOf(scan).ticket;
}

/**
 * laterThan returns the scans of the same ticket that follow scan.
 * @param {Scan[]} scans
 * @param {Scan} scan
 */
export function laterThan(scans, scan) {
  return historyOf(scans.slice(scans.lastIndexOf(scan) + 1), nameOf(scan));
}

/**
 * withOthers returns scans, plus those of one ticket that other users of the device have yet to upload. Neither the
 * server nor a list knows of these, so without them a change of ID would admit the ticket again.
 * @param {Scan[]} scans
 * @param {Scan[]} ofOthers
 * @param {Name} name
 */
export function withOthers(scans, ofOthers, name) {
  const merged = [...scans];
  for (const other of historyOf(ofOthers, name).filter(needsCode)) {
    // The guest has passed again since, and the server has that scan. From then on, the server knows best.
    const isSuperseded = historyOf(scans, name).some((own) => own.time > other.time && hasPassed(own) && own.result);
    if (!isSuperseded) {
      const next = merged.findIndex(({time}) => time > other.time);
      merged.splice(next < 0 ? merged.length : next, 0, other);
    }
  }
  return merged;
}

/**
 * lastAdmission returns the scan by which this door last let in the guest whom scan has found inside. A ticket has only
 * the time of its first check-in, which at a festival may be days ago.
 * @param {Scan[]} scans
 * @param {Scan} scan
 */
export function lastAdmission(scans, scan) {
  const last = historyOf(scans.slice(0, scans.lastIndexOf(scan)), nameOf(scan)).filter(hasPassed).at(-1);

  // With another check-in, that admission has been undone, and another door has admitted the guest since.
  return last?.kind === 'in' && isSameTime(ticketOf(last).checkedIn, ticketOf(scan).checkedIn) ? last : undefined;
}

/**
 * listed returns a ticket as the lists of some events have it.
 * @param {Knowledge['lists']} lists
 * @param {string[]} events
 * @param {Name} name
 * @returns {Ticket | undefined}
 */
function listed(lists, events, {hash, ticket = 0}) {
  for (const event of events) {
    const list = lists.get(event);
    const entry = hash ? list?.byHash.get(hash) : list?.byNumber.get(ticket);
    if (entry) {
      return {...entry, event};
    }
  }
  return undefined;
}

/**
 * lookUp returns the state of a ticket: that in the lists, changed by the scans that the lists don't have yet.
 * @param {Knowledge} knowledge
 * @param {string[]} events at which the ticket may be valid
 * @param {Name} name
 */
export function lookUp({scans, lists}, events, name) {
  let ticket = listed(lists, events, name);
  const fullName = {hash: name.hash ?? ticket?.hash, ticket: name.ticket ?? ticket?.ticket};

  for (const scan of scans) {
    const concerns = scan.request.all ? eventAsked(scan) === ticket?.event : isOf(scan, fullName);
    if (!concerns || !scan.events.some((event) => events.includes(event))) {
      continue;
    }

    const listedUntil = lists.get(eventAsked(scan))?.askedAt ?? -Infinity;
    if (scan.state === 'due' || (scan.state === 'conflict' && needsCode(scan))) { // both have yet to be uploaded
      ticket = after(scan, ticket);
    } else if (scan.result && scan.result.time + clockStep >= listedUntil) {
      ticket = confirmed(scan, scan.result, ticket);
    }
  }
  return ticket;
}

/**
 * after returns the state of a ticket once scan has taken effect. It is the same if the state already includes scan,
 * as a list does when only the response to an upload was lost.
 * @param {Scan} scan
 * @param {Ticket | undefined} ticket
 * @returns {Ticket | undefined}
 */
function after(scan, ticket) {
  if (scan.kind === 'in') {
    const first = {checkedIn: new Date(scan.time).toISOString(), by: scan.user};
    return {...ticket, ...(!ticket?.checkedIn && first), outside: false};
  }

  // The server will reject a scan that names another check-in.
  const {checkedIn} = scan.request;
  if (!ticket?.checkedIn || (checkedIn && !isSameTime(checkedIn, ticket.checkedIn))) {
    return ticket;
  }
  return scan.kind === 'out' ? {...ticket, outside: true} : unused(ticket);
}

/**
 * unused returns a ticket without its check-in. It returns nothing for a ticket without a number, which the door knows
 * only because staff admitted its guest.
 * @param {Ticket | undefined} ticket
 */
function unused(ticket) {
  return ticket?.ticket ? {...ticket, checkedIn: undefined, by: undefined, outside: false} : undefined;
}

/**
 * confirmed returns the state of a ticket as the server's result for scan shows it.
 * @param {Scan} scan
 * @param {import('./scan.js').Result} result
 * @param {Ticket | undefined} ticket
 * @returns {Ticket | undefined}
 */
function confirmed(scan, {outcome, ticket: named}, ticket) {
  switch (outcome) {
    case 'checkedIn':
    case 'returned':
    case 'already_checked_in':
      return {...ticket, ...named, outside: Boolean(named?.outside)}; // the guest of a late check-in may have left
    case 'checkedOut':
    case 'not_inside':
      return named || ticket?.checkedIn ? {...ticket, ...named, outside: true} : ticket;
    case 'undone':
    case 'not_checked_in':
      return unused({...ticket, ...named});
    case 'other_check_in':
      return {...ticket, ...named};
    case 'unknown_ticket':
      return undefined;
    case 'wrong_event':
      return scan.events.includes(ticket?.event ?? '') ? undefined : ticket; // the door may have added its event since
    default:
      return ticket;
  }
}

/**
 * decide returns the door's own decision about scan, or nothing if it has to wait for the server.
 * @param {Knowledge} knowledge
 * @param {Scan} scan
 * @returns {Ruling | undefined}
 */
export function decide(knowledge, scan) {
  const {kind, hash, request} = scan;
  if (request.all) {
    return undefined;
  }
  if (request.code !== undefined && !hash) {
    return {outcome: 'unknown_ticket'};
  }

  const ticket = lookUp(knowledge, scan.events, nameOf(scan));
  const listTime = listTimeFor(knowledge.lists, ticket?.event ? [ticket.event] : scan.events);
  const outcome = outcomeOf(scan, ticket);

  // Without a list, the door knows more than the server only about a guest whom it has let in and not uploaded yet.
  const isAhead = historyOf(knowledge.scans, nameOf(scan)).some(({state}) => state === 'due');
  if (listTime === undefined && !(isAhead && (kind === 'undo' || outcome === 'already_checked_in'))) {
    return undefined;
  }
  return {outcome, listTime, ticket: isEffect({outcome}) ? after(scan, ticket) : ticket};
}

/**
 * listTimeFor returns the time of the oldest list of some events, or nothing if a list is missing.
 * @param {Knowledge['lists']} lists
 * @param {string[]} events
 */
function listTimeFor(lists, events) {
  const oldest = Math.min(...events.filter((event) => lists.has(event)).map((event) => lists.get(event)?.time ?? NaN));
  return Number.isFinite(oldest) ? oldest : undefined;
}

/**
 * @param {Scan} scan
 * @param {Ticket | undefined} ticket
 */
function outcomeOf({kind, request}, ticket) {
  if (!ticket) {
    return 'not_listed';
  }
  if (kind === 'in') {
    if (ticket.outside) {
      return 'returned';
    }

    // A list can already have the check-in of this very scan, if only its response is missing.
    return ticket.checkedIn && !isSameTime(ticket.checkedIn, request.scannedAt) ? 'already_checked_in' : 'checkedIn';
  }

  if (kind === 'out' && !isInside(ticket)) {
    return 'not_inside';
  }
  if (!ticket.checkedIn) {
    return 'not_checked_in';
  }

  // A check-out lacks checkedIn if the door learned of the check-in only after the scan. The server would apply it to
  // whichever check-in the ticket has at the time of the upload, so the door rejects it. A second scan has checkedIn.
  if (request.checkedIn ? !isSameTime(request.checkedIn, ticket.checkedIn) : kind === 'out') {
    return 'other_check_in';
  }
  return kind === 'out' ? 'checkedOut' : 'undone';
}

/**
 * overrule returns the decision of staff to let the guest of scan pass.
 * @param {Knowledge} knowledge
 * @param {Scan} scan
 * @returns {Ruling}
 */
export function overrule(knowledge, scan) {
  const ticket = after(scan, lookUp(knowledge, scan.events, nameOf(scan)));
  return {outcome: scan.kind === 'in' ? 'checkedIn' : 'checkedOut', ticket, byStaff: true};
}

/**
 * toContinue returns the unresolved earlier scan of the same ticket that fresh must retry, if any. That scan may have
 * reached the server, in which case a new idempotency key would get already_checked_in for a guest who should be
 * admitted. Once the guest has passed, every scan is a new one, so the ticket can't be handed to somebody else.
 * @param {Knowledge} knowledge
 * @param {Scan} fresh
 */
export function toContinue({scans, lists}, fresh) {
  const {kind, events, request} = fresh;
  const history = request.all ? scans.filter((scan) => scan.request.all) : historyOf(scans, nameOf(fresh));
  const last = history.filter((scan) => {
    return events.includes(eventAsked(scan)) && (scan.kind === kind || hasPassed(scan));
  }).at(-1);
  if (!last || last.result || hasPassed(last) || Boolean(last.request.ticket) !== Boolean(request.ticket)) {
    return undefined;
  }

  // The door has turned this guest away. A newer list can show that the request had no effect either.
  const ticket = listed(lists, events, nameOf(fresh));
  const isCleared = (lists.get(ticket?.event ?? '')?.askedAt ?? 0) > last.time + clockStep && !isInside(ticket);
  return last.state === 'open' || (isTurnedAway(last) && last.isSent && !isCleared) ? last : undefined;
}

/**
 * settle records the server's result for scan, and returns the scans that have changed.
 * @param {Scan[]} scans
 * @param {Scan} scan
 * @param {import('./scan.js').Result} result
 */
export function settle(scans, scan, result) {
  const wasDue = scan.state === 'due';
  const expected = scan.ruling?.ticket?.checkedIn;

  // These are the scans that depend on this one. If the door turned the guest away, there are none: a later undo then
  // concerns the check-in that was the reason for that, and must not be redirected to this scan.
  const waiting = isTurnedAway(scan) ? [] : laterThan(scans, scan).filter(({state}) => state === 'due');
  scan.result = result;
  scan.state = 'closed';

  // If the door has rejected a check-out or an undo, the server's result replaces that ruling. Only a rejected check-in
  // keeps its ruling, because its guest has stayed outside whatever the server says.
  if (!wasDue && scan.kind !== 'in') {
    scan.ruling = undefined;
  }

  if (isEffect(result)) {
    waiting.forEach((next) => follow(next, scan, expected));
    return [scan, ...waiting];
  }

  // Staff have taken the admission back, and the server never had it.
  const undo = waiting.find(({undoes}) => undoes === scan.id);
  if (undo) {
    undo.state = 'closed';
    return [scan, undo];
  }

  const isAsIntended = result.outcome === 'not_inside' || result.outcome === 'not_checked_in' || isOvertaken(scan);
  if (wasDue && !isAsIntended && !scan.isCorrection) {
    scan.state = 'conflict';
  }
  return [scan];
}

/**
 * follow completes a waiting scan with what only the result of an earlier one tells: the ticket's number, and the
 * exact time of its check-in. The waiting scan has not been sent, because it waits for the earlier one.
 * @param {Scan} next
 * @param {Scan} earlier
 * @param {string | undefined} expected the time of the check-in, as the door had it
 */
function follow(next, {id, result}, expected) {
  if (next.undoes === id) {
    next.request.ticket = result?.ticket?.ticket;
  }

  // A guest whom the door took for new may have been returning. Undoing that would cancel another door's check-in.
  const isOfAnotherDoor = next.kind === 'undo' && result?.outcome === 'returned';
  if (isSameTime(next.request.checkedIn, expected) && result?.ticket?.checkedIn && !isOfAnotherDoor) {
    next.request.checkedIn = result.ticket.checkedIn;
  }
}

/**
 * strayCheckIn returns the ticket that scan has checked in on the server although the door turned its guest away.
 * That happens if the request gets through, but its response is late or lost.
 * @param {Knowledge} knowledge
 * @param {Scan} scan
 */
export function strayCheckIn({scans, lists}, scan) {
  if (!isTurnedAway(scan) || !scan.isSent) {
    return undefined;
  }

  const ticket = scan.result ? ticketOf(scan) : listed(lists, scan.events, nameOf(scan));
  const isOwn = scan.result ? isEffect(scan.result) : isSameTime(ticket?.checkedIn, scan.request.scannedAt);

  // An undo of an earlier check-in can reach the server before scan does. It doesn't take back the check-in of scan.
  const undoesAnother = (/** @type {Scan} */ {kind, request: {checkedIn}}) => {
    return kind === 'undo' && Boolean(checkedIn) && !isSameTime(checkedIn, ticket?.checkedIn);
  };
  const overtakes = (/** @type {Scan} */ next) => next.state === 'open' || (hasPassed(next) && !undoesAnother(next));
  return isOwn && isInside(ticket) && !laterThan(scans, scan).some(overtakes) ? ticket : undefined;
}

/**
 * unrecordedPassage returns when the guest of scan passed the door, if the result shows that the server lacks that.
 * @param {Scan[]} scans
 * @param {Scan} scan
 */
export function unrecordedPassage(scans, scan) {
  const {state, time, rescannedAt = time, ruling, result} = scan;
  if (!result || !hasPassed(scan) || laterThan(scans, scan).some(hasPassed)) {
    return undefined;
  }
  const passedAt = ruling ? rescannedAt : result.time; // without a ruling, the guest has waited for the result

  // The guest may have left by a door that is still offline. Its check-out must not count them as outside.
  const isRejected = state === 'conflict' && result.outcome === 'already_checked_in';

  // The request has an earlier time than the passage, because it is a retry or the clock was behind.
  const isMisdated = isOvertaken(scan) && passedAt > time;
  return isRejected || isMisdated ? passedAt : undefined;
}

/**
 * canUndo reports whether scan has checked its ticket in or found it checked in, and no later scan supersedes it. A
 * re-entry, or an admission of a used ticket by staff, can't be undone, because that would also undo the first
 * check-in.
 * @param {Scan[]} scans
 * @param {Scan} scan
 */
export function canUndo(scans, scan) {
  const {ruling, result} = scan;
  const isFirst = result ? result.outcome === 'checkedIn' : !scan.before?.checkedIn;
  const isUsed = hasPassed(scan) ? isFirst : (result ?? ruling)?.outcome === 'already_checked_in';
  const counts = (/** @type {Scan} */ later) => later.state === 'open' || hasPassed(later) ||
    ['already_checked_in', 'not_checked_in'].includes((later.result ?? later.ruling)?.outcome ?? '');
  return scan.kind === 'in' && isUsed && !laterThan(scans, scan).some(counts);
}

/**
 * uploadable returns the oldest due scan of each ticket, so that a ticket's scans are uploaded in order. Tickets whose
 * guest is waiting at the door come first.
 * @param {Scan[]} scans
 */
export function uploadable(scans) {
  /** @type {Scan[]} */
  const first = [];
  const seen = new Set();
  for (const scan of scans.filter(({state}) => state === 'due')) {
    const names = Object.values(nameOf(scan)).filter(Boolean);
    if (!names.some((name) => seen.has(name))) {
      first.push(scan);
    }
    names.forEach((name) => seen.add(name));
  }

  const open = scans.filter(({state}) => state === 'open');
  const urgent = first.filter((scan) => historyOf(open, nameOf(scan)).length > 0);
  return [...new Set([...urgent, ...first])];
}
