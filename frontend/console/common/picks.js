// The seats that a visitor or a clerk picks on the map of an event.

import {Choice} from './choice.js';
import {placeWords} from './hall.js';
import {HallMap} from './hallmap.js';
import {fill, hallWords} from './hallwords.js';
import {focusOn} from './input.js';
import {formatNumber, t} from './language.js';
import {changed, html} from './markup.js';
import {Occupancy} from './occupancy.js';
import {note} from './parts.js';
import {paces} from './polling.js';
import {Quantities} from './quantities.js';
import {TicketTypes, typeChoices} from './tickettypes.js';

/** @typedef {import('./hall.js').Place} Place */

/**
 * @typedef {object} Buyer
 * @property {import('./action.js').Action} action sends the request for the seats
 * @property {() => import('./types.js').Event | undefined} event
 * @property {() => number} most how many seats may be picked
 * @property {() => (string | undefined)[]} [owned] the seats that the customer has already
 */

export class Picks {
  #choice = new Choice();
  /**
   * usher lets counter staff move a guest to another seat on the same map; see Reseating. Its press method receives
   * each click first, and reports whether it has handled it. Its marks method reports whether a seat is selected.
   * @type {Record<'press' | 'marks', (place: Place) => boolean> | undefined}
   */
  usher = undefined;

  /**
   * @param {import('./session.js').Session} session
   * @param {Buyer} buyer
   */
  constructor(session, buyer) {
    this.session = session;
    this.buyer = buyer;
    this.occupancy = new Occupancy(session, buyer.event);
    this.map = new HallMap(() => this.occupancy.hall, (place) => this.#toggle(place));
    this.map.formatNumber = formatNumber;
    this.types = new TicketTypes(() => buyer.event()?.ticketTypes);
    this.quantities = new Quantities(this.types.offered, buyer.most);

    /** @type {import('./types.js').Handlers} */
    this.handlers = {
      ...this.map.handlers,
      ticketType: (field) => this.types.choose(field),
      quantity: (control) => this.quantities.change(control),
      clearPicks: () => {
        this.#choice.set([]);
        this.types.clear();
        focusOn('.hall :is([tabindex="0"], [data-do=section])');
      },
    };
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    if (this.session.isStaff) {
      this.occupancy.watch(paces.staff, signal);
    } else {
      // Nothing can be selected while an order is being sent, and a crowd's polls would only delay the orders.
      this.occupancy.watch(paces.map, signal, () => ['sending', 'unknown'].includes(this.buyer.action.state));
    }
    this.map.watch(signal);
    addEventListener('draw', () => this.#dropTaken(), {signal});
  }

  /**
   * areMade reports whether the user has picked seats. It stays true if others take them all, so that the button does
   * not switch to booking the best available seats just as the user clicks it.
   */
  get areMade() {
    return this.#choice.chosen.size + this.#choice.lost.length > 0;
  }

  /** @returns {import('./types.js').Party[]} one for each category, with the types of its seats */
  get parties() {
    return this.#choice.parties.map((party) => this.types.addTo(party));
  }

  /**
   * inPlanOrder sorts categories as the plan has them, from front to back. Those without numbered seats come last.
   * @param {string[]} names
   */
  inPlanOrder(names) {
    const planned = this.occupancy.plan.value?.rows.map(({category = ''}) => category) ?? [];
    return [...new Set([...planned, ...names])].filter((name) => names.includes(name));
  }

  /**
   * couldSitTogether reports whether a party could sit together if the hall were empty. If not, there is no point in
   * joining the waiting list for adjacent seats.
   * @param {import('./types.js').Party} party
   */
  couldSitTogether({seats = 1, category}) {
    const places = this.occupancy.hall?.places.filter((place) => place.category === (category || undefined)) ?? [];
    /** @type {Map<Place | undefined, number>} the length of the run of adjacent seats that ends at a seat */
    const runs = new Map();
    for (const place of places) {
      runs.set(place, (runs.get(place.left) ?? 0) + 1);
    }
    return places.length === 0 || [...runs.values()].includes(seats);
  }

  /**
   * besideOwned returns free seats for a party next to those that the customer already has, if there are enough.
   * @param {import('./types.js').Party} party
   */
  besideOwned({seats = 1, category}) {
    const stateOf = this.occupancy.states();
    const owned = this.buyer.owned?.() ?? [];
    const reached = new Set(owned.flatMap((name = '') => this.occupancy.hall?.byName.get(name) ?? []));
    const before = reached.size;

    for (const {left, right} of reached) { // also visits those that it adds
      for (const next of [right, left]) {
        if (next && next.category === category && stateOf(next) === 'free') {
          reached.add(next);
        }
      }
    }
    const found = [...reached].slice(before, before + seats);
    return found.length === seats ? found.map(({name}) => name) : undefined;
  }

  reset() {
    this.#choice.set([]);
    this.types.clear();
    this.map.reset();
  }

  /**
   * refused handles a place_taken error. It deselects the seats that the error lists, so that they are shown as lost,
   * and reports whether there were any.
   * @param {import('./failure.js').Failure} failure
   */
  refused({code, problem: {places = []}}) {
    const {hall} = this.occupancy;
    return code === 'place_taken' && hall !== undefined && this.#choice.keep(hall, ({name}) => !places.includes(name));
  }

  /** @param {Place} place */
  #toggle(place) {
    if (!this.buyer.action.busy && !this.usher?.press(place)) {
      const [former] = this.#choice.chosen.keys();
      const replaces = former !== undefined && this.buyer.most() === 1;
      this.#choice.toggle(place, this.buyer.most());
      if (this.#choice.chosen.has(place.name) && this.types.offered().length > 0) {
        this.types.set(place.name, replaces ? this.types.typeOf(former) : this.#typeFor(place));
      }
    }
  }

  /**
   * typeFor returns the ticket type for a newly picked seat, so that picking seats keeps the quantities that were
   * entered. After entering 2 Adult and 1 Child, the first two picks are Adult and the third is Child. Quantities in
   * the seat's own category come first.
   * @param {Place} place which has just been picked
   */
  #typeFor({name, category = ''}) {
    const others = [...this.#choice.chosen.values()].filter((other) => other.name !== name);
    const unpicked = (/** @type {string[]} */ categories) => {
      const wanted = categories.flatMap((one) => this.quantities.typesIn(one));
      for (const other of others.filter((one) => categories.includes(one.category ?? ''))) {
        const index = wanted.indexOf(this.types.typeOf(other.name));
        wanted.splice(index, index < 0 ? 0 : 1);
      }
      return wanted;
    };

    const named = [...Object.keys(this.buyer.event()?.byCategory ?? {}), ...others.map((one) => one.category ?? '')];
    const anywhere = unpicked([...new Set(['', ...named])]);
    const here = unpicked([category]).filter((type) => anywhere.includes(type));
    return [...here, ...anywhere, ...typeChoices(this.types.offered())][0];
  }

  /** @param {import('./hallmap.js').State} state */
  #isOpen(state) {
    const {role, homeCity} = this.session;
    const isOwnHall = role === 'manager' && homeCity === this.buyer.event()?.city;
    return state === 'blocked' ? isOwnHall : ['free', 'chosen'].includes(state);
  }

  #dropTaken() {
    const {hall} = this.occupancy;
    if (!hall || this.buyer.action.busy) {
      return; // the customer's own request may have taken the seats
    }

    const stateOf = this.occupancy.states();
    if (this.#choice.keep(hall, (place) => this.#isOpen(stateOf(place)))) {
      changed();
    }
  }

