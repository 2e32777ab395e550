// The panel in which a manager sells seats of an event, and hands their tickets over.

import {appointment, headingOf} from '../common/captions.js';
import {CustomerField, newWalkIn} from './customerfield.js';
import {isSplit, placeWords} from '../common/hall.js';
import {handout} from './handout.js';
import {customerPath, orderPath, randomName} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {blockedIf, loaded, note} from '../common/parts.js';
import {Passes} from '../common/passes.js';
import {Picks, apartField} from '../common/picks.js';
import {mostSeats, total} from '../common/quantities.js';
import {Reseating} from './reseating.js';
import {aSeat, freeByCategory, merged, seatsIn, typeWords} from '../common/seats.js';
import {typesToJoinWith} from '../common/waittypes.js';
import {count, keyOf} from '../common/words.js';
import {paces} from '../common/polling.js';

/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {import('../common/types.js').Booking} Booking */
/** @typedef {{customer: string, orderID: string}} Sale */
/**
 * @typedef {{customer: string, typed: string, seats: number}} Excess A sale that exceeds the event's limit for one
 * customer. typed is what the clerk has entered for that customer.
 */

/**
 * CounterPanel sells with an order, so the seats of several categories are booked together or not at all. Each sale
 * has a fresh order ID, so it can never replace another one.
 */
export class CounterPanel {
  /** @type {Sale | undefined} the one whose tickets are shown */
  sold = undefined;
  /** walkIn is the ID for the next customer without a name. */
  #walkIn;
  /** @type {Excess | undefined} the one that the clerk is asked about */
  #asked = undefined;
  /** @type {Excess | undefined} the one that the clerk has allowed. It survives a rejection for another reason. */
  #allowed = undefined;
  /** rejection is the error code of the last sale, until its customer has joined the waiting list. */
  #rejection = '';

