// Everything that one user's door needs apart from its view: its clock, scans, lists and files.

import {overAt} from '../common/dates.js';
import {hasFeature} from '../common/features.js';
import {categoryWords} from '../common/hall.js';
import {changed} from '../common/markup.js';
import {poll} from '../common/polling.js';
import {keyOf} from '../common/words.js';
import {DoorClock} from './clock.js';
import {decoder} from './decoder.js';
import {install} from './install.js';
import {Journal} from './journal.js';
import {KeptList} from './lists.js';
import {Network} from './network.js';
import {profileOf, removeProfile, saveProfile, sessionOf, sweep} from './profiles.js';
import {Scans} from './scans.js';

/** listPace keeps a list at most 10 s old, even if one update is lost. */
const listPace = {interval: 4000, slowest: 6000};

/** listLanes is how many lists are fetched at once. The browser's other connections are for the scans. */
const listLanes = 2;

// These are in milliseconds.
const tickInterval = 500;
const installInterval = 10_000;

/** offsetStep is the least change of the clock's offset that is worth storing. */
const offsetStep = 250;

/** @typedef {import('../common/types.js').Listed} Listed */

/** A Station uploads scans from when it is made until it is closed, whichever view is shown. */
export class Station {
  /** @type {Listed[]} */
  events = [];
  /** @type {Map<string, KeptList>} by the key of their event, for the events that aren't over */
  lists = new Map();
  /** @type {import('./install.js').Installation | undefined} none until the first attempt has ended */
  installation = undefined;
  /** canStoreProfile is false if the last write has failed. */
  canStoreProfile = true;
  /** wasTyped is true if the newest code came from a keyboard or a handheld scanner. */
  wasTyped = false;
  /** @type {import('./profiles.js').Profile | undefined} as this tab has last read or saved it */
  #profile = undefined;
  /** @type {import('../common/session.js').Session | undefined} */
  #keptSession = undefined;
  #hasSaved = false;
  /** #installAt is the time of the next attempt to install. It is infinite during one. */
  #installAt = 0;
  /** #installedFiles are those of the decoder at the last attempt to install. */
  #installedFiles = decoder.files;
  #closed = new AbortController();

  /**
   * @param {import('../common/session.js').Session} session
   * @param {string} user
   * @param {import('./store.js').Store} store
   */
  constructor(session, user, store) {
    const {signal} = this.#closed;
    this.session = session;
    this.user = user;
    this.store = store;
    this.#profile = profileOf(user);
    this.#keptSession = this.#profile && sessionOf(this.#profile);

    this.clock = new DoorClock(this.#profile?.clockOffset ?? session.api.clock.now() - Date.now(), signal);
    this.network = new Network(session, user, this.clock, signal);
    this.journal = new Journal(store, user, signal);
    const lists = () => new Map([...this.lists].map(([key, {list}]) => [key, list]));
    this.scans = new Scans(this.journal, this.network, lists, () => hasFeature(this.setup, 'orderedScans'));
    this.loaded = this.journal.load();

    // Uploads continue while the page is hidden, as far as the browser lets them.
    const ticker = setInterval(() => this.#tick(), tickInterval);
    signal.addEventListener('abort', () => clearInterval(ticker));
    document.addEventListener('visibilitychange', () => this.lists.forEach((kept) => kept.load()), {signal});
  }

  close() {
    if (!this.#closed.signal.aborted) {
      this.#closed.abort();
      sweep(this.store); // the user may have signed out in another tab while this one was storing a list
    }
  }

  /** setup is the session, or a stand-in while the session lacks the user or the names. */
  get setup() {
    const isLoaded = this.network.canSend && this.session.registry.value !== undefined;
    return isLoaded ? this.session : this.#keptSession ?? this.session;
  }

  /** isSetUp reports whether setup has the cities. A profile needs them, and a list is kept only with a profile. */
  get isSetUp() {
    return this.setup.registry.value !== undefined;
  }

  /** hasList reports whether the door can decide about any tickets without the server. */
  get hasList() {
    return [...this.lists.values()].some(({list}) => list);
  }

  /** hasDecoder reports whether the camera can decode on the device, and installation covers the files for that. */
  get hasDecoder() {
    return decoder.state === 'ready' && this.#installedFiles === decoder.files;
  }

  /** @param {Listed[]} events whose tickets are valid at this door */
  setEvents(events) {
    this.events = events;
    const running = this.isSetUp ? events.filter((event) => overAt(event) > this.clock.now()) : [];
    const previous = this.lists;
    this.lists = new Map(running.map((event) => {
      const key = keyOf(event);
      const kept = previous.get(key) ?? new KeptList(this.store, this.network, key);
      kept.overAt = overAt(event);
      return [key, kept];
    }));

    const dropped = [...previous.values()].filter(({event}) => !this.lists.has(event));
    if (dropped.length > 0) {
      dropped.forEach((kept) => kept.drop());
      this.#keepProfile();
      sweep(this.store);
    }
  }

  /**
   * check handles a scanned ticket, once the stored scans and lists are loaded.
   * @param {import('./scan.js').Proof} proof
   * @param {'in' | 'out'} kind
   * @param {string[]} events
   * @param {string[]} [readings] what the code of proof may stand for, if it came from a keyboard
   */
  async check(proof, kind, events, readings) {
    const scanned = performance.now();
    await Promise.all([this.loaded, ...[...this.lists.values()].map(({loaded}) => loaded)]);
    const meant = readings ? {code: this.scans.likeliest(readings, events)} : proof;
    this.wasTyped = readings !== undefined;
    await this.scans.check(meant, kind, events, performance.now() - scanned);
  }

  /**
   * updateLists fetches what has changed in each list.
   * @param {AbortSignal} signal
   */
  async updateLists(signal) {
    const waiting = this.network.canSend ? [...this.lists.values()] : [];
    /** @type {import('../common/failure.js').Failure | undefined} */
    let failure;
    const work = async () => {
      for (let kept = waiting.shift(); kept; kept = waiting.shift()) {
        failure = await kept.update(signal) ?? failure;
        this.#keepProfile();
        this.scans.correct();
        changed();
      }
    };
    await Promise.all(Array.from({length: listLanes}, work));
    return failure;
  }

  /**
   * labelOf returns what people read for a category of an event, which may be nothing.
   * @param {string} key of the event
   * @param {string} category
   */
  labelOf(key, category) {
    const labels = this.#labelsOf(key);
    return Object.hasOwn(labels, category) ? labels[category] : categoryWords(undefined, category);
  }

  /**
   * labelsOf returns the labels that an event's seating plan gives to its categories.
   * @param {string} key of the event
   * @returns {Record<string, string>}
   */
  #labelsOf(key) {
    const event = this.events.find((other) => keyOf(other) === key);
    const hall = event && this.network.canSend && this.session.halls.of(event);
    if (!hall) {
      return this.#profile?.labels?.[key] ?? {};
    }
    return Object.fromEntries([...hall.categories.keys()].map((name) => [name, categoryWords(hall, name)]));
  }

  #tick() {
    this.#keepClock();
    this.setEvents(this.events);
    this.scans.uploads.resume();
    this.scans.tidy();
    this.journal.retry();
    this.lists.forEach((kept) => kept.isUnread && kept.load());
    if (this.hasList && isSecureContext) { // otherwise there is no offline scanning, or no camera
      decoder.prepare();
    }
    this.#install();
  }

