// The choice of a category and a number of seats, or of places, and of ticket types, for events that have them.

import {howToBuy} from '../common/buying.js';
import {focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';
import {Picks, apartField} from '../common/picks.js';
import {aSeat, freeByCategory, seatsIn} from '../common/seats.js';
import {count, keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Event} Event */

/**
 * Chooser asks which seats are wanted. If they are free, it offers to book them or to add them to the order, and else
 * to wait for them.
 */
export class Chooser {
  /** @type {Event | undefined} as it was when the choice began */
  #opened = undefined;
  /** seats is 0 while its field is empty. */
  #seats = 0;
  #category = '';
  #isApart = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    party: (form) => this.#read(form),
    chosen: (form) => this.#submit(form),
    chosenForOrder: ({form}) => form.reportValidity() && this.#submit(form, true),
    waitTogether: () => this.event && this.view.claims.join(this.event, this.#party(this.event)),
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
    this.picks = new Picks(view.session, {
      action: view.action,
      event: () => this.#mapped(),
      most: () => this.event ? view.order.roomFor(this.event) : 0,
      owned: () => this.#owned(),
    });
  }

  /** @returns {Event | undefined} the event, if its places can be picked. A swap gets the best ones. */
  #mapped() {
    const {event, view} = this;
    return event && !view.swapping && !view.needsShop(event) ? event : undefined;
  }

  /** @returns {(string | undefined)[]} the customer's places at the event */
  #owned() {
    const {event, view} = this;
    const held = view.claims.holds.filter((hold) => event && keyOf(hold) === keyOf(event));
    const tickets = (event && view.bookingOf(event)?.tickets) ?? [];
    return [...held.flatMap(({places = []}) => places), ...tickets.map(({place}) => place)];
  }

  /** isBlocked is also true until the map shows what is free beside the customer's places. */
  get #isBlocked() {
    const awaitsMap = this.picks.occupancy.isLoading && this.#owned().some(Boolean);
    return this.view.action.busy || awaitsMap;
  }

  /** @returns {Event | undefined} the event with its newest counts, while the choice is open */
  get event() {
    return this.#opened && (this.view.listed(this.#opened) ?? this.#opened);
  }

  /**
   * isNeeded reports whether there is anything to choose. A swap keeps its number of seats.
   * @param {Event} event
   */
  isNeeded(event) {
    const choosesType = Boolean(event.ticketTypes?.length) && !this.view.swapping && !this.view.needsShop(event);
    return categoriesOf(event).length > 0 || this.#choosesNumber(event) || Boolean(event.plan) || choosesType;
  }

  /** @param {Event} event */
  #choosesNumber({seatsPerCustomer = 1}) {
    return seatsPerCustomer > 1 && !this.view.swapping;
  }

  /** @param {Event} event */
  open(event) {
    const isOpen = this.#opened && keyOf(this.#opened) === keyOf(event); // then the fields keep what they hold
    if (!isOpen) {
      // A hall's small categories are for special needs, so it proposes the one with the most free places.
      const proposed = categoriesOf(event).sort(([, one], [, other]) => event.plan ? other - one : 0);
      const roomy = proposed.filter(([, available]) => available >= this.view.seatsWanted).map(([name]) => name);
      const owned = this.view.bookingOf(event)?.tickets?.map(({category = ''}) => category) ?? [];
      this.#category = owned.find((name) => roomy.includes(name)) ?? roomy[0] ?? '';
      this.#seats = 0;
      this.#isApart = false;
      this.picks.reset();
    }

    this.#opened = event;
    focusOn(event.plan ? '.chooser' : '.chooser :is(select, input, .do button)');
    if (event.plan) {
      document.querySelector('.chooser')?.scrollIntoView(); // the map needs the room below
    }
  }

  close() {
    this.#opened = undefined;
  }

  /** @param {HTMLFormElement} form */
  #read(form) {
    const given = new FormData(form);
    this.#category = String(given.get('category') ?? this.#category);
    this.#isApart = given.has('apart');
    if (given.has('seats') && form.checkValidity()) {
      this.#seats = Number(given.get('seats'));
    }
  }

  /** @param {HTMLFormElement} form */
  #submit(form, collects = false) {
    this.#read(form);
    const {event, view} = this;
    if (!event || this.#isBlocked) {
      return undefined;
    }

    const {areMade, parties, types} = this.picks;
    if (areMade) {
      return parties.length > 0 && view.book(event, parties.map((one) => types.addTo(one)), collects);
    }

    const party = this.#party(event);
    switch (this.#next(event)) {
      case 'book':
        return !types.mismatch([party]) && view.book(event, [types.addTo(party)], collects);
      case 'wait':
        return view.claims.join(event, party);
      default:
        return undefined;
    }
  }

  /**
   * party returns what is chosen. A category that the event has lost meanwhile gives way to its first one.
   * @param {Event} event
   */
  #party(event) {
    const names = categoriesOf(event).map(([name]) => name);
    const category = names.includes(this.#category) ? this.#category : names.at(0);
    const entered = this.#seats || this.picks.types.enteredIn(category) || 1;
    const seats = this.#choosesNumber(event) ? entered : this.view.seatsWanted;
    return {seats, category: category || undefined, apart: this.#isApart || undefined};
  }

  /**
   * next returns what can be done with the chosen seats.
   * @param {Event} event
   * @returns {'book' | 'wait' | 'buy' | 'nothing'}
   */
  #next(event) {
    if (this.picks.areMade) {
      return this.picks.parties.length > 0 ? 'book' : 'nothing';
    }

    const {seats, category = ''} = this.#party(event);
    const available = freeByCategory(event).get(category) ?? event.available;
    if (available >= seats) {
      return this.view.needsShop(event) ? 'buy' : 'book';
    }
    const couldSit = this.#isApart || this.picks.couldSitTogether({seats, category});
    return this.#mayWait(event) && couldSit && seats <= capacityOf(event, category) ? 'wait' : 'nothing';
  }

  /** @param {Event} event */
  #mayWait(event) {
    const {claims} = this.view;
    return this.view.mayWaitFor(event) && !claims.holdOn(event) && !claims.waitOn(event) && !this.view.bookingOf(event);
  }

  /**
   * shortage says why the chosen seats cannot be had. No cancellation serves a wait for more seats than there are.
   * @param {Event} event
   */
  #shortage(event) {
    const {seats, category = ''} = this.#party(event);
    const capacity = capacityOf(event, category);
    if (seats <= capacity) {
      const couldSit = this.#isApart || this.picks.couldSitTogether({seats, category});
      return `Not enough seats are available${couldSit ? '' : ', and no row has that many together'}.`;
    }
    return `This ${capacity < event.capacity ? 'category' : 'event'} has only ${count(capacity, 'seat')} in total.`;
  }

  render() {
    const {event, view} = this;
    if (!event) {
      return false;
    }

    const next = this.#next(event);
    const {areMade, parties, types} = this.picks;
    const party = this.#party(event);
    const seats = aSeat(seatsIn(areMade ? parties : [party]));
    const isRefusedTogether = view.action.state === 'refused' && view.action.failure?.code === 'not_together';
    const mayLackNeighbours = isRefusedTogether || (next === 'buy' && Boolean(event.plan) && party.seats > 1);
    const choosesAnew = !areMade && view.order.placesOf({...event, ...party}).length > 0;
    const anew = choosesAnew && 'The seats already in your order will be reassigned along with these. To keep them, ' +
      'select seats on the map.';
    const take = view.order.isOpen ? `Add ${seats} to the order` : `Book ${seats}`;
    const mayBeginOrder = next === 'book' && !view.swapping && !view.order.isOpen;
    const mismatch = next === 'book' && !areMade && !view.swapping && types.mismatch([party]);
    const isBlocked = this.#isBlocked || Boolean(mismatch);
    // Counts that add up to more than is free must stay in reach, so that they can be lowered.
    const asksForTypes = !view.swapping && (next === 'book' || types.enteredIn(party.category) > 0);
    const {words, advice} = {
      book: {words: view.swapping ? 'Swap to this category' : take, advice: mismatch || anew},
      wait: {
        words: `Join the waiting list for ${seats}`,
        advice: `${this.#shortage(event)} You can join the waiting list.`,
      },
      buy: {words: '', advice: ['That many seats are available now. ', howToBuy(view.session, event)]},
      nothing: {words: '', advice: !areMade && this.#shortage(event)},
    }[next];

    return html`
      <form class="note chooser" data-key="chooser ${keyOf(event)}" data-input="party" data-submit="chosen"
        aria-label="Seat selection" tabindex="-1">
        <p><b>Which seats?</b>${view.label(event)}.</p>
        ${this.picks.render()}
        <fieldset class="row" data-key="best" ${areMade && html`disabled`}>
          ${this.#categoryField(event)}${this.#numberField(event)}${event.plan && party.seats > 1 && apartField}
        </fieldset>
        ${asksForTypes && types.render(areMade ? parties : [party], this.picks.map)}
        <p role="status" data-key="advice">${advice}</p>
        <p class="do" data-key="do">
          ${words && html`<button class="main" data-key="${next}" ${blockedIf(isBlocked)}>${words}</button>`}
          ${mayBeginOrder && html`
            <button type="button" data-key="collect" data-do="chosenForOrder" ${blockedIf(isBlocked)}
              >Add to order</button>`}
          ${mayLackNeighbours && !areMade && this.#mayWait(event) && this.picks.couldSitTogether(party) && html`
            <button type="button" data-key="together" data-do="waitTogether"
              >Join the waiting list for ${seats} together</button>`}
          <button type="button" class="quiet" data-key="leave" data-do="dismiss">Cancel</button>
        </p>
      </form>`;
  }

  /** @param {Event} event */
  #categoryField(event) {
    const {category} = this.#party(event);
    const room = (/** @type {number} */ available) => available > 0 ? `${available.toLocaleString('en')} left` : 'full';
    const options = categoriesOf(event).map(([name, available]) => html`
      <option data-key="is ${name}" value="${name}" ${name === category && html`selected`}
        >${this.picks.map.nameOf(name) || 'numbered'}, ${room(available)}</option>`);

    return options.length > 0 && html`
      <div data-key="category">
        <label class="lab" for="category">Category</label>
        <select id="category" name="category">${options}</select>
      </div>`;
  }

  /** @param {Event} event */
  #numberField(event) {
    const most = this.view.order.roomFor(event);
    return this.#choosesNumber(event) && html`
      <div data-key="seats">
        <label class="lab" for="party">Number of seats (up to ${most})</label>
        <input id="party" type="number" name="seats" min="1" max="${most}" placeholder="${this.#party(event).seats}">
      </div>`;
  }
}

/** @param {Event} event */
function categoriesOf(event) {
  return [...freeByCategory(event)];
}

/**
 * @param {Event} event
 * @param {string} category
 */
function capacityOf({capacity, categories}, category) {
  return Math.min(capacity, categories?.[category] ?? Infinity);
}
