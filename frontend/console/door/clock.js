// The server's time at a door. Unlike common/clock.js, it survives a reload and keeps running while a phone sleeps.

/** jump is in milliseconds. If the device's clock and the page's timer diverge by more, the clock has been changed. */
const jump = 2000;

/** quickResponse is in milliseconds. Such a response tells the time better than a stored offset. */
const quickResponse = 1000;

/** mostDrift is how many milliseconds a device's clock can gain between two lists. */
const mostDrift = 2;

/** headerError is by how many milliseconds a time from the Date header can be wrong, apart from the round trip. */
const headerError = 1500;

/**
 * DoorClock is the device's clock plus an offset. It prefers to be slightly behind, because the server changes the
 * time of a scan that is in its future.
 */
export class DoorClock {
  #last = {device: Date.now(), timer: performance.now()};
  /** #mayHaveSlept is true if the page has been hidden since #last. */
  #mayHaveSlept = document.hidden;
  /** #isBehind is true once the offset is from a list that this page has received, so that it can't be too large. */
  #isBehind = false;

  /**
   * @param {number} offset the server's time minus the device's, in milliseconds
   * @param {AbortSignal} signal
   */
  constructor(offset, signal) {
    this.offset = offset;
    document.addEventListener('visibilitychange', () => {
      this.#mayHaveSlept = true;
    }, {signal});
  }

  /** @returns {number} milliseconds since 1970 */
  now() {
    const current = {device: Date.now(), timer: performance.now()};
    const gained = (current.device - this.#last.device) - (current.timer - this.#last.timer);

    // The timer stops during sleep, which looks like a clock that was set forward.
    if (gained < -jump || (gained > jump && !this.#mayHaveSlept)) {
      this.offset -= gained;
    }
    this.#last = current;
    this.#mayHaveSlept = document.hidden;
    return Math.floor(current.device + this.offset);
  }

  /**
   * learn takes the exact time from a response.
   * @param {number} earliest what the server's clock shows now, if the response took no time to arrive
   * @param {number} roundTrip in milliseconds
   */
  learn(earliest, roundTrip) {
    const ahead = this.now() - earliest;
    const isWrong = ahead < 0 || ahead > roundTrip;
    const isFirstQuick = !this.#isBehind && roundTrip < quickResponse;

    // The response that was fastest so far is the best, as long as the device's clock hasn't drifted since.
    this.offset -= isWrong || isFirstQuick ? ahead : Math.min(ahead, mostDrift);
    this.#isBehind ||= isWrong || isFirstQuick;
  }

  /**
   * notBefore moves the clock forward to time if it is behind. A phone whose battery was empty can start in the wrong
   * year.
   * @param {number} time
   */
  notBefore(time) {
    const behind = time - this.now();
    this.offset += Math.max(behind, 0);
  }

  /**
   * compare checks the clock against rough, a time from the Date header. It corrects the clock only if the difference
   * is too large to be the header's own error.
   * @param {number} rough
   * @param {number} roundTrip in milliseconds
   */
  compare(rough, roundTrip) {
    const ahead = this.now() - rough;
    if (Math.abs(ahead) > headerError + roundTrip) {
      this.offset -= ahead;
    }
  }
}