  /** keepProfile stores what the door needs to open without a network, or deletes it if the setting is off. */
  #keepProfile() {
    if (this.#closed.signal.aborted || this.setup !== this.session) {
      return;
    }
    if ([...this.lists.values()].some(({problem}) => problem === 'disabled') && !this.hasList) {
      if (this.#profile) {
        this.#profile = undefined;
        removeProfile(this.user);
        sweep(this.store);
      }
      return;
    }
    if (!this.hasList && !this.#profile) {
      return;
    }

    const profile = this.#describe();
    if (JSON.stringify(profile) !== JSON.stringify(this.#profile) || !this.#hasSaved) {
      this.#save(profile);
    }
    this.#install();
  }

  /** keepClock stores a new offset. The device's clock can be set during an outage, too. */
  #keepClock() {
    const clockOffset = this.clock.now() - Date.now();
    if (this.#profile && Math.abs(clockOffset - this.#profile.clockOffset) >= offsetStep && profileOf(this.user)) {
      this.#save({...this.#profile, clockOffset});
    }
  }

  /** @param {import('./profiles.js').Profile} profile */
  #save(profile) {
    this.#profile = profile;
    this.#keptSession = sessionOf(profile);
    this.canStoreProfile = saveProfile(profile);
    this.#hasSaved = this.canStoreProfile;
  }

  /** @returns {import('./profiles.js').Profile} */
  #describe() {
    const {user, events, session, clock} = this;
    return {
      user,
      events: events.map(withoutCounts),
      overAt: Math.max(...events.map((event) => overAt(event))),
      labels: Object.fromEntries(events.map(keyOf).map((key) => [key, this.#labelsOf(key)])),
      clockOffset: this.#profile?.clockOffset ?? Math.floor(clock.offset),
      registry: session.registry.value,
      types: session.namedTypes.value ?? this.#profile?.types,
    };
  }

  /** install is repeated, because a browser may delete the files at any time. */
  async #install() {
    const {files} = decoder;
    const hasNewFiles = files !== this.#installedFiles && this.#installAt !== Infinity;
    const isDue = hasNewFiles || performance.now() >= this.#installAt;
    if (!this.hasList || !profileOf(this.user) || !isDue) {
      return;
    }

    if (this.#installAt === 0) {
      navigator.storage?.persist?.().catch(() => false); // if it is refused, the data still stays for days
    }
    this.#installAt = Infinity;
    this.installation = await install(files);
    this.#installedFiles = files;
    this.#installAt = performance.now() + installInterval;
    if (this.#closed.signal.aborted) {
      await sweep(this.store); // the user may have signed out meanwhile
    }
    changed();
  }
}

/**
 * withoutCounts returns what stays the same about an event. Browsers delay writing a value that changes often.
 * @param {Listed} event
 * @returns {Listed}
 */
function withoutCounts(event) {
  const none = {held: undefined, waiting: undefined, checkedIn: undefined, inside: undefined, byCategory: undefined};
  return {...event, ...none, booked: 0, available: 0};
}

/**
 * watchLists keeps the lists of a station up to date until the signal aborts. It fetches a missing list at once.
 * @param {AbortSignal} signal
 * @param {() => Station | undefined} station
 */
export function watchLists(signal, station) {
  let watched = '';
  let round = new AbortController();
  const restart = () => {
    const wanted = station()?.network.canSend ? [...station()?.lists.keys() ?? []].join() : '';
    if (wanted === watched) {
      return;
    }

    watched = wanted;
    round.abort();
    round = new AbortController();
    const ended = round.signal;
    if (wanted) {
      poll(listPace, ended, async () => station()?.updateLists(ended));
    }
  };

  addEventListener('draw', restart, {signal});
  signal.addEventListener('abort', () => round.abort());
  restart();
}
