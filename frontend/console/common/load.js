// The one way to load something.

import {asFailure} from './failure.js';
import {changed} from './markup.js';
import {repeat} from './time.js';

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
   * watch loads at an interval, and at once when the question changes. When the signal ends, it forgets the answer.
   * @param {number} interval milliseconds
   * @param {AbortSignal} signal
   */
  watch(interval, signal) {
    addEventListener('draw', () => this.#isCurrent() || this.refresh(), {signal});
    signal.addEventListener('abort', () => this.#forget());
    repeat(interval, signal, () => this.refresh());
  }

  /**
   * once loads something that does not change: it tries until it has the answer.
   * @param {AbortSignal} signal
   */
  once(signal) {
    addEventListener('draw', () => this.#isCurrent() || this.refresh(), {signal});
    repeat(1000, signal, () => this.state === 'loaded' || this.refresh());
  }

  /** refresh loads now, and has the page drawn if there is something new. */
  async refresh() {
    const question = this.question();
    if (!this.#isCurrent()) {
      this.#forget();
      this.#asked = JSON.stringify(question);
    }
    if (question === undefined) {
      return;
    }

    this.#sent++;
    const number = this.#sent;
    const {signal} = this.#requests;
    const result = await this.answer(question, signal, this.value).then(
      (value) => ({value}),
      (error) => ({value: this.value, failure: asFailure(error)}));
    if (signal.aborted || number < this.#answered) {
      return; // the question has changed, or a later request was faster
    }

    const isNew = JSON.stringify(result) !== JSON.stringify(this.#result);
    this.#answered = number;
    this.#result = result;
    if (isNew) {
      changed();
    }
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
