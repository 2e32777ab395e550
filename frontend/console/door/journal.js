// The scans of one user on this device. Each tab has all of them in memory, and tells the others about its changes.

import {changed} from '../common/markup.js';
import {dropHandedOver, handOver, handedOver, usersWithHandover} from './handover.js';
import {needsCode} from './scan.js';

/** @typedef {import('./scan.js').Scan} Scan */

/** slowWrite is after how many milliseconds a write that hasn't ended is handed over, in case the database hangs. */
const slowWrite = 500;

/**
 * unstoredByUser has the changes that are not stored yet. It outlives a Journal, because signing in again creates a
 * new Journal, and no scan may be lost.
 * @type {Map<string, Map<string, Scan | undefined>>}
 */
const unstoredByUser = new Map();

// A phone can close a hidden page without another event.
const handOverAll = () => unstoredByUser.forEach((changes, user) => handOver(user, [...changes]));
addEventListener('pagehide', handOverAll);
document.addEventListener('visibilitychange', () => document.hidden && handOverAll());

export class Journal {
  /** @type {Scan[]} the oldest first */
  all = [];
  /** @type {Scan[]} the scans of other users that still need them to sign in */
  ofOthers = [];
  /** damaged counts the stored scans that could not be read. */
  damaged = 0;
  /** canStore is false if the last write has failed. */
  canStore = true;
  /** isHandedOver is true if the changes of the last failed write survive this page all the same. */
  isHandedOver = false;
  /** isUnread is true if the last attempt to load the stored scans has failed. */
  isUnread = false;
  /** @type {Map<string, Scan | undefined>} the changes that are not stored yet, by ID; undefined is a deletion */
  #unstored;
  #tabs = new BroadcastChannel(`dems-scans ${location.pathname}`);
  #isClosed = false;
  #isLoading = false;

