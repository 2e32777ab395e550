// The scans for which a guest is waiting: asking the server, deciding without it, and what is on the screen.

import {Failure, asFailure} from '../common/failure.js';
import {changed} from '../common/markup.js';
import {pause} from '../common/time.js';
import {hashOf} from './codes.js';
import {
  canUndo, decide, historyOf, laterThan, lookUp, nameOf, overrule, strayCheckIn, toContinue, unrecordedPassage,
  withOthers,
} from './rules.js';
import {eventAsked, hasPassed, isEffect, isOvertaken, isTurnedAway, recordedTime, ticketOf} from './scan.js';
import {Uploads} from './uploads.js';

// All times are in milliseconds.

/** serverFirst is how long a guest waits for the server before the door decides. */
const serverFirst = 1000;

/** retryFor is short, because a scan must not take effect long after its guest has gone to another door. */
const retryFor = 15_000;

/** An attempt is followed by another retryInterval after it has failed, or when it has been silent for overlapAfter. */
const [retryInterval, overlapAfter] = [500, 7000];

/**
 * Storing a scan, so that it survives a reload, delays its request by at most sendAfter, and the display of its result
 * by at most showAfter.
 */
const [sendAfter, showAfter] = [300, 15];

/** lookInterval is how often a scan that can't be sent yet looks whether it can. */
const lookInterval = 50;

/** shownFor is how long a result stays large. Staff must not mistake it for the next guest's. */
const shownFor = 6000;

/** lateShownFor is how long a result is pointed out that has arrived after the next guest was scanned. */
const lateShownFor = 15_000;

/** rememberedFor is how long the door remembers whom it has admitted, in case their tickets are passed back. */
const rememberedFor = 24 * 60 * 60 * 1000;

/** @typedef {import('./scan.js').Scan} Scan */

/**
 * @typedef {object} Progress What only this page knows about a scan.
 * @property {number} times how often the code was scanned before its result came
 * @property {number} until Date.now() at which the retries stop
 * @property {boolean} [isAsking] the retries have not stopped
 * @property {boolean} [isOverdue] the server has not responded in time
 * @property {boolean} [isStoring] the door has decided, and shows that as soon as it is stored
 * @property {Failure} [failure] of the last attempt
 * @property {number} [decidedAt] Date.now() at which its outcome appeared
 * @property {boolean} [isLate] a newer scan was on the screen then
 */

export class Scans {
  /** @type {Scan | undefined} the scan that is shown large */
  newest = undefined;
  /** @type {WeakMap<Scan, Progress>} */
  #progress = new WeakMap();

  /**
   * @param {import('./journal.js').Journal} journal
   * @param {import('./network.js').Network} network
   * @param {() => import('./rules.js').Knowledge['lists']} lists
   * @param {() => boolean} takesPassedAt reports whether the cluster's feature level has that parameter
   */
  constructor(journal, network, lists, takesPassedAt) {
    this.journal = journal;
    this.network = network;
    this.lists = lists;
    this.takesPassedAt = takesPassedAt;
    this.uploads = new Uploads(journal, network, (scan) => this.#settled(scan));
  }

  get #knowledge() {
    return {scans: this.journal.all, lists: this.lists()};
  }

