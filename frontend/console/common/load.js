// The one way to load something.

import {asFailure} from './failure.js';
import {changed} from './markup.js';
import {paces, poll} from './polling.js';
import {either} from './time.js';

/**
 * Load is the newest answer to a question that may change, such as "the events of the chosen month".
 *
 *     state    value                    until
 *     loading  none                     an answer (loaded) or a failure (failed)
 *     loaded   the answer               a failure (failed) or another question (loading)
 *     failed   the last answer, if any  an answer (loaded) or another question (loading)
 *
 * There is no default value, and never the answer to another question. So what is not loaded cannot look empty.
 *
 * @template Q, T
 */
export class Load {
  /** @type {{value?: T, failure?: import('./failure.js').Failure}} */
  #result = {};
  /** @type {string | undefined} the question to which the result belongs, as JSON */
  #asked = undefined;
  #requests = new AbortController();
  #sent = 0;
  #answered = 0;
  #underWay = 0;

  /**
   * @param {() => Q | undefined} question returns none while there is nothing to load
   * @param {(question: Q, signal: AbortSignal, previous?: T) => Promise<T>} answer returns plain data
   */
  constructor(question, answer) {
    this.question = question;
    this.answer = answer;
  }

  get value() {
    return this.#isCurrent() ? this.#result.value : undefined;
  }

  get failure() {
    return this.#isCurrent() ? this.#result.failure : undefined;
  }

  /** @returns {'loading' | 'loaded' | 'failed'} */
  get state() {
    if (this.failure) {
      return 'failed';
    }
    return this.value === undefined ? 'loading' : 'loaded';
  }

  /**
   * watch polls, and loads at once when the question changes. When the signal aborts, it forgets the answer.
   * @param {import('./polling.js').Pace} pace
   * @param {AbortSignal} signal
   * @param {() => boolean} mayRest reports whether the last answer is good enough for now
   */
  watch(pace, signal, mayRest = () => false) {
    signal.addEventListener('abort', () => this.#forget());
    this.#poll(pace, signal, () => this.value !== undefined && mayRest());
  }

  /**
   * follow is like once, but also forgets the answer when signal aborts, as watch does.
   * @param {AbortSignal} signal
   */
  follow(signal) {
    signal.addEventListener('abort', () => this.#forget());
    this.once(signal);
  }

  /**
   * keep is like follow, but also retries after a refresh has failed.
   * @param {AbortSignal} signal
   */
  keep(signal) {
    this.watch(paces.retry, signal, () => !this.failure);
  }

  /**
   * once retries until it has an answer, and starts again whenever the question changes, until signal aborts. To update
   * an answer, call refresh.
   * @param {AbortSignal} signal
   */
  once(signal) {
    this.#poll(paces.retry, signal, () => this.value !== undefined || (this.#underWay > 0 && this.#isCurrent()));
  }

  /**
   * poll restarts the polling whenever the question changes. The first request for a new question is thus a poll too,
   * so the next one waits for it, and backs off if it was slow or rejected.
   * @param {import('./polling.js').Pace} pace
   * @param {AbortSignal} signal
   * @param {() => boolean} skips
   */
  #poll(pace, signal, skips) {
    let polls = new AbortController();
    const start = () => {
      polls.abort();
      polls = new AbortController();
      poll(pace, either(signal, polls.signal), async () => skips() ? undefined : this.refresh());
    };

    // A hidden page doesn't poll, but it still loads each answer once.
    addEventListener('draw', () => this.#isCurrent() || (document.hidden ? this.refresh() : start()), {signal});
    start();
  }

  /**
   * amend replaces a loaded answer. It drops the responses that are on their way, because they may be older.
   * @param {T} value
   */
  amend(value) {
    this.#sent++;
    this.#answered = this.#sent;
    this.#result = {...this.#result, value};
    changed();
  }

  /**
   * refresh loads now, and redraws the page if there is something new.
   * @returns {Promise<import('./failure.js').Failure | undefined>}
   */
  async refresh() {
    const question = this.question();
    if (!this.#isCurrent()) {
      this.#forget();
      this.#asked = JSON.stringify(question);
    }
    if (question === undefined) {
      return undefined;
    }

    this.#sent++;
    this.#underWay++;
    const number = this.#sent;
    const {signal} = this.#requests;
    const result = await this.answer(question, signal, this.value).then(
      (value) => ({value}),
      (error) => ({value: this.value, failure: asFailure(error)}));
    this.#underWay--;
    if (signal.aborted || number < this.#answered) {
      return undefined; // the question has changed, or a later request was faster
    }

    const isNew = JSON.stringify(result) !== JSON.stringify(this.#result);
    this.#answered = number;
    this.#result = result;
    if (isNew) {
      changed();
    }
    return this.failure;
  }

  #isCurrent() {
    return JSON.stringify(this.question()) === this.#asked;
  }

  #forget() {
    this.#requests.abort();
    this.#requests = new AbortController();
    this.#result = {};
  }
}

/** always is the question of a Load that has only one. */
export const always = () => true;
