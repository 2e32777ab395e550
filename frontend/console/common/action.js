// The one way to send something that a person has asked for, and to find out what became of it.

import {Failure, asFailure} from './failure.js';
import {Journal} from './journal.js';
import {t} from './language.js';
import {changed} from './markup.js';
import {withStop} from './parts.js';
import {requestedPause} from './polling.js';
import {pause} from './time.js';

const retryInterval = 1000;

/** slowestRetry is the interval in milliseconds up to which retries slow down. */
const slowestRetry = 8000;

/** quickRetries is how often a visitor's request is retried before it slows down. An election is over by then. */
const quickRetries = 5;

/** outageTimeout is for how many milliseconds a request is retried while the server turns it away. */
const outageTimeout = 60_000;

/** doubtTimeout is for how many milliseconds a request is retried once its outcome is unknown. */
const doubtTimeout = 600_000;

/** crowdTimeout replaces outageTimeout for a visitor whom the server turns away. A rush can last for minutes. */
const crowdTimeout = doubtTimeout;

/** @typedef {{title: string, text?: string}} Words */

/**
 * @typedef {object} Request The part of an Order that survives a reload. An Order is any job for an Action, and need
 *   not be an order of seats.
 * @property {string} what names it for people: "Booking Seminar, Toronto, Mon 10 May, morning"
 * @property {string} method
 * @property {string} path
 * @property {object} [body]
 * @property {boolean} [personal] the body may have a name or an address, so it is not stored, and is lost in a reload
 * @property {Blob} [file] is sent in place of a body. It is lost in a reload
 * @property {Record<string, string>} [headers] preconditions, to which check may add
 * @property {import('./api.js').Download} [as]
 * @property {boolean} [once] the route ignores idempotency keys, so the request must not be retried
 * @property {boolean} [creates] the path is that of an order with a fresh ID, which only this request can create
 * @property {any} [memo] plain data from which a view can show the outcome after a reload
 */

/**
 * @typedef {object} Steps
 * @property {() => Promise<boolean>} [check] runs first, and reports whether the request is to be sent. For a
 *   visitor, it runs again after an outage
 * @property {(answer: any) => Words | Promise<Words>} done brings the view up to date, and says what has happened
 * @property {(failure: Failure) => boolean | Promise<boolean>} [refused] reports whether the view shows the rejection
 */

/** @typedef {Request & Steps} Order */

/**
 * Action sends the orders of some forms, one at a time. Forms that can repeat each other's requests share an Action.
 *
 *     state        means                         until
 *     idle         there is nothing to say       an order (sending), or a request from before a reload (unknown)
 *     sending      no response has been lost     a result (done, refused), a loss (unknown), or no retry (unconfirmed)
 *     unknown      an attempt may have had one   a retry gets the result (done, refused), or retries end (unconfirmed)
 *     unconfirmed  nothing more is sent          the order that it creates is found (done), or unblock (idle)
 *     done         it had its effect, once       an order (sending), or dismiss (idle)
 *     refused      it certainly had none         the same
 *
 * In the states sending, unknown and unconfirmed, it accepts no other order. A request is in the journal from before
 * its first attempt, and every retry sends that same request with the same idempotency key. So no edit or click can
 * turn a retry into a second request.
 *
 * If a connection breaks, browsers and proxies resend the request without telling the page. So even if the page has
 * only ever seen it turned away, a first copy may have had its effect. An outage therefore never ends as refused.
 */
