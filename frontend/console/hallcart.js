// Which taken seats are the customer's own, for <dems-hall>. A map does not say who has a seat.

/** mapAge is the longest time, in milliseconds, that a new hold takes to appear on a cached seat map. */
const mapAge = 3000;

/**
 * HallCart tracks the seats that the shop says it holds for this customer. Each new seat map updates their states:
 *
 *     state    meaning                           if shown as taken  if shown as free
 *     claimed  the shop has reported a hold      held               forgotten after mapAge
 *     held     the seat map has confirmed it     held               lapsed
 *     lapsed   the seat is free again            lost               lapsed
 *     lost     somebody else has taken the seat  lost               lapsed
 *
 * Claimed and held seats count as the customer's. A lost seat cannot be claimed.
 */
export class HallCart {
  /** @type {Map<string, 'claimed' | 'held' | 'lapsed' | 'lost'>} by name */
  #places = new Map();
  #claimedAt = 0;

  /** @param {string} name */
  has(name) {
    const state = this.#places.get(name);
    return state === 'claimed' || state === 'held';
  }

  get names() {
    return [...this.#places.keys()].filter((name) => this.has(name));
  }

  /** @param {string[]} names the seats that are now held, which replace all earlier claims */
  claim(names) {
    this.#claimedAt = performance.now();
    this.keep([]);
    for (const name of names.filter((one) => this.#places.get(one) !== 'lost')) {
      this.#places.set(name, 'claimed');
    }
  }

  /** @param {string[]} names the seats to keep. All other claimed or held seats are forgotten. */
  keep(names) {
    this.names.filter((name) => !names.includes(name)).forEach((name) => this.#places.delete(name));
  }

  /**
   * @param {(name: string) => boolean} isTaken reports whether the latest seat map shows a seat as taken
   * @param {number} asked performance.now() at the request for that map
   */
  follow(isTaken, asked) {
    for (const [name, state] of this.#places) {
      if (isTaken(name)) {
        this.#places.set(name, this.has(name) ? 'held' : 'lost');
      } else if (state !== 'claimed') {
        this.#places.set(name, 'lapsed');
      } else if (asked - this.#claimedAt > mapAge) {
        this.#places.delete(name);
      }
    }
  }
}
