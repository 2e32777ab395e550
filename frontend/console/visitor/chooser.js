// The choice of a category and a quantity, or of seats on the map, and of ticket types, for events that have them.

import {howToBuy} from '../common/buying.js';
import {isLinked, linkedEvent} from './eventlink.js';
import {focusOn} from '../common/input.js';
import {t} from '../common/language.js';
import {html} from '../common/markup.js';
import {blockedIf, sentences, withStop} from '../common/parts.js';
import {Picks, apartField} from '../common/picks.js';
import {total} from '../common/quantities.js';
import {freeByCategory, seatCount, seatsIn} from '../common/seats.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Event} Event */

/**
 * Chooser asks which seats are wanted. If they are free, it offers to book them or to add them to the order, and else
 * to wait for them.
 */
export class Chooser {
  /** @type {Event | undefined} as it was when the choice began */
  #opened = undefined;
  #category = '';
  #isApart = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    party: (form) => this.#read(form),
    chosen: (form) => this.#submit(form),
    chosenForOrder: ({form}) => form.reportValidity() && this.#submit(form, true),
    waitTogether: () => this.event && this.view.claims.join(this.event, this.#counted(this.event)),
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

  /** @returns {Event | undefined} the event, if its seats can be picked. A swap gets the best ones. */
  #mapped() {
    const {event, view} = this;
    return event && !view.swapping && !view.needsShop(event) ? event : undefined;
  }

