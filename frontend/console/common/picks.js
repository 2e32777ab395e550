// The places that a visitor or a clerk picks on the map of an event.

import {placeWords} from './hall.js';
import {HallMap} from './hallmap.js';
import {focusOn} from './input.js';
import {changed, html} from './markup.js';
import {Occupancy} from './occupancy.js';
import {note} from './parts.js';
import {groupBy} from './seats.js';
import {count} from './words.js';

/** @typedef {import('./hall.js').Place} Place */

/**
 * @typedef {object} Buyer
 * @property {import('./action.js').Action} action takes the places
 * @property {() => import('./types.js').Event | undefined} event
 * @property {() => number} most how many places may be picked
 * @property {() => (string | undefined)[]} [owned] the places that the customer has already
 */

/** Picks holds nothing at the cluster. A place that somebody else takes leaves the choice, and the rest stays. */
export class Picks {
  /** @type {Place[]} */
  #chosen = [];
  /** @type {string[]} the places that have left the choice since the last press */
  #lost = [];
  #wasTooMany = false;

  /**
   * @param {import('./session.js').Session} session
   * @param {Buyer} buyer
   */
  constructor(session, buyer) {
    this.session = session;
    this.buyer = buyer;
    this.occupancy = new Occupancy(session.api, buyer.event);
    this.map = new HallMap(() => this.occupancy.hall, (place) => this.#toggle(place));

    /** @type {import('./types.js').Handlers} */
    this.handlers = {
      ...this.map.handlers,
      clearPicks: () => {
        this.#choose([]);
        focusOn('.hall :is([tabindex="0"], [data-do=section])');
      },
    };
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.occupancy.watch(signal);
    this.map.watch(signal);
    addEventListener('draw', () => this.#dropTaken(), {signal});
  }

  /** areMade stays true if all places are lost, so that no button turns to the best places under a finger. */
  get areMade() {
    return this.#chosen.length + this.#lost.length > 0;
  }

  /** @returns {{category?: string, seats: number, places: string[]}[]} one for each category */
  get parties() {
    return groupBy(this.#chosen, ({category = ''}) => category).map((all) => {
      return {category: all[0].category, seats: all.length, places: all.map(({name}) => name)};
    });
  }

  reset() {
    this.#choose([]);
    this.map.reset();
  }

  /**
   * refused reports whether a refusal is about picked places, which it then shows.
   * @param {import('./failure.js').Failure} failure
   */
  refused({code, problem: {places = []}}) {
    return code === 'place_taken' && this.#drop(({name}) => places.includes(name));
  }

  /** @param {Place[]} places */
  #choose(places) {
    this.#chosen = places;
    this.#lost = [];
    this.#wasTooMany = false;
  }

  /** @param {Place} place */
  #toggle(place) {
    const most = this.buyer.most();
    if (this.#isInDoubt()) {
      return;
    }

    if (this.#chosen.includes(place)) {
      this.#choose(this.#chosen.filter((other) => other !== place));
    } else if (most === 1) {
      this.#choose([place]);
    } else if (this.#chosen.length < most) {
      this.#choose([...this.#chosen, place]);
    } else {
      this.#wasTooMany = true;
    }
  }

  /** isInDoubt reports whether the buyer's own request may have taken the places. */
  #isInDoubt() {
    return this.buyer.action.busy || this.buyer.action.state === 'unknown';
  }

  /** @param {import('./hallmap.js').State} state */
  #isOpen(state) {
    return state === 'blocked' ? this.session.role === 'manager' : ['free', 'chosen'].includes(state);
  }

  /** dropTaken also drops the places of a plan that the event no longer has. */
  #dropTaken() {
    const {hall} = this.occupancy;
    if (!hall || this.#isInDoubt()) {
      return;
    }

    const stateOf = this.occupancy.states();
    this.#chosen = this.#chosen.map((old) => hall.places[old.index]?.name === old.name ? hall.places[old.index] : old);
    if (this.#drop((place) => hall.places[place.index] !== place || !this.#isOpen(stateOf(place)))) {
      changed();
    }
  }

  /**
   * drop reports whether any place has left the choice.
   * @param {(place: Place) => boolean} isGone
   */
  #drop(isGone) {
    const gone = this.#chosen.filter(isGone);
    this.#lost.push(...gone.map(({name}) => name));
    this.#chosen = this.#chosen.filter((place) => !gone.includes(place));
    return gone.length > 0;
  }

  render() {
    if (!this.buyer.event()?.plan) {
      return false;
    }

    const inHall = this.occupancy.states();
    const [chosen, owned] = [new Set(this.#chosen), new Set(this.buyer.owned?.())];
    /** @type {(place: Place) => import('./hallmap.js').State} */
    const stateOf = (place) => {
      if (chosen.has(place)) {
        return 'chosen';
      }
      return owned.has(place.name) ? 'yours' : inHall(place);
    };

    const words = this.parties.map(({category, places}) => {
      const isEvident = !category || places.every((name) => name.toLowerCase().startsWith(`${category}/`));
      return placeWords(places) + (isEvident ? '' : ` (${category})`);
    }).join('; ');
    const advice = this.areMade ? 'Pick other places.' : 'Pick places on the map, or take the best that are free.';
    return html`
      ${this.occupancy.render(() => this.map.render({stateOf, mayPress: (state) => this.#isOpen(state)}))}
      ${this.#lost.length > 0 && note({
        key: 'lost',
        title: `No longer free: ${placeWords(this.#lost)}.`,
        text: words && 'The rest of your choice stays. It is not booked yet.',
        refused: true,
      })}
      <p class="row picks" data-key="picks">
        <span role="status">
          ${words ? html`<b>${words}.</b>` : advice}
          ${this.#wasTooMany && `You can pick ${count(this.buyer.most(), 'place')}. Press one to give it up.`}
        </span>
        ${this.areMade && html`<button type="button" class="quiet" data-do="clearPicks">Clear the choice</button>`}
      </p>`;
  }
}

/** apartField lets the best places be in several gaps. */
export const apartField = html`
  <label class="row tick" data-key="apart"><input type="checkbox" name="apart">Apart, if not together</label>`;
