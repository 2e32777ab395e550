// The requests of a door: scans and their undoing.

import {Action} from './action.js';
import {asFailure} from '../common/failure.js';
import {changed} from '../common/markup.js';
import {keyOf} from '../common/words.js';

/** remembered is how many answers are kept. A request whose outcome is open is kept in any case. */
const remembered = 20;

/** patience is short, because a guest is waiting. A scan must not take effect long after the guest has gone. */
const patience = {attempt: 5000, all: 15_000};

/** shownFor is for how many milliseconds an answer stays large. The next guest must not pass on it. */
const shownFor = 6000;

/** @typedef {import('../common/types.js').Captioned} Captioned */
/**
 * @typedef {{ticket: number, customerID?: string, category?: string, ticketType?: string, place?: string,
 *   checkedIn?: string, by?: string}} Ticket
 */
/** @typedef {{code?: string, ticket?: number, all?: boolean}} Proof One of the three; it is the body of a request. */
/** @typedef {{proof: Proof, isOut?: boolean, undo?: Ticket}} Subject */

/**
 * plainCode returns a code without the spaces, dashes and small letters with which people type it.
 * @param {string} text
 */
export function plainCode(text) {
  return text.replace(/[\s\p{Pd}]/gu, '').toUpperCase();
}

/**
 * Scan is a check-in, a check-out or the undoing of a check-in. It has an action of its own, so it keeps its key while
 * later scans are sent.
 */
export class Scan {
  /** isQueued is true from when it is asked for until its action rests. */
  isQueued = false;
  /** times is how often the code was scanned before its answer came. */
  times = 1;
  /** @type {Ticket | undefined} as far as the cluster has told */
  ticket = undefined;
  /** @type {Captioned | undefined} the event of a ticket that is not valid here */
  rightEvent = undefined;
  /** isReturn is true if the guest had stepped out. */
  isReturn = false;
  /** sent settles when the action rests. */
  sent = Promise.resolve();
  answeredAt = 0;
  /** #tried counts the events that the ticket is known not to be for. */
  #tried = 0;

  /**
   * @param {import('../common/api.js').Api} api
   * @param {number} number counts the scans of this page
   * @param {Captioned[]} events at which the ticket may be valid
   * @param {Subject} subject
   */
  constructor(api, number, events, {proof, isOut = false, undo}) {
    this.action = new Action(api);
    this.number = number;
    this.events = events;
    this.proof = proof;
    this.isOut = isOut;
    this.isUndo = undo !== undefined;
    this.ticket = undo;
  }

  /** event is the one that is asked, or that has answered. */
  get event() {
    return this.events[this.#tried];
  }

  /** isOpen reports whether the scan has no certain outcome yet. */
  get isOpen() {
    return this.isQueued || this.action.state === 'unknown';
  }

  /** refusal is the code with which the cluster has refused the scan, if it has. */
  get refusal() {
    return this.action.state === 'refused' ? this.action.failure?.code ?? '' : '';
  }

  /** @param {Proof} proof */
  isOf(proof) {
    return JSON.stringify(proof) === JSON.stringify(this.proof);
  }

  /** send asks each event in turn, because below level 4 a refusal does not say which event a ticket is for. */
  async send() {
    do {
      await this.action.send(this.#order());
    } while (this.action.state === 'idle'); // the refusal was passed over

    this.isQueued = false;
    this.answeredAt = Date.now();
    changed();
    this.#findRightEvent();
  }

  /** findRightEvent looks up the event that a refusal names. Its ID has to do if that fails. */
  async #findRightEvent() {
    const {eventType, eventID} = this.action.failure?.problem ?? {};
    if (this.refusal === 'wrong_event' && eventID) {
      const page = await this.action.api.get('/v1/events', {eventType, eventID}).catch(asFailure);
      this.rightEvent = page.events?.[0] ?? {eventType, eventID};
      changed();
    }
  }

  /** @returns {import('./action.js').Order} */
  #order() {
    const path = `/v1/events/${keyOf(this.event)}/${this.isOut ? 'check-outs' : 'check-ins'}`;
    const done = (/** @type {{ticket?: Ticket, again?: boolean}} */ {ticket, again = false}) => {
      this.isReturn = again;
      this.ticket = ticket;
      return {title: ''}; // answers.js has the words
    };

    if (this.isUndo) {
      return {what: 'Undoing a check-in', method: 'DELETE', path: `${path}/${this.ticket?.ticket}`, patience, done};
    }
    const refused = (/** @type {import('../common/failure.js').Failure} */ failure) => this.#goesOnAfter(failure);
    return {what: 'Checking a ticket', method: 'POST', path, body: this.proof, patience, done, refused};
  }

