// The one way to send something that a person has asked for.

import {Failure, asFailure} from '../common/failure.js';
import {changed} from '../common/markup.js';
import {deadline, pause} from '../common/time.js';

const retryInterval = 1000;

/** slowestRetry is the interval in milliseconds up to which retries slow down while the server is overloaded. */
const slowestRetry = 8000;

/** retryTimeout is for how many milliseconds a request is repeated. Then the user decides whether to go on. */
const retryTimeout = 60_000;

/** @typedef {{title: string, text?: string}} Words */

/**
 * @typedef {object} Order
 * @property {string} what names it for people: "Booking Seminar, Toronto, Mon 10 May, morning"
 * @property {string} method
 * @property {string} path
 * @property {object} [body]
 * @property {Blob} [file] is sent in place of a body. The path must tell it from other files
 * @property {Record<string, string>} [headers] preconditions, to which check may add
 * @property {'backup'} [as]
 * @property {{attempt: number, all: number}} [patience] in milliseconds, for somebody who cannot wait as long as usual
 * @property {boolean} [once] the route ignores idempotency keys, so the request must not be repeated
 * @property {() => Promise<boolean>} [check] runs first, and reports whether the request is to be sent
 * @property {(answer: any) => Words | Promise<Words>} done brings the view up to date, and says what has happened
 * @property {(failure: Failure) => boolean | Promise<boolean>} [refused] reports whether the view shows the refusal
 */

/**
 * Action sends the orders of a view: one at a time, and each under one idempotency key.
 *
 *     state    means                          until
 *     idle     there is nothing to say        an order (sending)
 *     sending  no attempt has had an effect   an answer (done, refused), or a lost one (unknown)
 *     unknown  an attempt may have had one    the cluster says what became of the key (done, refused)
 *     done     it had its effect, once        an order (sending), or dismiss (idle)
 *     refused  it certainly had none          the same
 */
export class Action {
  /** @type {'idle' | 'sending' | 'unknown' | 'done' | 'refused'} */
  state = 'idle';
  /** busy is true while an order is in flight. */
  busy = false;
  /** @type {Order | undefined} */
  order = undefined;
  /** @type {Failure | undefined} of the last attempt */
  failure = undefined;
  /** @type {Words} what was done */
  result = {title: ''};
  #key = '';

  /** @param {import('../common/api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * send carries out an order, unless one is in flight. An order whose outcome is unknown keeps its key.
   * @param {Order} order
   */
  async send(order) {
    if (this.busy) {
      return;
    }

    const resumes = this.state === 'unknown' && !order.once && requestOf(order) === requestOf(this.order);
    if (!resumes) {
      this.#key = crypto.getRandomValues(new Uint32Array(4)).join('-');
      this.state = 'sending';
      this.failure = undefined;
    }
    this.order = order;
    this.busy = true;
    changed();

    try {
      const wanted = resumes || await this.#check(order);
      if (wanted) {
        await this.#deliver(order);
      }
    } finally {
      this.busy = false;
      changed();
    }
  }

  /** retry asks again for an unknown outcome. */
  async retry() {
    if (this.order && this.state === 'unknown') {
      await this.send(this.order);
    }
  }

  /** dismiss forgets the last order, unless it is in flight. */
  dismiss() {
    if (!this.busy) {
      this.state = 'idle';
    }
  }

  /** moveOn forgets the last order if its outcome is certain. */
  moveOn() {
    if (this.state !== 'unknown') {
      this.dismiss();
    }
  }

  /** @param {Order} order */
  async #check({check}) {
    const wanted = check ? await check().catch(asFailure) : true;
    if (wanted instanceof Failure) {
      this.failure = wanted;
      this.state = 'refused';
    } else if (!wanted) {
      this.state = 'idle';
    }
    return wanted === true;
  }

  /** @param {Order} order */
  async #deliver({method, path, body, file, headers: conditions, as, once, patience, done, refused}) {
    const headers = once ? conditions : {...conditions, 'Idempotency-Key': this.#key};
    const giveUpAt = Date.now() + (patience?.all ?? retryTimeout);

    for (let rejections = 0; !this.api.ended.aborted;) {
      const signal = patience && deadline(patience.attempt);
      const answer = await this.api.ask(method, path, {body, file, headers, as, signal}).catch(asFailure);
      if (!(answer instanceof Failure)) {
        // The action stays busy until the view shows its effect, so that nobody presses the same button again.
        this.result = await done(answer);
        this.state = 'done';
        return;
      }

      const isLast = once || !answer.isOutage || Date.now() >= giveUpAt;
      this.failure = answer;
      if (method !== 'GET' && this.#leavesDoubt(answer)) {
        this.state = 'unknown';
      } else if (isLast) {
        this.state = await refused?.(answer) ? 'idle' : 'refused';
      }
      if (isLast) {
        return;
      }

      changed();
      rejections = answer.status === 429 && !patience ? rejections + 1 : 0;
      await pause(retryPause(rejections));
    }
  }

  /**
   * leavesDoubt reports whether any attempt may have had an effect. An attempt that is turned away before the nodes
   * look up its key says nothing about the earlier ones.
   * @param {Failure} failure
   */
  #leavesDoubt(failure) {
    const turnedAway = failure.isOutage || failure.status === 401 || failure.status === 403;
    return !failure.changedNothing || (this.state === 'unknown' && turnedAway);
  }
}

/**
 * retryPause doubles with each rejection in a row, and is partly random. A crowd that retried every second would itself
 * keep the server overloaded.
 * @param {number} rejections
 */
function retryPause(rejections) {
  const longest = Math.min(retryInterval * 2 ** rejections, slowestRetry);
  return Math.max(longest * (1 - Math.random() / 2), retryInterval);
}

/** @param {Order | undefined} order */
function requestOf(order) {
  return JSON.stringify([order?.method, order?.path, order?.body, order?.headers]);
}
