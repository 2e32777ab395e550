// Joins customers' names and addresses to their IDs, which are all that other responses have.

import {isolated} from './bidi.js';
import {Failure, asFailure} from './failure.js';
import {cityOf, nameIn, patterns} from './ids.js';
import {Markup, changed, html} from './markup.js';
import {guestName, spelledName, walkIn, whoIs} from './names.js';
import {loaded} from './parts.js';
import {isIdle, paces, poll} from './polling.js';

/**
 * @typedef {{customerID: string, name?: string, email?: string, signIn?: boolean, undeliverable?: boolean,
 *   revision: number}} Contact
 */

/** idsAtOnce is the most that the REST interface allows in one request. */
const idsAtOnce = 1000;

/**
 * These are the milliseconds after which the contacts on the screen are read again. They are longer than a staff
 * screen's usual pace, because each read adds all of its IDs to the audit trail.
 */
const [lifetime, idleLifetime] = [15_000, 60_000];

const mentions = new RegExp(whoIs(`(${patterns.customer})`), 'g');

/** generated matches the IDs that DEMS makes up, which tell a reader nothing. */
const generated = /:(walk-in|guest|account)-/;

/**
 * AddressBook has the contacts of the customers on the screen, and no others. Views keep only IDs, and sentences only
 * the placeholders of whoIs. So no name reaches the browser's storage, and an erased one disappears everywhere.
 */
export class AddressBook {
  /** @type {Failure | undefined} of the last read */
  #failure = undefined;
  /** @type {Map<string, Contact | undefined>} a customer without a contact has an entry, too */
  #known = new Map();
  /** @type {Set<string>} */
  #shown = new Set();
  #isDrawing = false;
  /** readAt is Date.now() when the oldest entry was requested. */
  #readAt = 0;
  /** @type {AbortController | undefined} */
  #reading = undefined;

  /** @param {import('./session.js').Session} session */
  constructor(session) {
    this.session = session;
    poll(paces.staff, session.api.ended, () => this.#update());
  }

  /** @returns {boolean} whether the user may read contacts */
  get isAvailable() {
    return this.session.role === 'manager';
  }

  /** @returns {boolean} whether a name is still awaited for what has been drawn so far */
  get isLoading() {
    return !this.#failure && this.#missing().length > 0;
  }

  /**
   * draw renders a view with names in place of the placeholders, and starts loading the missing ones.
   * @param {import('./types.js').View} view
   */
  draw(view) {
    this.#shown = new Set();
    this.#isDrawing = true;
    const text = view.render().text.replace(mentions, (/** @type {string} */ _, /** @type {string} */ id) => {
      return html`${this.#inSentence(id)}`.text;
    });
    this.#isDrawing = false;

    this.#known = new Map([...this.#known].filter(([id]) => this.#shown.has(id)));
    if (this.isLoading) {
      this.#update();
    }
    return new Markup(text);
  }

  /**
   * of returns a customer's contact, if there is one and it has loaded. Call it while rendering.
   * @param {string} id
   */
  of(id) {
    if (this.#isDrawing && this.isAvailable) {
      this.#shown.add(id);
    }
    return this.#known.get(id);
  }

  /**
   * knows reports whether the result of the method of is certain.
   * @param {string} id
   */
  knows(id) {
    return this.#known.has(id);
  }

  /**
   * labelOf returns the name that replaces an ID on the screen, or else the address. It is empty without a contact.
   * @param {string} id
   */
  labelOf(id) {
    const contact = this.of(id);
    const isAwaited = this.isAvailable && !this.knows(id) && !this.#failure && generated.test(id);
    return isAwaited ? '…' : contact?.name ?? contact?.email ?? '';
  }

  /**
   * nameInID returns what to call a customer who has no label. It says "Walk-in" only if there is certainly no contact.
   * @param {string} id
   */
  nameInID(id) {
    return this.knows(id) ? guestName(id) : spelledName(id);
  }

  /** @param {string} id */
  #inSentence(id) {
    const label = this.labelOf(id);
    if (!label && this.knows(id) && walkIn.test(nameIn(id))) {
      return `${guestName(id)} (${id})`; // only the ID tells one walk-in from another
    }
    const encodedName = id.includes('_') && guestName(id);
    return isolated(label || encodedName || id);
  }

  /** warning explains why the page shows IDs or outdated names, if it does. */
  warning() {
    return this.#failure && loaded({failure: this.#failure}, 'the names', () => false);
  }

  /**
   * reload is called after a contact has changed. It drops the response on its way, which may be older.
   * @param {string} id
   */
  async reload(id) {
    this.#known.delete(id);
    await this.#restart();
  }

  /** refresh reads all contacts on the screen again. */
  async refresh() {
    this.#readAt = 0;
    await this.#restart();
  }

  async #restart() {
    this.#reading?.abort();
    this.#reading = undefined;
    await this.#update();
  }

  /**
   * read returns the current contacts of any number of customers, by ID. Callers must not keep them.
   * @param {string[]} ids
   * @param {AbortSignal} [signal]
   */
  async read(ids, signal) {
    // One ID from a city that has been removed would make the whole request fail.
    const {cities, registry} = this.session;
    const mayExist = (/** @type {string} */ id) => !registry.value || cityOf(id) in cities;
    const valid = this.isAvailable ? [...new Set(ids)].filter(mayExist) : [];

    /** @type {Map<string, Contact>} */
    const found = new Map();
    for (let first = 0; first < valid.length; first += idsAtOnce) {
      const {contacts} = await this.#ask({customerIDs: valid.slice(first, first + idsAtOnce)}, signal);
      contacts.forEach((contact) => found.set(contact.customerID, contact));
    }
    return found;
  }

  /**
   * search returns the IDs of the best matches for part of a name or address.
   * @param {string} text
   * @param {AbortSignal} [signal]
   */
  async search(text, signal) {
    const {contacts, more} = this.isAvailable && text ? await this.#ask({text}, signal) : {contacts: [], more: false};
    return {ids: contacts.map(({customerID}) => customerID), more};
  }

  /**
   * @param {object} body
   * @param {AbortSignal} [signal]
   * @returns {Promise<{contacts: Contact[], more: boolean}>}
   */
  #ask(body, signal) {
    return this.session.api.ask('POST', '/v1/contact-searches', {body, signal});
  }

  #missing() {
    return [...this.#shown].filter((id) => !this.#known.has(id));
  }

  /** update sends one request at a time, which leaves the browser's other connections to sales and scans. */
  async #update() {
    const now = Date.now();
    const readsAll = this.#known.size === 0 || Math.abs(now - this.#readAt) > (isIdle() ? idleLifetime : lifetime);
    const ids = readsAll ? [...this.#shown] : this.#missing();
    if (this.#reading || (ids.length === 0 && !this.#failure)) {
      return undefined;
    }

    this.#reading = new AbortController();
    const {signal} = this.#reading;
    const found = await this.read(ids, signal).catch(asFailure);
    if (signal.aborted) {
      return undefined;
    }

    this.#reading = undefined;
    if (found instanceof Failure) {
      this.#failure = found;
    } else {
      this.#failure = undefined;
      this.#readAt = readsAll ? now : this.#readAt;
      ids.forEach((id) => this.#known.set(id, found.get(id)));
    }
    changed();
    return this.#failure;
  }
}