  /**
   * goesOnAfter takes a refusal, and reports whether another event is to be asked.
   * @param {import('../common/failure.js').Failure} failure
   */
  #goesOnAfter({code, problem}) {
    if (code === 'already_checked_in') {
      this.ticket = {ticket: problem.ticket, checkedIn: problem.checkedIn, by: problem.by};
    }

    const mayBeElsewhere = code === 'wrong_event' || code === 'event_not_found';
    if (!mayBeElsewhere || this.#tried === this.events.length - 1) {
      return false;
    }
    this.#tried++;
    return true;
  }
}

/** Scans sends each scan at once. Only those of the same ticket wait for each other. */
export class Scans {
  /** @type {Scan[]} the oldest first */
  all = [];
  /**
   * @type {Scan[]} the latest scan, and those that were under way with it. Their answers come too fast to be read one
   * after the other, so they are shown together.
   */
  round = [];
  #count = 0;

  /** @param {import('../common/api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * check takes a ticket. If it has no outcome yet, its scan goes on: under a new key, the guest's own
   * first scan would turn the guest away.
   * @param {Proof} proof
   * @param {boolean} isOut
   * @param {Captioned[]} events
   */
  check(proof, isOut, events) {
    const keys = events.map(keyOf);
    const last = this.all.filter((scan) => scan.isOf(proof) && keys.includes(keyOf(scan.event))).at(-1);
    const open = last?.isOpen && !last.isUndo && last.isOut === isOut && last;
    if (open) {
      open.times++;
      this.enqueue(open);
    } else {
      this.#add(events, {proof, isOut});
    }
  }

  /** @param {Scan} scan */
  undo(scan) {
    if (this.canUndo(scan)) {
      this.#add([scan.event], {proof: scan.proof, undo: scan.ticket});
    }
  }

  /**
   * canUndo reports whether a scan found its ticket checked in, and is the last word on that ticket. Undoing a return
   * would also undo the first check-in.
   * @param {Scan} scan
   */
  canUndo(scan) {
    const known = this.all.filter(({ticket, isUndo, action, refusal}) => {
      const hasFailed = isUndo && action.state === 'refused' && refusal !== 'not_checked_in';
      return ticket && ticket.ticket === scan.ticket?.ticket && !hasFailed;
    });
    return !scan.isUndo && !scan.isOut && !scan.isReturn && known.at(-1) === scan;
  }

  /**
   * enqueue has a scan sent. One whose outcome is unknown keeps its key.
   * @param {Scan} scan
   */
  enqueue(scan) {
    if (scan.isQueued) {
      return;
    }

    const isUnderWay = this.round.some(({isQueued}) => isQueued);
    this.round = [...(isUnderWay ? this.round.filter((other) => other !== scan) : []), scan];
    scan.isQueued = true;

    const earlier = this.all.filter((other) => other.isOf(scan.proof)).map(({sent}) => sent);
    scan.sent = Promise.all(earlier).then(() => scan.send());
  }

  /** retire moves the answers that have been shown long enough to the earlier ones. */
  retire() {
    const fresh = this.round.filter((scan) => scan.isOpen || Date.now() - scan.answeredAt <= shownFor);
    if (fresh.length < this.round.length) {
      this.round = fresh;
      changed();
    }
  }

  /** endRound moves the latest answers to the earlier ones, unless one is still to come. */
  endRound() {
    if (!this.round.some(({isQueued}) => isQueued)) {
      this.round = [];
    }
  }

  /**
   * @param {Captioned[]} events
   * @param {Subject} subject
   */
  #add(events, subject) {
    this.#count++;
    const scan = new Scan(this.api, this.#count, events, subject);
    this.enqueue(scan);

    const isKept = (/** @type {Scan} */ other) => other.number > this.#count - remembered || other.isOpen;
    this.all = [...this.all, scan].filter((other) => isKept(other) || this.round.includes(other));
  }
}
