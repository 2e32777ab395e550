// Which taken seats are the customer's own, for <dems-hall>. A map does not say who has a seat.

/** mapAge is after how many milliseconds a map shows a hold, even through a cache. */
const mapAge = 3000;

/**
 * HallCart follows the seats that a shop has named as held.
 *
 *     state    the seat                        until the map has it as
 *     claimed  counts as the customer's        taken (held), or still free after mapAge (forgotten)
 *     held     counts as the customer's        free (lapsed)
 *     lapsed   can be claimed again            taken (lost)
 *     lost     is somebody else's, if claimed  free (lapsed)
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

  /** @param {string[]} names replace the former ones */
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
   * @param {(name: string) => boolean} isTaken by a map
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
