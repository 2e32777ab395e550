// The time of the servers, by which holds expire and sales close. The browser's own clock may be wrong.

/** Clock learns the time from the Date header of responses, and counts on from there. */
export class Clock {
  /** offset is the servers' time less performance.now(), in milliseconds. */
  #offset = Date.now() - performance.now();

  /** @returns {number} milliseconds since 1970 */
  now() {
    return performance.now() + this.#offset;
  }

  /**
   * learn adjusts the clock to the Date header of a response that has just arrived.
   * @param {string | null} header
   * @param {number} sent performance.now() at the request
   */
  learn(header, sent) {
    const date = Date.parse(header ?? '');
    if (Number.isNaN(date)) {
      return;
    }

    // The header has whole seconds, so it only gives bounds for the offset. The offset changes only as far as it must
    // to lie within them, which keeps the clock steady.
    const least = date - performance.now();
    const most = date + 1000 - sent;
    this.#offset = Math.min(Math.max(this.#offset, least), most);
  }
}
