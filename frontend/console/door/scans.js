// The requests of a door: scans and their undoing, in the order in which they were asked for.

import {Action} from '../common/action.js';
import {changed} from '../common/markup.js';
import {keyOf} from '../common/words.js';

/** remembered is how many answers are kept. A request whose outcome is open is kept in any case. */
const remembered = 20;

/** @typedef {import('../common/types.js').Captioned} Captioned */
/** @typedef {{ticket: number, customerID?: string, category?: string, checkedIn?: string, by?: string}} Ticket */

/**
 * plainCode returns a code without the spaces, dashes and small letters with which people type it.
 * @param {string} text
 */
export function plainCode(text) {
  return text.replace(/[\s\p{Pd}]/gu, '').toUpperCase();
}

/**
 * Scan is the check-in of one code, or the undoing of one. It has an action of its own, so it keeps its key while
 * later scans are sent.
 */
export class Scan {
  /** isQueued is true from when it is asked for until its action rests. */
  isQueued = false;
  /** times is how often the code was scanned before its answer came. */
  times = 1;
  /** @type {Ticket | undefined} as far as the cluster has told */
  ticket = undefined;
  /** #tried counts the events that the ticket is known not to be for. */
  #tried = 0;

  /**
   * @param {import('../common/api.js').Api} api
   * @param {number} number counts the scans of this page
   * @param {Captioned[]} events at which the ticket may be valid
   * @param {{code?: string, undo?: Ticket}} subject one of the two
   */
  constructor(api, number, events, {code = '', undo}) {
    this.action = new Action(api);
    this.number = number;
    this.events = events;
    this.code = code;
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

  /** send asks each event in turn, because a refusal does not say which event a ticket is for. */
  async send() {
    do {
      await this.action.send(this.#order());
    } while (this.action.state === 'idle'); // the refusal was passed over

    this.isQueued = false;
    changed();
  }

  /** @returns {import('../common/action.js').Order} */
  #order() {
    const path = `/v1/events/${keyOf(this.event)}/check-ins`;
    const done = (/** @type {{ticket: Ticket}} */ {ticket}) => {
      this.ticket = ticket;
      return {title: ''}; // answers.js has the words
    };

    if (this.isUndo) {
      return {what: 'Undoing a check-in', method: 'DELETE', path: `${path}/${this.ticket?.ticket}`, done};
    }
    const refused = (/** @type {import('../common/failure.js').Failure} */ failure) => this.#goesOnAfter(failure);
    return {what: 'Checking a ticket in', method: 'POST', path, body: {code: this.code}, done, refused};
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

/** Scans sends one scan at a time. The others wait their turn. */
export class Scans {
  /** @type {Scan[]} the oldest first */
  all = [];
  /**
   * @type {Scan[]} the latest scan, and those that were under way with it. Their answers come too fast to be read one
   * after the other, so they are shown together.
   */
  round = [];
  #count = 0;
  #last = Promise.resolve();

  /** @param {import('../common/api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * checkIn takes a scanned text. If that code has no outcome yet, its scan goes on: under a new key, the guest's own
   * first scan would turn the guest away.
   * @param {string} text
   * @param {Captioned[]} events
   */
  checkIn(text, events) {
    const code = plainCode(text);
    if (code === '') {
      return;
    }

    const keys = events.map(keyOf);
    const open = this.all.find((scan) => scan.isOpen && scan.code === code && keys.includes(keyOf(scan.event)));
    if (open) {
      open.times++;
      this.enqueue(open);
    } else {
      this.#add(events, {code});
    }
  }

  /** @param {Scan} scan */
  undo(scan) {
    if (this.canUndo(scan)) {
      this.#add([scan.event], {undo: scan.ticket});
    }
  }

  /**
   * canUndo reports whether a scan found its ticket checked in, and is the last word on that ticket.
   * @param {Scan} scan
   */
  canUndo(scan) {
    const known = this.all.filter(({ticket, isUndo, action, refusal}) => {
      const hasFailed = isUndo && action.state === 'refused' && refusal !== 'not_checked_in';
      return ticket && ticket.ticket === scan.ticket?.ticket && !hasFailed;
    });
    return !scan.isUndo && known.at(-1) === scan;
  }

  /**
   * enqueue has a scan sent after those that are waiting. One whose outcome is unknown keeps its key.
   * @param {Scan} scan
   */
  enqueue(scan) {
    if (scan.isQueued) {
      return;
    }

    const isUnderWay = this.round.some(({isQueued}) => isQueued);
    this.round = [...(isUnderWay ? this.round.filter((other) => other !== scan) : []), scan];
    scan.isQueued = true;
    this.#last = this.#last.then(() => scan.send());
  }

  /** endRound moves the latest answers to the earlier ones, unless one is still to come. */
  endRound() {
    if (!this.round.some(({isQueued}) => isQueued)) {
      this.round = [];
    }
  }

  /**
   * @param {Captioned[]} events
   * @param {{code?: string, undo?: Ticket}} subject
   */
  #add(events, subject) {
    this.#count++;
    const scan = new Scan(this.api, this.#count, events, subject);
    this.enqueue(scan);

    const isKept = (/** @type {Scan} */ other) => other.number > this.#count - remembered || other.isOpen;
    this.all = [...this.all, scan].filter((other) => isKept(other) || this.round.includes(other));
  }
}
