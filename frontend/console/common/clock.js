// The time of the servers, by which holds expire and sales close. The browser's own clock may be wrong.

/** Clock learns the time from the Date header of answers, and counts on from there. */
export class Clock {
  /** offset is the servers' time less performance.now(), in milliseconds. */
  #offset = Date.now() - performance.now();

  /** @returns {number} milliseconds since 1970 */
  now() {
    return performance.now() + this.#offset;
  }

  /**
   * learn takes the date of an answer that has just arrived.
   * @param {string | null} header
   * @param {number} sent performance.now() at the request
   */
  learn(header, sent) {
    const date = Date.parse(header ?? '');
    if (Number.isNaN(date)) {
      return;
    }

    // The header has whole seconds, so an answer only gives bounds. Moving no more than they demand keeps time steady.
    const least = date - performance.now();
    const most = date + 1000 - sent;
    this.#offset = Math.min(Math.max(this.#offset, least), most);
  }
}
