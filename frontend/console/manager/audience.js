// Who gets an email about an event, for the previews of removing it, postponing it and writing to its guests.

import {Load} from '../common/load.js';
import {count} from '../common/words.js';

/**
 * @typedef {object} Reach It counts customers with tickets. For a removal, it also counts the waiting list.
 * @property {number} recipients
 * @property {number} unreachable
 * @property {string[]} [unreachableIDs] the first 1,000
 * @property {number} [waiting] guests without a ticket who wait or have an offer, and aren't in the other counts
 * @property {Reach} [waitlist] those guests, if the cluster can email them
 * @property {string} [state] of the cluster's mail
 * @property {boolean} [finished]
 */

/**
 * @typedef {object} MoveReach Who gets an email about a new time or venue.
 * @property {string} words empty if DEMS sends none
 * @property {boolean} hasWaitlist the words include the guests who wait or have an offer
 */

const finishedRemoval = 'This event has ended, so only guests who are moved to a future event will get an email.';

/**
 * isOn reports whether messages are queued in a state of the cluster's mail.
 * @param {string} [state]
 */
export function isOn(state) {
  return state === 'on' || state === 'paused';
}

/**
 * withWaitlist returns the reach of a message that also goes to the waiting list, if the cluster can send it there.
 * @param {Reach} reach
 * @returns {Reach}
 */
export function withWaitlist(reach) {
  const {recipients, unreachable, unreachableIDs = [], waitlist} = reach;
  return !waitlist ? reach : {
    ...reach,
    recipients: recipients + waitlist.recipients,
    unreachable: unreachable + waitlist.unreachable,
    unreachableIDs: [...unreachableIDs, ...waitlist.unreachableIDs ?? []],
    waiting: 0,
  };
}

/** @param {Reach} reach */
export function reachWords({recipients, unreachable, waiting, state}) {
  const delay = state === 'paused' ? ' once your administrator starts email again' : '';
  const others = unreachable > 0 ?
    `${count(unreachable, 'guest')} can’t be reached by email, so you need to tell them.` :
    `Every guest ${waiting ? 'with a ticket ' : ''}can be reached.`;
  return `${count(recipients, 'guest')} will get an email${delay}. ${others}`;
}

/**
 * waitingWords says that the waiting list can't get email. It is empty if it can, or if nobody waits.
 * @param {Reach} reach
 */
export function waitingWords({waiting, waitlist}) {
  return waiting && !waitlist ?
    `${count(waiting, 'guest')} on the waiting list won’t get an email, so you need to tell them.` : '';
}

export class Audience {
  /** @type {Load<true, Reach>} */
  reach = new Load(() => (this.panel.view.mayHaveMail && this.isNeeded()) || undefined, (_, signal) => {
    return this.panel.view.session.api.get(`${this.panel.path}/audience`, this.query, signal);
  });

  /**
   * @param {import('./eventpanel.js').EventPanel} panel
   * @param {() => boolean} isNeeded the cluster reads the whole guest list to answer
   * @param {Record<string, string>} [query]
   */
  constructor(panel, isNeeded, query = {}) {
    this.panel = panel;
    this.isNeeded = isNeeded;
    this.query = query;
  }

  /** @returns {string} who will get an email, or empty if DEMS sends none about this event */
  get words() {
    return this.reach.value?.finished ? '' : this.#wordsUnlessFinished;
  }

  /** @returns {string} words for a removal, which can move the guests of a finished event to a future one */
  get wordsForRemoval() {
    const {value} = this.reach;
    const isFinished = value ? value.finished : this.panel.view.session.hasEnded(this.panel.shown);
    return isFinished && this.panel.view.mayHaveMail ? finishedRemoval : this.words;
  }

  /**
   * reachOfMove is like words for a postponement, which can move a finished event into the future.
   * @param {import('../common/types.js').Captioned} moved the event with its new times
   * @returns {MoveReach}
   */
  reachOfMove(moved) {
    const words = this.panel.view.session.hasEnded(moved) ? '' : this.#wordsUnlessFinished;
    return {words, hasWaitlist: Boolean(words && this.reach.value?.waitlist)};
  }

  /** @returns {string} */
  get #wordsUnlessFinished() {
    const {value} = this.reach;
    if (!value) {
      return this.panel.view.mayHaveMail ? 'If email is on, guests with a working address will get a message.' : '';
    }
    return isOn(value.state) ? reachWords(withWaitlist(value)) : '';
  }
}
