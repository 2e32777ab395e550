// Keeping the door list of each event up to date, in memory and on the device.

import {Failure, asFailure} from '../common/failure.js';
import {randomName} from '../common/ids.js';
import {changed} from '../common/markup.js';
import {either} from '../common/time.js';
import {TicketList} from './list.js';

/** stalledAfter is for how many milliseconds a download may receive nothing. A large one may take longer in all. */
const stalledAfter = 10_000;

/** restAfterProblem is how many milliseconds the door waits before it requests a rejected or damaged list again. */
const restAfterProblem = 15_000;

/** mostChanges is how many changed tickets a Head holds before the whole list is stored again. */
const mostChanges = 1000;

/** freshFor is for how many milliseconds a list that another tab has stored is left in place. */
const freshFor = 8000;

/** @type {Record<string, Problem>} by error code, the reasons for which the device must not keep a list */
const refusals = {
  offline_doors_disabled: 'disabled',
  door_list_too_large: 'tooLarge',
  event_not_found: 'removed',
};

/** @typedef {'disabled' | 'tooLarge' | 'removed' | 'forbidden' | 'damaged'} Problem */

/**
 * A list is stored in two parts, so that an update of a few tickets doesn't write all of them. The base has all
 * tickets, as JSON. The head has what has changed since.
 *
 * @typedef {object} Head
 * @property {string} key
 * @property {string} user
 * @property {number} overAt when the list is to be deleted
 * @property {string} base identifies the base that it belongs to
 * @property {number} askedAt when the last update was requested, in milliseconds by the server's clock
 * @property {import('./list.js').Update} update
 */

/** KeptList is the list of one event. */
export class KeptList {
  /** @type {TicketList | undefined} */
  list = undefined;
  /** @type {Problem | undefined} why there is no list, or no newer one */
  problem = undefined;
  /** hasFailed is true if the last update has failed. */
  hasFailed = false;
  /** isUnread is true if the last attempt to load the stored list has failed. */
  isUnread = false;
  /** canStore is false if the last write has failed. */
  canStore = true;
  /** isOnDevice is true if a reload would find the list, although perhaps an older one. */
  isOnDevice = false;
  /** overAt is when the event is over, in milliseconds by the server's clock. */
  overAt = Infinity;
  /** #base is empty if the base has to be stored again. */
  #base = '';
  /** @type {Set<number>} the tickets that differ from the base */
  #changes = new Set();
  #restUntil = 0;

  /**
   * @param {import('./store.js').Store} store
   * @param {import('./network.js').Network} network
   * @param {string} event its key
   */
  constructor(store, network, event) {
    this.store = store;
    this.network = network;
    this.event = event;
    this.key = `${network.user} ${event}`;
    this.loaded = this.load();
  }

  /** load takes the stored list if it is newer than the one in memory, as it is after another tab has been in use. */
  async load() {
    this.isUnread = false;
    /** @type {Head | undefined | null} */
    const head = await this.store.read('heads', this.key);
    const isNewer = () => head && !(head.askedAt <= (this.list?.askedAt ?? 0));
    const base = isNewer() && await this.store.read('bases', this.key);
    this.isUnread = head === null || base === null;
    if (!head || this.isUnread || !isNewer()) {
      return;
    }

    const list = restore(base, head);
    if (list) {
      this.list = list;
      this.isOnDevice = true;
      this.network.clock.notBefore(list.time);
      this.#base = head.base;
      this.#changes = new Set(numbersIn(head.update));
    } else if (!this.list) {
      this.problem = 'damaged';
    }
    changed();
  }

  /**
   * update fetches what has changed.
   * @param {AbortSignal} signal
   * @returns {Promise<Failure | undefined>}
   */
  async update(signal) {
    await this.loaded;
    if (performance.now() < this.#restUntil) {
      return undefined;
    }

    // The checksum of an update doesn't match if the cluster has been restored, for example. The old list then stays
    // until a complete one has arrived.
    const {list} = this;
    let outcome = await this.#fetch(list, signal).catch(asFailure);
    if (outcome === false && list) {
      outcome = await this.#fetch(undefined, signal).catch(asFailure);
    }
    if (signal.aborted) {
      return undefined;
    }

    this.hasFailed = outcome !== true;
    if (outcome instanceof Failure) {
      await this.#refuse(outcome.status === 403 && outcome.code !== '' ? 'forbidden' : refusals[outcome.code]);
      return outcome;
    }
    this.problem = outcome ? undefined : 'damaged';
    this.#restUntil = outcome ? 0 : performance.now() + restAfterProblem;
    await (outcome && this.#save());
    return undefined;
  }

  /**
   * refuse records problem, deletes the list and delays the next request.
   * @param {Problem | undefined} problem undefined for an outage, during which the list is kept for offline scanning
   */
  async #refuse(problem) {
    if (problem) {
      this.problem = problem;
      this.#restUntil = performance.now() + restAfterProblem;
      await this.drop();
    }
  }