export class Action {
  /** @type {'idle' | 'sending' | 'unknown' | 'unconfirmed' | 'done' | 'refused'} */
  state = 'idle';
  /** @type {Order | undefined} */
  order = undefined;
  /** @type {Failure | undefined} of the last attempt */
  failure = undefined;
  /** @type {Words} what was done */
  result = {title: ''};
  /** isLate says that the user may have looked away before the outcome came. It then stays until it is dismissed. */
  isLate = false;
  /** isMissing says that the order which an unconfirmed request creates did not exist at the last read. */
  isMissing = false;
  /** @type {{memo?: any, answer?: any} | undefined} of a request from before a reload, until a view has shown it */
  recovered = undefined;
  /** @type {(memo: any) => Promise<unknown>} brings a view up to date after a reload, or when retries have ended */
  catchUp = async () => undefined;
  #key = '';
  /** askedAt is Date.now() when the user asked for the order. Its check and its delivery share one timeout. */
  #askedAt = 0;
  /** since is Date.now() at the first attempt that may have had an effect. */
  #since = 0;
  /** hasMetCrowd stays true for the whole order, because a full server can also fail in other ways in between. */
  #hasMetCrowd = false;
  #journal;
  #session;

  /**
   * @param {import('./session.js').Session} session
   * @param {string} name distinguishes it from the session's other Actions, also after a reload
   */
  constructor(session, name) {
    this.api = session.api;
    this.#session = session;
    this.#journal = new Journal(session, name);

    // The user is known only after some draws. A page that the browser has kept may also have missed a request.
    const signal = this.api.ended;
    addEventListener('draw', () => this.#resume(), {signal});
    addEventListener('pageshow', () => this.#resume(), {signal});
    signal.addEventListener('abort', () => this.dismiss());
  }

  /** @returns {boolean} whether the user is a member of the public, to whom the API's own texts mean little */
  get isForPublic() {
    return this.#session.hidesIDs;
  }

  /** @returns {boolean} whether the forms are blocked */
  get busy() {
    return this.state === 'sending' || this.isInDoubt;
  }

  /** @returns {boolean} whether the last request may or may not have had its effect */
  get isInDoubt() {
    return this.state === 'unknown' || this.state === 'unconfirmed';
  }

  /**
   * send carries out an order, unless the forms are blocked.
   * @param {Order} order
   */
  async send(order) {
    if (this.busy) {
      return;
    }

    this.dismiss();
    this.failure = undefined;
    this.#askedAt = Date.now();
    this.#hasMetCrowd = false;
    this.#begin(order, crypto.getRandomValues(new Uint32Array(4)).join('-'), 'sending');
    const wanted = order.check ? await this.#check(order, order.check) : true;
    if (wanted === true && !this.api.ended.aborted) {
      await this.#deliver(order);
    } else {
      this.failure = wanted instanceof Failure ? wanted : undefined;
      this.#end(this.failure ? 'refused' : 'idle');
    }
  }

  /**
   * check keeps trying for a visitor, because a full server turns reads away before it turns orders away.
   * @param {Order} order
   * @param {() => Promise<boolean>} check
   */
  async #check(order, check) {
    for (let failures = 1; ; failures++) {
      const wanted = await check().catch(asFailure);
      if (!(wanted instanceof Failure) || !wanted.isOutage || this.#session.isStaff) {
        this.failure = undefined;
        return wanted;
      }
      this.#noteFailure(wanted);
      await this.#pauseAfter(failures);
      if (!this.#mayRetry(order)) {
        return wanted;
      }
    }
  }

  /** @param {Failure} failure */
  #noteFailure(failure) {
    const isServerFull = failure.status === 0 || (failure.isBusy && failure.retryAfter > 0);
    this.#hasMetCrowd ||= isServerFull && !this.#session.isStaff;
    this.failure = failure;
  }

  /**
   * pauseAfter shows the last failure, and waits until the next attempt is due.
   * @param {number} failures in a row
   */
  #pauseAfter(failures) {
    let doublings = 0;
    if (ageOf(this.#askedAt) >= outageTimeout) {
      doublings = Infinity;
    } else if (this.failure?.status === 429) {
      doublings = failures;
    } else if (!this.#session.isStaff) {
      doublings = Math.max(failures - quickRetries, 0);
    }
    changed();
    return pause(Math.max(retryPause(doublings), requestedPause(this.failure)));
  }

  /** dismiss forgets an outcome that is certain. */
  dismiss() {
    if (this.state === 'done' || this.state === 'refused') {
      this.#forget();
    }
  }

