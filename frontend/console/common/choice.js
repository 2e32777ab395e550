// The seats that somebody has picked on a map.

import {groupBy} from './groups.js';

/** @typedef {import('./hall.js').Place} Place */
/** @typedef {{name: string, category?: string}} Picked */

/** Choice is a selection on the page, and places no hold. If somebody else takes a seat, only that seat is dropped. */
export class Choice {
  /** @type {Map<string, Picked>} by name */
  chosen = new Map();
  /** @type {string[]} the seats that were dropped since the user last changed the selection */
  lost = [];
  wasTooMany = false;

  /** @returns {{category?: string, seats: number, places: string[]}[]} one for each category */
  get parties() {
    return groupBy([...this.chosen.values()], ({category = ''}) => category).map((all) => {
      const [{category}] = all;
      return {...(category && {category}), seats: all.length, places: all.map(({name}) => name)};
    });
  }

  /** @param {Picked[]} places */
  set(places) {
    this.chosen = new Map(places.map((place) => [place.name, place]));
    this.lost = [];
    this.wasTooMany = false;
  }

  /**
   * @param {Place} place
   * @param {number} most how many seats may be picked
   */
  toggle(place, most) {
    const others = [...this.chosen.values()].filter(({name}) => name !== place.name);
    if (this.chosen.has(place.name)) {
      this.set(others);
    } else if (most === 1) {
      this.set([place]);
    } else if (others.length < most) {
      this.set([...others, place]);
    } else {
      this.wasTooMany = true;
    }
  }

  /**
   * keep drops the seats that are not open, or that the hall does not have. It reports whether there were any.
   * @param {import('./hall.js').Hall} hall
   * @param {(place: Place) => boolean} isOpen
   */
  keep(hall, isOpen) {
    const before = this.chosen.size;
    for (const name of this.chosen.keys()) {
      const place = hall.byName.get(name);
      if (place && isOpen(place)) {
        this.chosen.set(name, place); // another plan may give it another category
      } else {
        this.chosen.delete(name);
        this.lost.push(name);
      }
    }
    return this.chosen.size < before;
  }
}