  render() {
    if (!this.buyer.event()?.plan) {
      return false;
    }

    const inHall = this.occupancy.states();
    const {chosen, lost, wasTooMany} = this.#choice;
    const owned = new Set(this.buyer.owned?.());
    /** @type {(place: Place) => import('./hallmap.js').State} */
    const stateOf = (place) => {
      if (chosen.has(place.name) || this.usher?.marks(place)) {
        return 'chosen';
      }
      return owned.has(place.name) ? 'yours' : inHall(place);
    };
    const mayPress = (/** @type {import('./hallmap.js').State} */ state) => Boolean(this.usher) || this.#isOpen(state);

    const words = this.map.describe(this.#choice.parties);
    const advice = t(this.areMade ? 'chooser.selectOthers' : 'chooser.selectOnMap');
    return html`
      ${this.occupancy.render(() => this.map.render({stateOf, mayPress}))}
      ${lost.length > 0 && note({
        key: 'lost',
        title: fill(hallWords.lost, {places: placeWords(lost)}),
        text: words && t('chooser.othersKept'),
        refused: true,
      })}
      <p class="row picks" data-key="picks">
        <span role="status">
          ${words ? html`<b>${words}.</b>` : advice}
          ${wasTooMany && fill(hallWords.most, {max: this.buyer.most()})}
        </span>
        ${this.areMade && html`
          <button type="button" class="quiet" data-do="clearPicks">${t('chooser.clear')}</button>`}
      </p>`;
  }
}

/** apartField is the checkbox that allows the best available seats not to be adjacent. */
export function apartField() {
  return html`
    <label class="row tick" data-key="apart"><input type="checkbox" name="apart">${t('chooser.apart')}</label>`;
}