  /** @type {Load<boolean, {event: Event}>} */
  current = new Load(always, (_, signal) => this.view.session.api.get(this.former.path, {}, signal));
  /** @type {Load<Sale, {order: {orderID: string, items: Booking[]}}>} */
  receipt = new Load(() => this.sold, ({customer, orderID}, signal) => {
    return this.view.session.api.get(orderPath(customer, orderID), {}, signal);
  });

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    sell: (form) => this.#sell(form),
    exceedLimit: ({form}) => {
      this.#allowed = this.#asked;
      focusOn('[data-key=sell] .main');
      return this.#sell(form);
    },
    keepLimit: () => {
      this.#asked = undefined;
      focusOn('[data-key=sell] .main');
    },
    wait: ({form}) => this.#wait(form),
    print: () => print(),
    nextSale: () => {
      this.sold = undefined;
      this.view.action.dismiss();
    },
    back: () => this.former.comeBack(),
  };

  /** @param {import('./eventpanel.js').EventPanel} former */
  constructor(former) {
    this.former = former;
    this.view = former.view;
    this.key = former.key;
    this.#walkIn = newWalkIn(this.view.session.homeCity);
    this.buyer = new CustomerField(this.view.session, 'buyer');
    this.passes = new Passes(this.view.session, () => this.#bookings());
    this.picks = new Picks(this.view.session, {
      action: this.view.action,
      event: () => this.#event,
      most: () => mostSeats,
    });
    this.reseating = new Reseating(former, this.picks.occupancy);
    this.picks.usher = this.reseating;
    Object.assign(this.handlers, this.buyer.handlers, this.picks.handlers, this.reseating.handlers);
    this.#resetNumbers();
  }

  /** @returns {Event} */
  get #event() {
    return this.current.value?.event ?? this.former.shown;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.current.watch(paces.staff, signal);
    this.picks.watch(signal);
    this.reseating.watch(signal);
    this.receipt.watch(paces.staff, signal);
    this.passes.pictures.once(signal);
  }

  /** @returns {Booking[]} the event with the tickets of the sale, once they are known */
  #bookings() {
    const {order} = this.receipt.value ?? {};
    const tickets = order?.items.filter((item) => keyOf(item) === this.key).flatMap(({category, tickets: all = []}) => {
      return all.map((ticket) => ({...ticket, category, orderID: order.orderID}));
    });
    return tickets ? [{...this.#event, tickets}] : [];
  }

  /** @returns {string[]} the categories that have fields. An event without any has the empty name. */
  #categories() {
    const names = this.picks.inPlanOrder([...freeByCategory(this.#event).keys()]);
    return names.length > 0 ? names : [''];
  }

  /** resetNumbers proposes one seat, unless the clerk has to choose a category. */
  #resetNumbers() {
    const [first, second] = this.#categories();
    this.picks.quantities.reset(second === undefined ? 1 : 0, first);
  }

  /** @returns {import('../common/types.js').Party[]} what the button sells, and the summary shows */
  #parties() {
    return this.picks.areMade ? this.picks.parties : this.#counted();
  }

  /** counted returns the seats that were entered. */
  #counted() {
    return this.#categories().map((category) => {
      return {category: category || undefined, ...this.picks.quantities.partyIn(category)};
    }).filter(({seats}) => seats > 0);
  }

  /** obstacle says why the wanted seats cannot be sold, if that is known. */
  #obstacle() {
    if (this.view.action.isInDoubt) {
      return 'The last request has not been confirmed.';
    }

    const seats = seatsIn(this.#parties());
    if (seats > mostSeats) {
      return `One sale can have at most ${mostSeats} seats. Split the sale.`;
    }
    if (this.picks.areMade) {
      return seats > 0 ? '' : 'Choose at least one seat.';
    }
    return this.picks.quantities.obstacle(this.#categories());
  }

  /** @param {HTMLFormElement} form */
  async #sell(form) {
    const named = !this.view.action.busy && this.buyer.read();
    if (!named || this.#obstacle()) {
      return;
    }

    const {view} = this;
    const {eventType, eventID} = this.#event;
    const apart = new FormData(form).has('apart') || undefined;
    const customer = named.customer || this.#walkIn;
    const sale = {customer, orderID: `counter-${randomName()}`};
    const {typed} = this.buyer;
    const items = this.#parties().map((party) => ({eventType, eventID, ...party, apart}));

    const seats = seatsIn(items);
    const overLimit = (this.#allowed?.customer === customer && seats <= this.#allowed.seats) || undefined;
    this.#asked = undefined;
    this.#rejection = '';
    const walkIn = this.#walkIn;
    this.#walkIn = newWalkIn(view.session.homeCity);

    const what = `${aSeat(seats)} to ${whoIs(customer)}`;
    await view.send({
      what: `Selling ${what}`,
      method: 'PUT',
      path: orderPath(customer, sale.orderID),
      body: {items, overLimit},
      creates: true,
      memo: {customer, sale},
      check: named.check,
      refused: (failure) => {
        // A panel that was left cannot ask, so the view shows the rejection.
        const asks = failure.code === 'too_many_seats' && !overLimit && view.panel === this;
        this.#asked = asks ? {customer, typed, seats} : undefined;
        this.#rejection = failure.code;
        this.#walkIn = walkIn; // the sale had no effect, and what the clerk allows is for this customer
        return asks || this.picks.refused(failure);
      },
      done: async (/** @type {{order: {items: Booking[]}}} */ {order}) => {
        // The clerk may have opened the counter again while waiting, and be entering the same sale again.
        const {panel} = view;
        await (panel instanceof CounterPanel && panel.key === this.key ? panel : this).showSale(sale);

        const splits = order.items.filter(({places = []}) => isSplit(this.picks.occupancy.hall, places));
        const warnings = splits.map(({places}) => `Not together: ${placeWords(places)}. `);
        const types = typeWords(merged(items, () => '')[0]); // the clerk charges by these
        const text = `${warnings.join('')}${types && `${types}. `}The order ID is ${sale.orderID}.`;
        return {title: `Sold ${what}.`, text};
      },
    });
  }

  /**
   * showSale replaces the form with the tickets of a sale.
   * @param {Sale} sale
   */
  async showSale(sale) {
    this.reseating.close();
    this.picks.reset();
    this.buyer.reset();
    this.sold = sale;
    this.#allowed = undefined;
    this.#resetNumbers();
    await this.receipt.refresh();
    if (this.view.panel === this) {
      focusOn('[data-do=print]');
    }
  }

  /** waitingParty returns the seats of a sale that has found no room, if a waiting list takes them. */
  #waitingParty() {
    const {action, session} = this.view;
    const lacksRoom = !action.busy && ['not_together', 'event_full'].includes(this.#rejection);
    const isOnSale = session.salesOf(this.#event) === 'open';
    const parties = this.#counted();
    const mayWait = lacksRoom && isOnSale && !this.picks.areMade && parties.length === 1;
    const isInLimit = seatsIn(parties) <= (this.#event.seatsPerCustomer ?? 1); // only an order can exceed it
    return mayWait && isInLimit &&
      (this.#rejection === 'event_full' || this.picks.couldSitTogether(parties[0])) && parties[0];
  }

  /** @param {HTMLFormElement} form */
  async #wait(form) {
    const party = this.#waitingParty();
    const named = this.buyer.read('Enter a name to add the customer to the waiting list.');
    if (!party || !named) {
      return;
    }

    const {customer, check} = named;
    const {eventType, eventID} = this.#event;
    const apart = new FormData(form).has('apart') || !this.picks.couldSitTogether(party) || undefined;
    const ticketTypes = await typesToJoinWith(this.view.session, customer, this.#event, party.ticketTypes);
    await this.view.send({
      what: `Adding ${whoIs(customer)} to the waiting list`,
      method: 'POST',
      path: `${customerPath(customer)}/waits`,
      body: {eventType, eventID, seats: party.seats, category: party.category || undefined, apart, ticketTypes},
      memo: {customer},
      check,
      done: ({wait}) => {
        this.#rejection = '';
        form.reset();
        this.buyer.reset();
        this.#resetNumbers();
        focusOn('[name=seats]');
        const entry = `${aSeat(party.seats)}, at position ${wait.position}`;
        return {title: `${whoIs(customer)} is on the waiting list for ${entry}.`};
      },
    });
  }

  render() {
    const event = this.#event;
    const name = headingOf(this.view.session, event);
    return html`
      <div class="panel ${event.plan && !this.sold && 'broad counter'}" data-key="counter">
        <div class="head">
          <h2 tabindex="-1">Sell at the counter</h2>
          <button class="quiet" data-do="back">Back</button>
        </div>
        <p class="fact"><b><bdi>${name}</bdi></b><span>${appointment(event)}</span></p>
        ${this.current.failure && loaded(this.current, 'the event', () => false)}
        ${this.sold ? this.#tickets(this.sold) : this.#form(event)}
      </div>`;
  }

  /** @param {Sale} sale */
  #tickets({customer}) {
    const next = html`<button data-do="nextSale">Next sale</button>`;
    if (this.receipt.failure?.code === 'order_not_found') {
      const title = 'This order has since been cancelled.';
      return note({key: 'cancelled', title, text: 'It has no valid tickets.', refused: true, buttons: next});
    }
    return html`
      ${loaded(this.receipt, 'the tickets', () => handout(this.passes, customer, next))}
      ${!this.receipt.value && html`<p data-key="next">${next}</p>`}`;
  }

  /**
   * question gives the focus to the harmless button, so that a key that is pressed twice sells nothing.
   * @param {Excess} excess
   */
  #question({customer, seats}) {
    const limit = count(this.#event.seatsPerCustomer ?? 1, 'seat');
    return note({
      key: 'limit',
      title: `Sell ${aSeat(seats)} over the limit?`,
      text: html`With this sale, ${whoIs(customer)} would have more than the ${limit} allowed per customer.
        The limit stays the same for everyone else.`,
      buttons: html`
        <button type="button" class="main" data-do="exceedLimit">Yes, sell over the limit</button>
        <button type="button" class="quiet" data-do="keepLimit" autofocus>Go back</button>`,
    });
  }

  /** @param {Event} event */
  #form(event) {
    const parties = this.#parties();
    const obstacle = this.#obstacle();

    // With several categories, the fields appear only once the seating plan has given their order. They must not then
    // take the focus from a name that is being typed.
    const hasOrder = this.#categories().length === 1 || !this.picks.occupancy.isLoading;
    const takesFocus = !document.activeElement?.closest('.customer');
    const asked = this.#asked;
    const rows = this.#categories().map((category, index) => {
      const available = freeByCategory(event).get(category) ?? event.available;
      const isUnplaced = this.picks.occupancy.hall?.categories.has(category) === false;
      const left = available > 0 ? `${available.toLocaleString('en')} left` : 'full';
      return this.picks.quantities.render({
        id: `sell${index}`,
        category,
        name: this.picks.map.nameOf(category),
        remark: isUnplaced ? `${left}, unnumbered` : left,
        takesFocus: index === 0 && takesFocus,
      });
    });

    return html`
      <form class="fields" data-key="sale" data-submit="sell">
        <fieldset class="opts counted" data-key="counted" ${this.picks.areMade && html`disabled`}>
          ${hasOrder && rows}${event.plan && apartField()}
        </fieldset>
        ${event.plan && html`<div data-key="map">${this.picks.render()}${this.reseating.render()}</div>`}
        ${this.picks.types.render(parties, this.picks.map)}
        ${this.buyer.render('Customer name or ID (leave empty for a walk-in)')}
        ${event.paid && html`<p class="small soft" data-key="paid">This is a paid event. Take payment first.</p>`}
        ${!obstacle && asked?.seats === seatsIn(parties) && asked.typed === this.buyer.typed && this.#question(asked)}
        <p class="row ${event.plan && 'submit'}" data-key="sell">
          ${total(obstacle ? [] : parties, (name) => this.picks.map.nameOf(name))}
          <button class="main" ${blockedIf(this.view.action.busy || obstacle !== '')}
            >Sell ${obstacle ? 'seats' : aSeat(seatsIn(parties))}</button>
          ${this.#waitingParty() && html`
            <button type="button" data-key="wait" data-do="wait">Add to the waiting list</button>`}
          <span class="small soft" role="status">${obstacle}</span>
        </p>
      </form>`;
  }
}
