// A door's requests, and whether it knows that it is offline.

import {Failure, asFailure} from '../common/failure.js';
import {deadline} from '../common/time.js';

/**
 * silentAfter is after how many milliseconds without any response the network counts as down. It is longer than the
 * round trip of a bad network.
 */
const silentAfter = 8000;

/** probeTimeout is in milliseconds. Somebody is waiting for the result. */
const probeTimeout = 3000;

export class Network {
  /** isServerFailing is true if the last response was an error of the cluster itself, such as a lost majority. */
  isServerFailing = false;
  /** @type {Set<{sent: number}>} */
  #underWay = new Set();
  #heardAt = 0;
  #hasFailed = false;

  /**
   * @param {import('../common/session.js').Session} session
   * @param {string} user whose scans the door records. Without a network, the session doesn't know its user
   * @param {import('./clock.js').DoorClock} clock
   * @param {AbortSignal} signal
   */
  constructor(session, user, clock, signal) {
    this.session = session;
    this.user = user;
    this.clock = clock;

    // navigator.onLine is only a hint: it is false on a laptop that runs the server itself.
    for (const type of ['offline', 'online']) {
      addEventListener(type, () => {
        this.#hasFailed = type === 'offline';
      }, {signal});
    }
  }

  /** canSend reports whether the server has confirmed that the session's credentials are those of the door's user. */
  get canSend() {
    return this.session.user === this.user && !this.session.api.ended.aborted;
  }

  /** isSignedOut reports whether the token has expired, was revoked, or was lost when the browser was closed. */
  get isSignedOut() {
    return this.session.api.ended.aborted || (this.session.identity.value !== undefined && !this.canSend);
  }

  /** isDown reports whether asking the server is known to be useless at the moment. */
  get isDown() {
    if (!this.canSend) {
      return this.isSignedOut || this.session.identity.failure !== undefined;
    }

    const now = performance.now();
    const isSilent = [...this.#underWay].some(({sent}) => now - Math.max(sent, this.#heardAt) > silentAfter);
    return this.#hasFailed || isSilent;
  }

  /** probe reports whether the cluster responds now. isDown is outdated while the door's view isn't shown. */
  async probe() {
    if (!this.canSend) {
      return false;
    }
    const response = await this.session.api.get('/v1/registry', {}, deadline(probeTimeout)).catch(asFailure);
    return !(response instanceof Failure);
  }

  /**
   * ask makes a request, and learns from it whether the server can be reached. It throws a Failure.
   * @param {(api: import('../common/api.js').Api) => Promise<any>} request
   * @param {AbortSignal} [cancelled] a request that this signal aborts says nothing about the network
   */
  async ask(request, cancelled = undefined) {
    const {api} = this.session;
    const attempt = {sent: performance.now()};
    this.#underWay.add(attempt);
    try {
      const response = await request(api);
      this.#hear(false);
      this.clock.compare(api.clock.now(), performance.now() - attempt.sent);
      return response;
    } catch (error) {
      if (error instanceof Failure && error.code !== '') {
        this.#hear(error.status >= 500);
      } else if (!cancelled?.aborted && this.#heardAt <= attempt.sent) { // else the network has worked since
        this.#hasFailed = true;
      }
      throw error;
    } finally {
      this.#underWay.delete(attempt);
    }
  }

  /** @param {boolean} isFailing */
  #hear(isFailing) {
    this.isServerFailing = isFailing;
    this.#heardAt = performance.now();
    this.#hasFailed = false;
  }
}
