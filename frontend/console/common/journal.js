// What a tab remembers of a request across a reload.

import {tab} from './storage.js';

/**
 * @typedef {object} Entry A request as plain data.
 * @property {string} key its idempotency key
 * @property {number} since Date.now() at the first attempt that may have had an effect
 * @property {import('./action.js').Request} request
 * @property {import('./action.js').Words} [result] once it has succeeded
 * @property {{message: string, status: number, code: string}} [failure] once it has been rejected
 */

/**
 * Journal keeps the one open request of an Action. Each user has a separate entry, so the entry survives an expired
 * sign-in, but is never shown to another user or sent with another user's credentials.
 */
export class Journal {
  /** @type {string | undefined} */
  #user = undefined;

  /**
   * @param {import('./session.js').Session} session
   * @param {string} name of the Action
   */
  constructor(session, name) {
    this.session = session;
    this.name = name;
  }

  /** The path is part of the name, because one host may serve several clusters. */
  get #storageKey() {
    return `dems-request ${location.pathname} ${this.name} ${this.#owner}`;
  }

  /** owner stays the same when the session ends and forgets its credentials. */
  get #owner() {
    const {isKnown, role, user} = this.session;
    this.#user ??= isKnown ? `${role} ${user}` : undefined;
    return this.#user;
  }

  /** @returns {Entry | undefined} */
  read() {
    const entry = this.#owner === undefined ? undefined : tab.get(this.#storageKey);
    return entry?.request ? entry : undefined;
  }

  /** @param {Entry} entry */
  write(entry) {
    const {what, method, path, body, personal, file, headers, creates, memo, once} = entry.request;
    const bare = {what, method, path, creates, memo, once: true};

    // A file can't be stored, a name must not be, and a body may not fit. Such a request is remembered, but can't be
    // sent again.
    const isWhole = !file && !personal &&
      tab.set(this.#storageKey, {...entry, request: {...bare, body, headers, once}});
    if (!isWhole) {
      tab.set(this.#storageKey, {...entry, request: bare});
    }
  }

  /**
   * setSince updates the entry of a request, if the journal still has it.
   * @param {string} key
   * @param {number} since
   */
  setSince(key, since) {
    const entry = this.read();
    if (entry?.key === key) {
      this.write({...entry, since});
    }
  }

  /**
   * clear removes the entry of a request, but not one that the user's next session has written since.
   * @param {string} key
   */
  clear(key) {
    if (this.read()?.key === key) {
      tab.set(this.#storageKey, undefined);
    }
  }
}