  /** @returns {(string | undefined)[]} the customer's seats at the event */
  #owned() {
    const {event, view} = this;
    const held = view.claims.holds.filter((hold) => event && keyOf(hold) === keyOf(event));
    const tickets = (event && view.bookingOf(event)?.tickets) ?? [];
    return [...held.flatMap(({places = []}) => places), ...tickets.map(({place}) => place)];
  }

  /** isBlocked is also true until the map shows what is free beside the customer's seats. */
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
    return categoriesOf(event).length > 0 || this.#hasQuantities(event) || Boolean(event.plan);
  }

  /** @param {Event} event */
  #hasQuantities(event) {
    const choosesType = Boolean(event.ticketTypes?.length) && !this.view.needsShop(event);
    return ((event.seatsPerCustomer ?? 1) > 1 || choosesType) && !this.view.swapping;
  }

  /** @param {Event} event */
  open(event) {
    const isOpen = this.#opened && keyOf(this.#opened) === keyOf(event); // then the fields keep what they hold
    if (!isOpen) {
      // A hall's small categories are for special needs, so propose the category with the most available seats.
      const proposed = categoriesOf(event).sort(([, one], [, other]) => event.plan ? other - one : 0);
      const roomy = proposed.filter(([, available]) => available >= this.view.seatsWanted).map(([name]) => name);
      const owned = this.view.bookingOf(event)?.tickets.map(({category = ''}) => category) ?? [];
      this.#category = owned.find((name) => roomy.includes(name)) ?? roomy[0] ?? '';
      this.#isApart = false;
      this.#opened = event;
      this.picks.reset();
      this.picks.quantities.reset(1);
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
  }

  /** @param {HTMLFormElement} form */
  #submit(form, collects = false) {
    this.#read(form);
    const {event, view} = this;
    if (!event || this.#isBlocked) {
      return undefined;
    }

    switch (this.#next(event)) {
      case 'book':
        return view.book(event, this.#items(event), collects);
      case 'wait':
        return view.claims.join(event, this.#counted(event));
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
    const seats = this.#hasQuantities(event) ? this.picks.quantities.partyIn().seats : this.view.seatsWanted;
    return {seats, category: category || undefined, apart: this.#isApart || undefined};
  }

  /**
   * items returns what the button books, and the summary shows.
   * @param {Event} event
   */
  #items(event) {
    return this.picks.areMade ? this.picks.parties : [this.#counted(event)];
  }

  /**
   * counted returns the seats that were entered, with their ticket types.
   * @param {Event} event
   */
  #counted(event) {
    return {...this.#party(event), ...(this.#hasQuantities(event) && this.picks.quantities.partyIn())};
  }

  /**
   * obstacle says what is wrong with the numbers that were entered. Otherwise it is empty.
   * @param {Event} event
   */
  #obstacle(event) {
    if (this.picks.areMade || !this.#hasQuantities(event)) {
      return '';
    }
    const most = this.view.order.roomFor(event);
    const isTooMany = this.#party(event).seats > most;
    return this.picks.quantities.obstacle() || (isTooMany ? t('chooser.tooMany', {count: most}) : '');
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

    if (this.#obstacle(event)) {
      return 'nothing';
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
   * shortage says why the chosen seats are not available. If they exceed the capacity, waiting cannot help either.
   * @param {Event} event
   */
  #shortage(event) {
    const {seats, category = ''} = this.#party(event);
    const capacity = capacityOf(event, category);
    if (seats <= capacity) {
      const couldSit = this.#isApart || this.picks.couldSitTogether({seats, category});
      return t(couldSit ? 'chooser.tooFew' : 'chooser.noRow');
    }
    return t(capacity < event.capacity ? 'chooser.smallCategory' : 'chooser.smallEvent', {seats: seatCount(capacity)});
  }

  render() {
    const {event, view} = this;
    if (!event) {
      return false;
    }

    const next = this.#next(event);
    const {areMade, parties, types} = this.picks;
    const party = this.#party(event);
    const seats = {count: seatsIn(areMade ? parties : [party])};
    const isRefusedTogether = view.action.state === 'refused' && view.action.failure?.code === 'not_together';
    const mayLackNeighbours = isRefusedTogether || (next === 'buy' && Boolean(event.plan) && party.seats > 1);
    const choosesAnew = !areMade && view.order.placesOf({...event, ...party}).length > 0;
    const anew = choosesAnew && t('chooser.reassigned');
    const take = t(view.order.isOpen ? 'seats.addToOrder' : 'seats.book', seats);
    const mayBeginOrder = next === 'book' && !view.swapping && !view.order.isOpen && !view.session.isStranger &&
      !linkedEvent(); // an order is for several events
    const obstacle = this.#obstacle(event);
    const isBlocked = this.#isBlocked || Boolean(obstacle);
    const {words, advice} = {
      book: {words: view.swapping ? t('chooser.swap') : take, advice: anew},
      wait: {
        words: t('chooser.wait', seats),
        advice: sentences(this.#shortage(event), t('chooser.mayWait')),
      },
      buy: {words: '', advice: [t('chooser.availableNow'), ' ', howToBuy(view.session, event)]},
      nothing: {words: obstacle && t('chooser.book'), advice: obstacle || (!areMade && this.#shortage(event))},
    }[next];

    return html`
      <form class="note chooser" data-key="chooser ${keyOf(event)}" data-input="party" data-submit="chosen"
        aria-label="${t('chooser.label')}" tabindex="-1">
        <p><b>${t('chooser.heading')}</b>${!isLinked(event) && withStop(view.label(event))}</p>
        ${this.picks.render()}
        <fieldset class="best" data-key="best" ${areMade && html`disabled`}>
          ${this.#categoryField(event)}${this.#quantities(event)}${event.plan && party.seats > 1 && apartField()}
        </fieldset>
        ${types.render(parties, this.picks.map)}
        <p role="status" data-key="advice">${advice}</p>
        <p class="do" data-key="do">
          ${total(next === 'book' ? this.#items(event) : [], (name) => this.picks.map.nameOf(name))}
          ${words && html`<button class="main" data-key="${next}" ${blockedIf(isBlocked)}>${words}</button>`}
          ${mayBeginOrder && html`
            <button type="button" data-key="collect" data-do="chosenForOrder" ${blockedIf(isBlocked)}
              >${t('order.add')}</button>`}
          ${mayLackNeighbours && !areMade && this.#mayWait(event) && this.picks.couldSitTogether(party) && html`
            <button type="button" data-key="together" data-do="waitTogether" ${blockedIf(view.action.busy)}
              >${t('chooser.waitTogether', {seats: seatCount(seats.count)})}</button>`}
          <button type="button" class="quiet" data-key="leave" data-do="dismiss">${t('page.close')}</button>
        </p>
      </form>`;
  }

  /** @param {Event} event */
  #categoryField(event) {
    const {category} = this.#party(event);
    const room = (/** @type {number} */ available) => t(available > 0 ? 'chooser.left' : 'chooser.full', {available});
    const options = categoriesOf(event).map(([name, available]) => html`
      <option data-key="is ${name}" value="${name}" ${name === category && html`selected`}
        >${this.picks.map.nameOf(name) || t('chooser.numbered')}, ${room(available)}</option>`);

    return options.length > 0 && html`
      <div data-key="category">
        <label class="lab" for="category">${t('chooser.category')}</label>
        <select id="category" name="category">${options}</select>
      </div>`;
  }

  /** @param {Event} event */
  #quantities(event) {
    const remark = t('chooser.upTo', {seats: seatCount(this.view.order.roomFor(event))});
    return this.#hasQuantities(event) && this.picks.quantities.render({id: 'party', remark});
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
