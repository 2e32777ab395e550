// The one way to load something.

import {asFailure} from './failure.js';
import {changed} from './markup.js';
import {paces, poll} from './polling.js';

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
   * watch polls, and loads at once when the question changes. When the signal ends, it forgets the answer.
   * @param {import('./polling.js').Pace} pace
   * @param {AbortSignal} signal
   */
  watch(pace, signal) {
    addEventListener('draw', () => this.#isCurrent() || this.refresh(), {signal});
    signal.addEventListener('abort', () => this.#forget());
    poll(pace, signal, () => this.refresh());
  }

  /**
   * follow is watch for a load whose owner knows when to refresh it.
   * @param {AbortSignal} signal
   */
  follow(signal) {
    signal.addEventListener('abort', () => this.#forget());
    this.once(signal);
  }

  /**
   * once tries until it has an answer to the current question.
   * @param {AbortSignal} signal
   */
  once(signal) {
    addEventListener('draw', () => this.#isCurrent() || this.refresh(), {signal});
    const isSettled = () => this.value !== undefined || (this.#underWay > 0 && this.#isCurrent());
    poll(paces.retry, signal, async () => isSettled() ? undefined : this.refresh());
  }

  /**
   * refresh loads now, and has the page drawn if there is something new.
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