  /** drop deletes the list from memory and from the device. */
  drop() {
    this.list = undefined;
    this.isOnDevice = false;
    return this.store.write(deletionOf(this.key));
  }

  /**
   * fetch reports whether the response has led to a list with the right checksum. It throws a Failure.
   * @param {TicketList | undefined} known
   * @param {AbortSignal} signal
   */
  async #fetch(known, signal) {
    const path = `/v1/events/${this.event}/door-list${known ? `?since=${known.version}` : ''}`;
    const {update, sent, roundTrip} = await download(this.network, path, signal);
    const serverTime = Date.parse(update?.time);
    if (Number.isNaN(serverTime)) {
      return false;
    }

    const {clock} = this.network;
    clock.learn(serverTime + performance.now() - sent - roundTrip, roundTrip);
    const list = update.complete || !known ? new TicketList() : known;
    if (!succeeds(() => list.apply(update, clock.now() - (performance.now() - sent)))) {
      return false;
    }

    if (list === this.list) {
      numbersIn(update).forEach((number) => this.#changes.add(number));
    } else {
      this.#base = '';
    }
    this.list = list;
    return true;
  }

  async #save() {
    /** @type {Head | undefined | null} */
    const stored = await this.store.read('heads', this.key);
    const {list, key, overAt} = this;
    const hasOwnBase = this.#base !== '' && stored?.base === this.#base;

    // Two tabs that are both visible would otherwise replace each other's base at every update.
    const isStoredFresh = stored && list && Math.abs(list.askedAt - stored.askedAt) < freshFor;
    if (!list || (this.#base !== '' && !hasOwnBase && isStoredFresh)) {
      return;
    }

    /** @type {Parameters<import('./store.js').Store['write']>[0]} */
    const changes = [];
    if (!hasOwnBase || this.#changes.size > mostChanges) {
      this.#base = randomName();
      this.#changes.clear();
      changes.push(['bases', key, JSON.stringify([...list.byNumber.values()])]);
    }

    /** @type {Head} */
    const head = {
      key, user: this.network.user, overAt, base: this.#base, askedAt: list.askedAt,
      update: list.updateFor([...this.#changes]),
    };
    this.canStore = await this.store.write([...changes, ['heads', key, head]]);
    this.isOnDevice ||= this.canStore;
    if (!this.canStore) {
      this.#base = '';
    }
  }
}

/**
 * deletionOf returns the changes that delete a stored list.
 * @param {string} key
 * @returns {Parameters<import('./store.js').Store['write']>[0]}
 */
export function deletionOf(key) {
  return [['heads', key, undefined], ['bases', key, undefined]];
}

/** @param {import('./list.js').Update} update */
function numbersIn({tickets, removed}) {
  return [...tickets?.map(({ticket}) => ticket) ?? [], ...removed ?? []];
}

/**
 * restore returns a stored list, or nothing if it is damaged.
 * @param {string} base
 * @param {Head} head
 */
function restore(base, head) {
  let list = new TicketList();
  const isWhole = succeeds(() => {
    list = new TicketList(JSON.parse(base));
    return list.apply(head.update, head.askedAt) && Number.isFinite(list.time + list.askedAt);
  });
  return isWhole ? list : undefined;
}

/**
 * succeeds returns the result of step, or false if step throws, as it may on damaged data.
 * @param {() => boolean} step
 */
function succeeds(step) {
  try {
    return step();
  } catch {
    return false;
  }
}

/**
 * download returns a list's response, when it was requested, and how long its headers took. It throws a Failure.
 * @param {import('./network.js').Network} network
 * @param {string} path
 * @param {AbortSignal} cancelled
 */
async function download(network, path, cancelled) {
  const stalled = new AbortController();
  let alarm = setTimeout(() => stalled.abort(), stalledAfter);
  const watch = new TransformStream({
    transform(chunk, stream) {
      clearTimeout(alarm);
      alarm = setTimeout(() => stalled.abort(), stalledAfter);
      stream.enqueue(chunk);
    },
  });

  const sent = performance.now();
  try {
    const signal = either(cancelled, stalled.signal);
    const body = await network.ask((api) => api.ask('GET', path, {as: 'stream', signal}), cancelled);
    const roundTrip = performance.now() - sent;
    const update = await new Response(body?.pipeThrough(watch)).json().catch(() => {
      throw new Failure('The response from the server was incomplete.');
    });
    return {update, sent, roundTrip};
  } finally {
    clearTimeout(alarm);
    stalled.abort();
  }
}
