// Failing over from a server that has stopped responding to another one with the same host name.

import {deadline, either, pause} from './time.js';

/**
 * checkAfter is for how many milliseconds a request waits, with nothing else arriving, before its connection is
 * checked. It is not shorter, because in a rush, a check by every page adds to the load that has delayed them.
 */
const checkAfter = 2000;

/** calmTime is for how many milliseconds there is no further check once a slow server has answered one. */
const calmTime = 10_000;

/** lookInterval is how often a waiting request looks whether a check is due, in milliseconds. */
const lookInterval = 250;

/** probeTimeout is in milliseconds. A front end that runs has answered /livez by then. */
const probeTimeout = 2000;

/** pingAfter is how many milliseconds a connection has to be silent before a request makes Chromium test it. */
const pingAfter = 10_000;

/**
 * Connection sends the requests to one address.
 *
 * A browser puts all requests on one connection of HTTP/2, and keeps a dead one for 20 s or more. A page cannot close
 * it. But requests with and without cookies never share a connection (Fetch Standard, "Connections"), and DEMS needs
 * no cookies. So changing between the two gets a new connection, for which the browser tries the other servers, too.
 */
export class Connection {
  /** @type {RequestCredentials} */
  #kind = 'same-origin';
  #left = new AbortController();
  #isChecking = false;
  #heardAt = 0;

  /** @param {string} root the address of the front end, with a slash at its end */
  constructor(root) {
    this.root = root;
  }

  /**
   * fetch is like the browser's fetch, but fails as soon as the page abandons the connection.
   * @param {string | URL} url
   * @param {RequestInit & {signal: AbortSignal}} init
   * @param {boolean} isBulky the request may itself clog the connection, so it is never given up for that
   */
  async fetch(url, init, isBulky = false) {
    const sent = performance.now();
    const isOverdue = () => !isBulky && performance.now() - Math.max(sent, this.#heardAt) >= checkAfter;
    const alarm = setInterval(() => isOverdue() && this.#check(), lookInterval);
    try {
      const signal = isBulky ? init.signal : either(init.signal, this.#left.signal);
      const response = await fetch(url, {...init, signal, credentials: this.#kind});
      this.#heardAt = performance.now();
      return response;
    } finally {
      clearInterval(alarm);
    }
  }

  async #check() {
    // Without TLS, aborting a request closes its connection, so no switch is needed. Another origin never gets cookies,
    // so no switch is possible.
    const {protocol, origin} = new URL(this.root, location.href);
    if (this.#isChecking || protocol !== 'https:' || origin !== location.origin) {
      return;
    }

    this.#isChecking = true;
    const began = performance.now();
    const other = this.#kind === 'omit' ? 'same-origin' : 'omit';
    const isAnswered = await this.#probe(this.#kind);
    const isSilent = !isAnswered && this.#heardAt < began;
    if (isSilent && (await this.#probe(other))?.ok) { // a proxy may demand its cookie
      this.#leaveFor(other);
    } else {
      await pause(isAnswered ? calmTime : checkAfter);
    }
    this.#isChecking = false;
  }

  /** @param {RequestCredentials} kind */
  async #leaveFor(kind) {
    const dead = this.#kind;
    this.#kind = kind;
    this.#left.abort();
    this.#left = new AbortController();

    // The browser has to drop the dead connection, or the next failure would find no fresh one.
    await pause(pingAfter);
    await this.#probe(dead);
  }

  /** @param {RequestCredentials} credentials */
  #probe(credentials) {
    const signal = deadline(probeTimeout);
    return fetch(`${this.root}livez`, {credentials, signal, cache: 'no-store', redirect: 'manual'}).catch(() => null);
  }
}
