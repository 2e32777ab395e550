// Sending scans to the server: single attempts, and the uploads of scans that are due.

import {Failure, asFailure} from '../common/failure.js';
import {randomName} from '../common/ids.js';
import {changed} from '../common/markup.js';
import {settle, uploadable} from './rules.js';
import {nextEvent, rejectionOf, requestOf, successOf} from './scan.js';

/** lanes is how many uploads run at once. Without HTTP/2 a browser has six connections, and live scans need some. */
const lanes = 3;

/** retryInterval is for how many milliseconds a scan rests after an attempt without a result. */
const retryInterval = 2000;

/** @typedef {import('./scan.js').Scan} Scan */

export class Uploads {
  /** @type {Failure | undefined} why the last upload has had no result */
  failure = undefined;
  #tab = randomName();
  /** @type {Set<Scan>} */
  #underWay = new Set();
  /** @type {WeakMap<Scan, number>} performance.now() at which a scan may be tried again */
  #retryAt = new WeakMap();
  #pausedUntil = 0;

  /**
   * @param {import('./journal.js').Journal} journal
   * @param {import('./network.js').Network} network
   * @param {(scan: Scan) => void} settled is called when a scan has its result
   */
  constructor(journal, network, settled) {
    this.journal = journal;
    this.network = network;
    this.settled = settled;
  }

  /**
   * attempt sends scan once to each event that may have its ticket. It returns a Failure if that brings no result.
   * Attempts may overlap, because they have the same idempotency keys.
   * @param {Scan} scan
   * @param {boolean} isRetry an earlier attempt may have had an effect
   * @returns {Promise<Failure | undefined>}
   */
  async attempt(scan, isRetry) {
    const {journal, network} = this;
    for (let index = 0; ;) {
      const {method, path, options} = requestOf(scan, index);
      const response = await network.ask((api) => api.ask(method, path, options)).catch(asFailure);
      const hasFailed = response instanceof Failure;
      if (scan.result || !journal.all.includes(scan)) {
        return undefined; // another attempt was faster, or staff have discarded the scan
      }
      if (hasFailed && !isRejection(response)) {
        return response;
      }

      const next = hasFailed ? nextEvent(scan, index, response) : -1;
      if (next < 0) {
        this.#settle(scan, index, response, isRetry);
        return undefined;
      }
      if (scan.state === 'closed') {
        return undefined; // the guest has been turned away, so no other event may check the ticket in
      }
      index = next;
    }
  }

  /**
   * @param {Scan} scan
   * @param {number} index of the event that has responded
   * @param {Failure | object} response
   * @param {boolean} isRetry
   */
  #settle(scan, index, response, isRetry) {
    const now = this.network.clock.now();
    scan.asked = index;
    const result = response instanceof Failure ?
      rejectionOf(scan, response, now, isRetry) :
      successOf(scan, response, now);

    this.journal.save(...settle(this.journal.all, scan, result));
    this.settled(scan);
    this.resume();
  }

  /** resume starts as many uploads as may run now, unless another tab is uploading. */
  async resume() {
    const {journal, network} = this;
    const hasWork = network.canSend && journal.inState('due').length > 0;
    if (!hasWork || !await journal.store.lease(`uploads ${journal.user}`, this.#tab)) {
      return;
    }

    const now = performance.now();
    const free = now < this.#pausedUntil ? 0 : (network.isDown ? 1 : lanes) - this.#underWay.size;
    const ready = uploadable(journal.all).filter((scan) => {
      return !this.#underWay.has(scan) && now >= (this.#retryAt.get(scan) ?? 0);
    });
    ready.slice(0, Math.max(free, 0)).forEach((scan) => this.#upload(scan));
  }

  /**
   * postpone keeps scan from being uploaded while the attempt for which its guest waited may still respond.
   * @param {Scan} scan
   */
  postpone(scan) {
    this.#retryAt.set(scan, performance.now() + retryInterval);
  }

  /** @param {Scan} scan */
  async #upload(scan) {
    this.#underWay.add(scan);
    this.failure = await this.attempt(scan, true);
    this.#underWay.delete(scan);

    // Only this scan rests, so that one that always fails holds up no other ticket.
    if (this.failure) {
      this.postpone(scan);
      this.#pausedUntil = performance.now() + this.failure.retryAfter;
    }
    changed();
  }
}

/**
 * isRejection reports whether a failure is the server's result. A proxy's error or an expired token is not.
 * @param {Failure} failure
 */
function isRejection({code, status, isOutage}) {
  return code !== '' && !isOutage && status !== 401;
}