  /**
   * knowledgeOf also has the scans of one ticket that other users have left on this device.
   * @param {import('./rules.js').Name} name
   */
  knowledgeOf(name) {
    return {...this.#knowledge, scans: withOthers(this.journal.all, this.journal.ofOthers, name)};
  }

  /**
   * likeliest returns the reading of a typed code that belongs to a known ticket, or else the first that can be a code.
   * Codes have 128 bits, so a wrong reading never matches another ticket.
   * @param {string[]} readings
   * @param {string[]} events
   */
  likeliest(readings, events) {
    const codes = [...new Set(readings)].filter(hashOf);
    return codes.find((code) => lookUp(this.#knowledge, events, {hash: hashOf(code)})) ?? codes[0] ?? readings[0];
  }

  /** late are the results that have just arrived for guests before the newest, the latest first. */
  get late() {
    return this.journal.all.filter((scan) => {
      const {isLate, decidedAt = 0} = this.#progress.get(scan) ?? {};
      return isLate && scan !== this.newest && scan.state !== 'open' && Date.now() - decidedAt <= lateShownFor;
    }).reverse();
  }

  /** unconfirmed are the scans without a result, apart from the newest. */
  get unconfirmed() {
    return this.journal.inState('open').filter((scan) => scan !== this.newest);
  }

  /** @param {Scan} scan */
  progressOf(scan) {
    const progress = this.#progress.get(scan) ?? {times: 1, until: 0};
    this.#progress.set(scan, progress);
    return progress;
  }

  /**
   * check takes a ticket that is shown at the door.
   * @param {import('./scan.js').Proof} proof
   * @param {'in' | 'out'} kind
   * @param {string[]} events the keys of those at which it may be valid
   * @param {number} [waited] how long the guest has waited already
   */
  check(proof, kind, events, waited = 0) {
    const hash = proof.code === undefined ? undefined : hashOf(proof.code);
    const name = {hash, ticket: proof.ticket};
    const before = lookUp(this.knowledgeOf(name), events, name);
    const likeliestFirst = [...new Set([before?.event ?? events[0], ...events])].filter((key) => events.includes(key));
    const fresh = this.#create(kind, likeliestFirst, proof, hash ?? before?.hash, before);

    const earlier = toContinue(this.#knowledge, fresh);
    if (earlier) {
      const progress = this.progressOf(earlier);
      progress.times = progress.isAsking ? progress.times + 1 : 1;
      earlier.request = {...proof, ...earlier.request}; // the device drops the code of a guest who was turned away
      earlier.number = fresh.number;
      earlier.rescannedAt = fresh.time;
      earlier.state = 'open';
      earlier.ruling = undefined;
    }
    return this.ask(earlier ?? fresh, waited);
  }

  /**
   * undo takes back the check-in that scan has made or found.
   * @param {Scan} scan
   */
  async undo(scan) {
    if (canUndo(this.journal.all, scan)) {
      await this.ask(this.#reversal(scan, 'undo', ticketOf(scan)));
    }
  }

  /**
   * canOverrule reports whether staff may let the guest of scan pass without the consent of the server or the list.
   * @param {Scan} scan
   */
  canOverrule(scan) {
    const {kind, request, ruling, result, hash} = scan;
    const isUndecided = scan.state === 'open' || (isTurnedAway(scan) && !result);
    const hasProof = request.ticket !== undefined || (request.code !== undefined && hash !== undefined);

    // A late check-out that names no check-in could cancel a later return through another door.
    const canBeLate = kind === 'in' || (kind === 'out' && Boolean(request.checkedIn));
    const isAhead = (/** @type {Scan} */ later) => hasPassed(later) || (ruling !== undefined && later.kind === kind);
    return isUndecided && hasProof && canBeLate && !laterThan(this.journal.all, scan).some(isAhead);
  }

  /** @param {Scan} scan */
  async overrule(scan) {
    if (this.canOverrule(scan)) {
      await this.#rule(scan, overrule(this.knowledgeOf(nameOf(scan)), scan));
    }
  }

  /**
   * dismiss closes a conflict that staff have dealt with, which deletes its code.
   * @param {Scan} scan
   */
  dismiss(scan) {
    scan.state = 'closed';
    return this.journal.save(scan);
  }

  /**
   * uploadAgain sends a scan again that the server has rejected for a reason other than its ticket. It needs new
   * idempotency keys, because the server may have stored the rejection.
   * @param {Scan} scan
   */
  async uploadAgain(scan) {
    // A cluster that was restored from an older backup can have a lower feature level than the door knew.
    const request = scan.result?.outcome === 'upgrade_required' ? {...scan.request, passedAt: undefined} : scan.request;
    await Promise.all([
      this.journal.save({...scan, id: newID(), request, state: 'due', result: undefined}),
      this.journal.remove([scan]),
    ]);
    await this.uploads.resume();
  }

  /**
   * ask shows an open scan, and has it decided: by the server if that responds in time, and otherwise by the door.
   * @param {Scan} scan
   * @param {number} [waited] how long the guest has waited already
   */
  async ask(scan, waited = 0) {
    const progress = this.progressOf(scan);
    this.newest = scan;
    progress.until = Date.now() + retryFor;
    progress.isOverdue = false;

    // The server doesn't know the state of a ticket whose earlier scans are still waiting here.
    const isBehind = this.#isBehindUpload(scan) || this.isBehindOtherUser(scan);
    const ruling = (this.network.isDown || isBehind) && decide(this.knowledgeOf(nameOf(scan)), scan);
    if (ruling) {
      await this.#rule(scan, ruling);
      return;
    }

    const isRetry = Boolean(scan.isSent);
    scan.isSent = true;
    const stored = this.#store(scan, sendAfter);
    setTimeout(() => this.#giveUpWaiting(scan), Math.round(serverFirst - waited));
    if (!progress.isAsking) {
      progress.isAsking = true;
      changed();
      await stored;
      await this.#keepAsking(scan, isRetry);
      progress.isAsking = false;
    }
    changed();
  }

  /** retire takes the newest result off the screen when it has been shown long enough, unless staff can act on it. */
  retire() {
    const scan = this.newest;
    if (!scan) {
      return;
    }

    const progress = this.progressOf(scan);
    const isToCome = scan.state === 'open' || progress.isStoring;
    const stays = isToCome || this.canOverrule(scan) || (isTurnedAway(scan) && isEffect(scan.result));
    progress.decidedAt = stays ? Date.now() : progress.decidedAt ?? Date.now(); // another tab may have decided
    if (Date.now() - progress.decidedAt > shownFor || !this.journal.all.includes(scan)) {
      this.newest = undefined;
      changed();
    }
  }

  /** clearScreen takes the newest result off the screen, unless it is still to come. */
  clearScreen() {
    if (this.newest && !(this.newest.state === 'open' && this.progressOf(this.newest).isAsking)) {
      this.newest = undefined;
    }
  }

  /** correct takes back the check-ins that the server has made for guests whom the door has turned away. */
  correct() {
    const knowledge = this.#knowledge;
    for (const scan of knowledge.scans.filter(isTurnedAway)) {
      const ticket = strayCheckIn(knowledge, scan);
      const kind = scan.result?.outcome === 'returned' ? 'out' : 'undo';
      if (!ticket || (kind === 'out' && !scan.request.code && !scan.request.ticket)) {
        continue;
      }

      // If the response was lost, the list has now told the door the same. The guest may still be there.
      const isNews = !scan.result;
      scan.result ??= {outcome: 'checkedIn', ticket, time: this.network.clock.now()};
      const ruling = {outcome: kind === 'out' ? 'checkedOut' : 'undone'};
      this.journal.save(scan, {...this.#reversal(scan, kind, ticket), state: 'due', ruling, isCorrection: true});
      if (isNews) {
        this.#announce(scan);
      }
    }
  }

  /** tidy deletes the scans that are no longer needed. While the door is offline, its lists may lack even old ones. */
  tidy() {
    const {journal, network} = this;
    const oldest = network.canSend && !network.isDown ? network.clock.now() - rememberedFor : -Infinity;
    const isSuperseded = (/** @type {Scan} */ scan) => {
      return !this.progressOf(scan).isAsking && laterThan(journal.all, scan).some(hasPassed);
    };
    return journal.remove([
      ...journal.inState('closed').filter((scan) => (scan.result?.time ?? scan.time) < oldest),
      ...journal.inState('open').filter(isSuperseded),
    ]);
  }

  /**
   * create returns a new scan. Its request is complete, so that an upload is the same request as the first attempt.
   * @param {Scan['kind']} kind
   * @param {string[]} events
   * @param {import('./scan.js').Proof} proof
   * @param {string | undefined} hash
   * @param {import('./scan.js').Ticket | undefined} before
   * @returns {Scan}
   */
  #create(kind, events, proof, hash, before) {
    const {user, nextNumber: number} = this.journal;

    // The server orders a ticket's scans by their times, so those must not go back when the device's clock does.
    const name = {hash, ticket: proof.ticket ?? before?.ticket};
    const previous = historyOf(this.journal.all, name).filter(hasPassed).at(-1);
    const time = Math.max(this.network.clock.now(), previous ? recordedTime(previous) + 1 : 0);
    const times = kind === 'in' ? {scannedAt: new Date(time).toISOString()} : {checkedIn: before?.checkedIn};
    const hasPassedAt = kind === 'out' && !proof.all && this.takesPassedAt();
    const request = {...proof, ...times, ...(hasPassedAt && {passedAt: new Date(time).toISOString()})};
    return {id: newID(), number, user, kind, state: 'open', time, events, asked: 0, request, hash, before};
  }

  /**
   * reversal returns a new scan that takes back the check-in or the return of scan.
   * @param {Scan} scan
   * @param {'undo' | 'out'} kind
   * @param {import('./scan.js').Ticket} ticket
   * @returns {Scan}
   */
  #reversal(scan, kind, ticket) {
    const {code} = scan.request;
    const proof = kind === 'out' && code ? {code} : {ticket: ticket.ticket};

    // A scan that found the ticket used takes back the admission that is waiting for its upload, if there is one.
    const waiting = historyOf(this.journal.inState('due'), nameOf(scan));
    const admission = waiting.filter((due) => due.kind === 'in' && !due.before?.checkedIn).at(-1);
    const events = ticket.event ? [ticket.event] : scan.events;
    return {...this.#create(kind, events, proof, scan.hash, ticket), undoes: (admission ?? scan).id};
  }

  /**
   * keepAsking sends scan until it is decided or its time is up. It never aborts an attempt, so a late response counts.
   * @param {Scan} scan
   * @param {boolean} wasSent
   */
  async #keepAsking(scan, wasSent) {
    const progress = this.progressOf(scan);
    const attempts = [];
    while (scan.state === 'open' && this.journal.all.includes(scan) && Date.now() < progress.until) {
      if (!this.network.canSend || this.#isBehindUpload(scan) || this.#isBehindLiveScan(scan)) {
        await pause(lookInterval);
        continue;
      }

      /** @type {Promise<unknown>} */
      const attempt = this.uploads.attempt(scan, wasSent || attempts.length > 0).then((failure) => {
        return failure && this.#fail(scan, failure);
      });
      attempts.push(attempt);
      await Promise.race([attempt, pause(overlapAfter)]);
    }
  }

  /**
   * @param {Scan} scan
   * @param {Failure} failure
   */
  async #fail(scan, failure) {
    this.progressOf(scan).failure = failure;
    if (this.network.isDown) {
      await this.#giveUpWaiting(scan);
    }
    changed();
    await pause(Math.max(retryInterval, Math.min(failure.retryAfter, overlapAfter)));
  }

  /** @param {Scan} scan */
  #isBehindUpload(scan) {
    return historyOf(this.journal.inState('due'), nameOf(scan)).some(({number}) => number < scan.number);
  }

  /** @param {Scan} scan */
  isBehindOtherUser(scan) {
    return this.knowledgeOf(nameOf(scan)).scans.some(({user}) => user !== scan.user);
  }

  /** @param {Scan} scan */
  #isBehindLiveScan(scan) {
    return historyOf(this.journal.inState('open'), nameOf(scan)).some((other) => {
      return other.number < scan.number && this.progressOf(other).isAsking;
    });
  }

  /** @param {Scan} scan */
  async #giveUpWaiting(scan) {
    const isOpen = scan.state === 'open' && this.journal.all.includes(scan);
    const ruling = isOpen && decide(this.knowledgeOf(nameOf(scan)), scan);
    this.progressOf(scan).isOverdue = true;
    if (ruling) {
      await this.#rule(scan, ruling);
    }
    changed();
  }

  /**
   * rule records a decision of the door or its staff. Only one that has an effect is uploaded.
   * @param {Scan} scan
   * @param {import('./scan.js').Ruling} ruling
   */
  async #rule(scan, ruling) {
    const progress = this.progressOf(scan);
    scan.ruling = ruling;
    scan.state = isEffect(ruling) ? 'due' : 'closed';
    if (progress.isAsking) {
      this.uploads.postpone(scan);
    }

    progress.isStoring = true;
    await this.#store(scan, showAfter);
    progress.isStoring = false;
    this.#announce(scan);
    this.uploads.resume();
  }

  /**
   * @param {Scan} scan
   * @param {number} patience
   */
  #store(scan, patience) {
    return Promise.race([this.journal.save(scan), pause(patience)]);
  }