  /** moveOn forgets an outcome that the user has certainly seen. */
  moveOn() {
    if (!this.isLate) {
      this.dismiss();
    }
  }

  /** unblock forgets an unconfirmed request. Only the user may decide that. */
  unblock() {
    if (this.state === 'unconfirmed') {
      this.#forget();
    }
  }

  #forget() {
    this.state = 'idle';
    this.recovered = undefined;
    this.#journal.clear(this.#key);
  }

  /**
   * @param {Order} order
   * @param {string} key
   * @param {Action['state']} state
   */
  #begin(order, key, state) {
    this.order = order;
    this.#key = key;
    this.state = state;
    this.isLate = state !== 'sending';
    this.isMissing = false;
    changed();
  }

  /** @param {'idle' | 'done' | 'refused'} state */
  #end(state) {
    this.state = state;
    if (this.api.ended.aborted && this.isLate) {
      return; // nobody sees this outcome, so the user's next session has to ask for it again
    }

    if (this.isLate && state !== 'idle' && this.order) {
      const {message = '', status = 0, code = ''} = this.failure ?? {};
      const outcome = state === 'done' ? {result: this.result} : {failure: {message, status, code}};
      this.#journal.write({key: this.#key, since: this.#since, request: this.order, ...outcome});
    } else {
      this.#journal.clear(this.#key);
    }
    changed();
  }

  /** resume takes over the request that an earlier page or session of the same user has left in the journal. */
  #resume() {
    const entry = this.busy ? undefined : this.#journal.read();
    if (!entry || entry.key === this.#key) {
      return;
    }

    const {key, since, request, result, failure} = entry;
    const {what, memo} = request;
    /** @type {Order} */
    const order = {
      ...request,
      done: async (answer) => {
        this.recovered = {memo, answer};
        await this.catchUp(memo);
        return {title: t('outcome.done'), text: withStop(what)};
      },
      refused: () => this.catchUp(memo).then(() => false),
    };

    this.#askedAt = since;
    this.#since = since;
    this.result = result ?? this.result;
    this.failure = failure && new Failure(failure.message, failure.status, failure.code);
    if (result || failure) {
      this.#begin(order, key, result ? 'done' : 'refused');
    } else {
      this.recovered = {memo};
      this.#begin(order, key, 'unknown');
      this.#retry(order);
    }
  }

  /** @param {Order} order */
  async #deliver(order) {
    this.#since = Date.now();
    if (order.method !== 'GET') {
      this.#journal.write({key: this.#key, since: this.#since, request: order});
    }

    // A response can arrive while the browser is loading the next page, which then has to show it.
    const noteLeaving = () => {
      this.isLate = true;
    };
    addEventListener('beforeunload', noteLeaving);
    const isOver = await this.#attempt(order);
    removeEventListener('beforeunload', noteLeaving);

    if (!isOver) {
      await this.#retry(order);
    }
  }

  /** @param {Order} order */
  async #retry(order) {
    for (let failures = 1; this.#mayRetry(order); failures++) {
      if (this.failure) {
        await this.#pauseAfter(failures);
      }

      // A phone may have slept through the pause, for longer than the cluster keeps the idempotency key.
      if (!this.#mayRetry(order)) {
        break;
      }
      if (this.state === 'sending') { // no response has been lost, so doubtTimeout counts from this attempt at most
        this.#since = Date.now();
        this.#journal.setSince(this.#key, this.#since);
      }
      if (await this.#attempt(order)) {
        return;
      }
    }

    if (order.method === 'GET') {
      await this.#refuse(order, /** @type {Failure} */ (this.failure));
    } else if (!this.api.ended.aborted) {
      await this.#giveUp(order);
    }
  }

  /** @param {Order} order */
  #mayRetry({once}) {
    const isTooLarge = this.failure?.status === 413; // a proxy would reject every retry for its size, too
    const patience = this.#hasMetCrowd ? crowdTimeout : outageTimeout;
    const hasTime = this.state === 'unknown' ? ageOf(this.#since) < doubtTimeout : ageOf(this.#askedAt) < patience;
    return !once && !isTooLarge && !this.api.ended.aborted && hasTime;
  }

  /**
   * attempt sends the request, and reports whether its outcome is now certain.
   * @param {Order} order
   */
  async #attempt(order) {
    const {method, path, body, file, as, once} = order;
    const headers = once ? order.headers : {...order.headers, 'Idempotency-Key': this.#key};
    const answer = await this.api.ask(method, path, {body, file, headers, as}).catch(asFailure);
    if (!(answer instanceof Failure)) {
      await this.#succeed(order, answer);
      return true;
    }

    const isRetry = this.state === 'unknown' || this.failure !== undefined;
    this.#noteFailure(answer);
    if (method !== 'GET' && this.#leavesDoubt(answer, isRetry)) {
      this.state = 'unknown';
      this.isLate = true;
      return false;
    }
    if (answer.isOutage) {
      return false;
    }
    await this.#refuse(order, answer);
    return true;
  }

  /**
   * leavesDoubt reports whether failure makes the outcome unknown. An attempt that is turned away before the nodes
   * look up its key says nothing about the earlier ones. Only responses from the nodes have a sequence.
   * @param {Failure} failure
   * @param {boolean} isRetry
   */
  #leavesDoubt({changedNothing, code, status, problem}, isRetry) {
    const lacksAccess = status === 401 || (status === 403 && !problem.sequence);
    const hidesLostResponse = code === 'account_limit' && this.state === 'unknown';
    return !changedNothing || (isRetry && lacksAccess) || hidesLostResponse;
  }

  /**
   * succeed keeps the forms blocked until the view shows the effect, so that nobody presses the same button again.
   * @param {Order} order
   * @param {any} answer
   */
  async #succeed({done}, answer) {
    try {
      this.result = await done(answer);
    } finally {
      this.isLate ||= this.api.ended.aborted;
      this.#end('done');
    }
  }

  /**
   * @param {Order} order
   * @param {Failure} failure
   */
  async #refuse({refused, file}, failure) {
    // A view shows a rejection as part of its form. By the time of a late one, the form may be about something else.
    // A file is the exception: an earlier attempt may have imported part of it, which only its view can explain.
    const isShown = await refused?.(failure) && (!this.isLate || file !== undefined);
    this.#end(isShown ? 'idle' : 'refused');
  }

  /**
   * giveUp stops sending. Reads can still prove that a request which creates an order has succeeded. They can't prove
   * the opposite, because the request may still be on its way, or the order may have been cancelled since.
   * @param {Order} order
   */
  async #giveUp(order) {
    const isOpen = () => this.order === order && this.state === 'unconfirmed' && !this.api.ended.aborted;
    this.state = 'unconfirmed';
    this.isLate = true;
    changed();
    await this.catchUp(order.memo);

    while (order.creates && isOpen()) {
      const answer = await this.api.get(order.path).catch(asFailure);
      if (!isOpen()) {
        return;
      }
      if (!(answer instanceof Failure)) {
        this.state = 'unknown'; // the user can't unblock the forms while the view catches up
        await this.#succeed(order, answer);
        return;
      }

      this.isMissing = answer.code === 'order_not_found';
      changed();
      await pause(retryPause(Infinity));
    }
  }
}

/**
 * ageOf also grows if the device's clock is set back, because the true age is then unknown.
 * @param {number} moment from Date.now()
 */
function ageOf(moment) {
  return Math.abs(Date.now() - moment);
}

/**
 * retryPause grows, and is partly random. A crowd that retried every second would itself keep the server overloaded.
 * @param {number} doublings
 */
function retryPause(doublings) {
  const longest = Math.min(retryInterval * 2 ** doublings, slowestRetry);
  return Math.max(longest * (1 - Math.random() / 2), retryInterval);
}