  /**
   * @param {import('./store.js').Store} store
   * @param {string} user
   * @param {AbortSignal} signal
   */
  constructor(store, user, signal) {
    this.store = store;
    this.user = user;
    this.#unstored = unstoredByUser.get(user) ?? changesLeftFor(user);
    unstoredByUser.set(user, this.#unstored);
    this.all = [...this.#unstored.values()].flatMap((scan) => scan ? structuredClone(scan) : []);
    this.#sort();
    this.#tabs.onmessage = ({data}) => {
      if (data.user === user) {
        this.#merge(data.changes);
      } else {
        this.#mergeOthers(data.changes);
      }
      changed();
    };
    signal.addEventListener('abort', () => {
      this.#isClosed = true;
      this.#tabs.close();
    });
  }

  async load() {
    this.#isLoading = true;

    // The write goes first, so that the read doesn't return scans whose deletion is still to be stored.
    const [, stored] = await Promise.all([this.#write([]), this.store.read('scans')]);
    this.#isLoading = false;
    const scans = /** @type {unknown[]} */ (stored ?? []).filter(isScan);

    // Memory has a newer version of these, for example from another tab, or knows that they are deleted.
    const known = new Set([...this.all.map(({id}) => id), ...this.#unstored.keys()]);

    const isNews = stored !== null || !this.isUnread;
    this.isUnread = stored === null;
    this.damaged = (stored?.length ?? 0) - scans.length;
    this.ofOthers = scans.filter(({user}) => user !== this.user);
    this.#mergeOthers(usersWithHandover().flatMap((user) => user === this.user ? [] : [...changesLeftFor(user)]));
    this.all.push(...scans.filter(({id, user}) => user === this.user && !known.has(id)));
    this.#sort();
    if (isNews) {
      changed();
    }
  }

  get nextNumber() {
    return (this.all.at(-1)?.number ?? 0) + 1;
  }

  /** @param {Scan['state']} state */
  inState(state) {
    return this.all.filter((scan) => scan.state === state);
  }

  /**
   * save stores scans that are new or have changed. They are in memory at once, even if storing fails.
   * @param {Scan[]} scans
   */
  save(...scans) {
    this.all.push(...scans.filter((scan) => !this.all.includes(scan)));
    this.#sort();
    return this.#publish(scans.map((scan) => [scan.id, storedForm(scan)]));
  }

  /** @param {Scan[]} scans */
  async remove(scans) {
    if (scans.length > 0) {
      const removed = new Set(scans);
      this.all = this.all.filter((scan) => !removed.has(scan));
      await this.#publish(scans.map(({id}) => [id, undefined]));
    }
  }

  /** retry repeats the reads and writes that have failed. The storage may only have been slow, or full for a while. */
  async retry() {
    if (this.isUnread && !this.#isLoading) {
      await this.load();
    } else if (!this.canStore) {
      await this.#write([]);
    }
  }

  /** @param {[string, Scan | undefined][]} changes */
  #publish(changes) {
    if (!this.#isClosed) {
      this.#tabs.postMessage({user: this.user, changes});
    }
    return this.#write(changes);
  }

  /**
   * write stores changes, and those that have failed before. If there are none, it only finds out whether the storage
   * works. What the database doesn't take is handed over immediately, because a crash gives no warning.
   * @param {[string, Scan | undefined][]} changes
   */
  async #write(changes) {
    changes.forEach(([id, scan]) => this.#unstored.set(id, scan));
    const written = [...this.#unstored];
    const alarm = setTimeout(() => handOver(this.user, [...this.#unstored]), slowWrite);
    const isStored = await this.store.write(
      written.length > 0 ? written.map(([id, scan]) => ['scans', id, scan]) : [['leases', 'probe', true]]);
    clearTimeout(alarm);
    if (isStored) {
      const upToDate = written.filter(([id, scan]) => this.#unstored.get(id) === scan).map(([id]) => id);
      upToDate.forEach((id) => this.#unstored.delete(id));
      dropHandedOver(this.user, upToDate);
    }

    const isHandedOver = !isStored && handOver(this.user, [...this.#unstored]);
    if (isStored !== this.canStore || isHandedOver !== this.isHandedOver) {
      this.canStore = isStored;
      this.isHandedOver = isHandedOver;
      changed();
    }
  }

  /**
   * merge takes the changes of another tab. A scan stays the same object, because requests that are under way refer to
   * it.
   * @param {[string, Scan | undefined][]} changes
   */
  #merge(changes) {
    for (const [id, scan] of changes) {
      const known = this.all.find((other) => other.id === id);
      this.#unstored.delete(id);
      if (!scan) {
        this.all = this.all.filter((other) => other !== known);
      } else if (known) {
        Object.assign(known, scan);
      } else {
        this.all.push(scan);
      }
    }
    this.#sort();
  }

  /** @param {[string, Scan | undefined][]} changes to the scans of other users */
  #mergeOthers(changes) {
    const byID = new Map(this.ofOthers.map((scan) => [scan.id, scan]));
    changes.forEach(([id, scan]) => scan ? byID.set(id, scan) : byID.delete(id));
    this.ofOthers = [...byID.values()].filter(({state}) => state === 'due' || state === 'conflict');
  }

  #sort() {
    this.all.sort((one, other) => one.number - other.number || one.time - other.time);
  }
}

/**
 * changesLeftFor returns the changes of user that earlier pages had not stored when they closed.
 * @param {string} user
 * @returns {Map<string, Scan | undefined>}
 */
function changesLeftFor(user) {
  const changes = new Map();
  for (const [id, record] of handedOver(user)) {
    if (record === null || isScan(record)) { // JSON has turned a deletion into null
      changes.set(id, record ?? undefined);
    }
  }
  return changes;
}

/**
 * storedForm returns a copy of scan without what a lost phone should not reveal: its customer, and its code unless that
 * has yet to be sent.
 * @param {Scan} scan
 * @returns {Scan}
 */
function storedForm(scan) {
  const copy = structuredClone(scan);
  for (const ticket of [copy.before, copy.ruling?.ticket, copy.result?.ticket]) {
    delete ticket?.customerID;
  }
  if (!needsCode(scan)) {
    delete copy.request.code;
  }
  return copy;
}

/**
 * @param {any} record
 * @returns {record is Scan}
 */
export function isScan(record) {
  return typeof record?.id === 'string' && Number.isFinite(record.number + record.time) &&
    typeof record.events?.[record.asked] === 'string' && record.request instanceof Object;
}