  /** @param {Scan} scan has just got the server's result */
  #settled(scan) {
    const {kind, request, ruling, result} = scan;

    // The door has named a check-in that is outdated. It now knows the current one.
    if (kind === 'out' && !ruling && result?.outcome === 'other_check_in' && scan === this.newest) {
      this.check({code: request.code, ticket: request.ticket}, kind, [eventAsked(scan)]);
      return;
    }

    this.correct();
    this.#reportPassage(scan);

    // Staff can still stop a guest who has only just passed. Older conflicts appear under "Needs attention" alone.
    const isRecent = scan === this.newest || Date.now() < this.progressOf(scan).until;
    if (!ruling || (!isEffect(ruling) && isEffect(result)) || (scan.state === 'conflict' && isRecent)) {
      this.#announce(scan);
    }
    changed();
    this.#findRightEvent(scan);
  }

  /**
   * reportPassage tells the server when the guest of scan has passed, if the scan itself has failed to.
   * @param {Scan} scan
   */
  #reportPassage(scan) {
    const time = unrecordedPassage(this.journal.all, scan);

    // The page may have been opened before the raise, but only a cluster that takes passedAt overtakes a scan.
    if (time === undefined || !(this.takesPassedAt() || isOvertaken(scan))) {
      return;
    }

    const {code, ticket, checkedIn} = scan.request;
    const request = {code, ticket, checkedIn, passedAt: new Date(time).toISOString()};
    const ruling = {outcome: scan.kind === 'in' ? 'returned' : 'checkedOut'};
    const report = this.#create(scan.kind, [eventAsked(scan)], {}, scan.hash, ticketOf(scan));
    this.journal.save({...report, time, request, state: 'due', ruling, isCorrection: true});
  }

  /** @param {Scan} scan */
  #announce(scan) {
    const progress = this.progressOf(scan);
    progress.decidedAt = Date.now();
    progress.isLate = scan !== this.newest;
    changed();
  }

  /**
   * findRightEvent looks up the event that a rejection names. If that fails, only its ID is shown.
   * @param {Scan} scan
   */
  async #findRightEvent({result}) {
    if (result?.rightEvent) {
      const {eventType, eventID} = result.rightEvent;
      const page = await this.network.ask((api) => api.get('/v1/events', {eventType, eventID})).catch(asFailure);
      Object.assign(result.rightEvent, page instanceof Failure ? undefined : page.events[0]);
      changed();
    }
  }
}

/** newID doesn't use crypto.randomUUID, which a page on plain HTTP lacks. */
function newID() {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}
