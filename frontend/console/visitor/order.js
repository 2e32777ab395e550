// The order in which a customer collects seats of several events. The cluster holds it, so the page keeps nothing.

import {isolated} from '../common/bidi.js';
import {howToBuy} from '../common/buying.js';
import {bookingsHeading} from './eventlink.js';
import {seatingOf} from '../common/hall.js';
import {hallWords} from '../common/hallwords.js';
import {randomName} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {rich, t} from '../common/language.js';
import {html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {blockedIf} from '../common/parts.js';
import {merged, seatCount, seatsIn, typeWords} from '../common/seats.js';
import {ifUnchanged} from './unchanged.js';
import {keyOf, labelled} from '../common/words.js';
import {summary} from '../common/summary.js';

/** prefix begins the IDs of the console's orders. Other held orders are in a shop's checkout, and are not edited. */
const prefix = 'console-';

/** holdSeconds is how long an order is held after each change. */
const holdSeconds = 600;

/** mostItems is the cluster's limit for one order. */
const mostItems = 20;

/** lateSeconds is the remaining time below which the page offers to extend the hold. */
const lateSeconds = 180;

/** @typedef {import('../common/types.js').EventKey} EventKey */
/** @typedef {import('../common/types.js').Hold} Hold */
/** @typedef {import('../common/types.js').Item} Item */

/**
 * isOfConsole reports whether seats are in an order that was collected here.
 * @param {import('../common/types.js').Party} party
 */
export function isOfConsole({orderID = ''}) {
  return orderID.startsWith(prefix);
}

export class Order {
  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    oneMore: (button) => this.#change(button.value, 1),
    oneFewer: (button) => this.#change(button.value, -1),
    oneFewerOfType: (button) => this.#change(button.value, -1, button.dataset.kind || null),
    removeItem: (button) => this.#change(button.value, -Infinity),
    takeOut: (button) => this.#takeOut(button.value),
    extend: () => this.#sendFromSide(t('doing.extend'), this.holds),
    dropOrder: (button) => {
      this.view.claims.askToRelease(button, 'order', () => this.#sendFromSide(t('doing.releaseOrder'), []));
    },
    confirmOrder: () => this.#book(),
    toOrder: () => {
      document.querySelector('.order')?.scrollIntoView();
      focusOn('.order h2');
    },
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
  }

  /** @returns {Hold[]} one for each event and category */
  get holds() {
    const {holds} = this.view.claims;
    const id = holds.find(isOfConsole)?.orderID;
    return id ? holds.filter(({orderID}) => orderID === id) : [];
  }

  get isOpen() {
    return this.holds.length > 0;
  }

  /** @returns {boolean} whether no other event fits in */
  get isFull() {
    return this.holds.length >= mostItems;
  }

  /**
   * seatsOf returns how many seats of an event the order has.
   * @param {EventKey} event
   */
  seatsOf(event) {
    return seatsIn(this.holds.filter((hold) => keyOf(hold) === keyOf(event)));
  }

  /**
   * roomFor returns how many more seats of an event one customer may have.
   * @param {import('../common/types.js').Captioned} event
   */
  roomFor(event) {
    const {seatsPerCustomer = 1} = {...this.view.termsOf(event), ...event};
    const held = this.view.claims.holds.filter((hold) => keyOf(hold) === keyOf(event));
    const booking = this.view.bookingOf(event);
    return seatsPerCustomer - seatsIn(booking ? [booking, ...held] : held);
  }

  /**
   * placesOf returns the seat numbers that the order has of an event and category.
   * @param {Item} item
   */
  placesOf(item) {
    return this.holds.find((hold) => itemKey(hold) === itemKey(item))?.places ?? [];
  }

  /**
   * add holds more seats of an event, and begins an order if there is none.
   * @param {Item[]} added
   */
  add(added) {
    return this.#hold(t('doing.add', {event: this.#label(added)}), joined(this.holds, added));
  }

  /**
   * bookAtOnce books seats of an event in an order, because only an order can specify seats and types, or add to a
   * booking. An order from the console or the counter grows. Other seats get a new order beside them.
   * @param {Item[]} added
   */
  bookAtOnce(added) {
    const {view} = this;
    const [first] = added;
    const tickets = view.bookingOf(first)?.tickets ?? [];
    const ours = tickets.filter((ticket) => isOfConsole(ticket) || ticket.orderID?.startsWith('counter-'));
    const id = (ours.find(({category}) => category === first.category) ?? ours[0])?.orderID;
    const booked = id ? this.#bookedIn(id) : [];

    const placed = added.map((item) => {
      const grows = booked.some((other) => itemKey(other) === itemKey(item)); // then the cluster finds neighbours
      return item.places || grows ? item : {...item, places: view.chooser.picks.besideOwned(item)};
    });
    const body = {items: joined(booked, placed).map(plainItem)};
    return this.#put(t('doing.book', {event: this.#label(added)}), id, body, booked, 'booked');
  }

  /**
   * bookHeld books the seats of a hold that is not in an order, as a new order.
   * @param {Item} item
   */
  bookHeld(item) {
    const doing = t('doing.book', {event: this.#label([item])});
    return this.#put(doing, undefined, {items: [plainItem(item)]}, [], 'booked');
  }

  /**
   * put changes an order, unless it differs from what the page shows. Without an ID, it creates one. No ID is used for
   * two new orders, because the second request would replace the seats of the first.
   * @param {string} doing
   * @param {string | undefined} id
   * @param {object} body
   * @param {Item[]} shown
   * @param {string} shownState
   */
  #put(doing, id, body, shown, shownState) {
    const steps = {...ifUnchanged(this.view, id, shown, shownState), creates: !id};
    return this.view.send(doing, 'PUT', `orders/${encodeURIComponent(id ?? prefix + randomName())}`, body, steps);
  }

  /**
   * @param {string} id of an order
   * @returns {Item[]} with their seat numbers in the order of the tickets
   */
  #bookedIn(id) {
    const seats = this.view.schedule.value?.bookings.flatMap(({eventType, eventID, tickets}) => {
      return tickets.filter(({orderID}) => orderID === id).map((ticket) => ({...ticket, eventType, eventID}));
    });
    return merged(seats ?? [], itemKey);
  }

  /** @param {Item[]} items of one event */
  #label(items) {
    const [{eventType, eventID, category}] = items;
    return this.view.label({eventType, eventID}, {seats: seatsIn(items), category: items[1] ? undefined : category});
  }

  /**
   * @param {string} key of an item
   * @param {number} difference in seats
   * @param {string | null} [type] of the seat to remove, if the item has several; otherwise its last seat goes
   */
  #change(key, difference, type) {
    const item = this.holds.find((hold) => itemKey(hold) === key);
    const removed = type === undefined ? Infinity : item?.ticketTypes?.lastIndexOf(type) ?? -1;
    if (!item || removed < 0) {
      return undefined;
    }

    // The last seat number goes in any case, so that the party stays together.
    const seats = Math.max(seatsIn([item]) + difference, 0);
    const ticketTypes = item.ticketTypes?.filter((_, index) => index !== removed).slice(0, seats);
    const resized = {...item, seats, places: item.places?.slice(0, seats), ticketTypes};
    const items = this.holds.map((hold) => hold === item ? resized : hold).filter((one) => one.seats !== 0);
    const label = this.view.label(item, {category: item.category});
    return this.#sendFromSide(t(seats > 0 ? 'doing.hold' : 'doing.remove', {count: seats, event: label}), items);
  }

  /** @param {string} key of an event */
  async #takeOut(key) {
    const taken = this.holds.find((hold) => keyOf(hold) === key);
    if (taken) {
      this.view.askedAt = key;
      const doing = t('doing.remove', {event: this.view.label(taken)});
      await this.#hold(doing, this.holds.filter((hold) => keyOf(hold) !== key));
      catchFocus(`.ev button[value="${key}"]`);
    }
  }

  /**
   * @param {string} doing
   * @param {Item[]} items
   */
  async #sendFromSide(doing, items) {
    this.view.askedAt = '';
    await this.#hold(doing, items);
    catchFocus('.order h2');
    catchFocus(bookingsHeading);
  }

  /**
   * hold replaces the items of the held order. If there are none, it releases the order.
   * @param {string} doing
   * @param {Item[]} items
   */
  #hold(doing, items) {
    const {view, holds} = this;
    if (items.length > 0) {
      return this.#put(doing, this.#id, {items: items.map(plainItem), holdSeconds}, holds, 'held');
    }
    const steps = ifUnchanged(view, this.#id, holds);
    return this.isOpen && view.send(doing, 'DELETE', `${this.#path()}?state=held`, undefined, steps);
  }

  async #book() {
    const {holds, view} = this;
    const showTickets = () => {
      view.tickets.open(holds.map(keyOf));
      return {title: t('order.booked')};
    };

    view.askedAt = '';
    const steps = {...ifUnchanged(view, this.#id, holds), report: showTickets};
    await view.send(t('doing.bookOrder'), 'PUT', this.#path(), {items: holds.map(plainItem)}, steps);
  }

  /** @returns {string | undefined} */
  get #id() {
    return this.holds[0]?.orderID;
  }

  #path() {
    return `orders/${encodeURIComponent(this.#id ?? '')}`;
  }

  render() {
    const {holds, view} = this;
    if (holds.length === 0) {
      return false;
    }

    const seats = seatsIn(holds);
    const blocked = blockedIf(view.action.busy);
    const isLate = view.claims.secondsLeft(holds[0]) < lateSeconds;
    const mayExtend = isLate && !holds.some((hold) => view.forbidsHolding(hold));
    const book = holds.some((hold) => view.needsShop(hold)) ?
      html`<span>${t('order.removePaid')}</span>` :
      html`<button class="main" data-key="book" data-do="confirmOrder" ${blocked}
        >${t('seats.book', {count: seats})}</button>`;

    return html`
      <section class="order" data-key="order">
        <div class="head">
          <h2 tabindex="-1">${view.bookingFor ? `Order for ${whoIs(view.bookingFor)}` : t('order.heading')}</h2>
          <span class="soft">${seatCount(seats)}</span>
        </div>
        <ul class="claims">${holds.map((hold) => this.#item(hold))}</ul>
        ${this.isFull && html`<p class="claim" data-key="full">${t('order.fullAdvice')}</p>`}
        <p class="claim">${rich('hold.held', {time: view.claims.timeLeft(holds[0])})}</p>
        <p class="small soft">
          ${t(view.session.actsForOthers ? 'order.timer' : 'order.limitedTimer', {minutes: holdSeconds / 60})}
        </p>
        <p class="row">
          ${book}
          ${mayExtend && html`<button data-key="extend" data-do="extend" ${blocked}>${t('order.extend')}</button>`}
          <button class="quiet" data-key="drop" data-do="dropOrder" ${blocked}>${t('order.release')}</button>
        </p>
        ${view.question.render('order')}
      </section>`;
  }

  /** @param {Hold} hold */
  #item(hold) {
    const {view} = this;
    const {seats = 1, category} = hold;
    const label = view.label(hold, {category});
    // One more seat would lose the picked seats, and have no type.
    const hasAll = this.roomFor(hold) < 1 || Boolean(hold.places || hold.ticketTypes);

    const step = (/** @type {string} */ name, /** @type {string} */ words, sign = '', isAtEnd = false) => html`
      <button data-do="${name}" value="${itemKey(hold)}" aria-label="${labelled(words, label)}"
        ${blockedIf(view.action.busy || isAtEnd)}>${sign}</button>`;
    const kind = view.session.halls.labelOf(hold, category);
    const party = html`<b>${[seatCount(seats), kind].filter(Boolean).join(', ')}</b>`;
    const steps = [
      step('oneFewer', t('order.oneFewer'), '−', seats === 1), party, step('oneMore', t('order.oneMore'), '+', hasAll),
    ];

    // With several types, "one fewer" would have to guess who isn't coming.
    const types = [...new Set(hold.ticketTypes)];
    const isMixed = types.length > 1 && !view.forbidsHolding(hold);
    const removals = types.map((type) => {
      const words = t('order.oneFewerOfType', {type: isolated(type ?? hallWords.noType)});
      return html`
        <button class="quiet" data-do="oneFewerOfType" value="${itemKey(hold)}" data-kind="${type}"
          aria-label="${labelled(words, label)}" ${blockedIf(view.action.busy)}>${words}</button>`;
    });

    return html`
      <li data-key="${itemKey(hold)}">
        ${summary(view.session, hold)}
        ${hold.places && html`<p data-key="places">${seatingOf(hold)}</p>`}
        ${hold.ticketTypes && html`<p data-key="types">${typeWords(hold)}</p>`}
        ${isMixed && html`<p class="do" data-key="removals">${removals}</p>`}
        ${view.needsShop(hold) && html`<p data-key="paid">${howToBuy(view.session, hold)}</p>`}
        <p class="steps" data-key="steps">
          <span>${(seats === 1 && hasAll) || isMixed || view.forbidsHolding(hold) ? party : steps}</span>
          <button class="quiet" data-do="removeItem" value="${itemKey(hold)}" ${blockedIf(view.action.busy)}
            aria-label="${t('order.removeEvent', {event: label})}">${t('order.remove')}</button>
        </p>
      </li>`;
  }

  /** renderBar keeps the time on the screen wherever the customer has scrolled. */
  renderBar() {
    const {holds, view} = this;
    return holds.length > 0 && html`
      <div class="orderbar" data-key="orderbar">
        <p><b>${t('seats.held', {count: seatsIn(holds)})}</b> ${view.claims.timeLeft(holds[0])}</p>
        <button data-do="toOrder">${t('order.goTo')}</button>
      </div>`;
  }
}

/**
 * joined returns the items of an order with further seats.
 * @param {Item[]} items
 * @param {Item[]} added
 */
function joined(items, added) {
  return merged([...items, ...added], itemKey).map((item) => {
    return {...item, apart: added.find((one) => itemKey(one) === itemKey(item))?.apart};
  });
}

/** @param {Item} item */
function itemKey(item) {
  return `${keyOf(item)}/${item.category ?? ''}`;
}

/**
 * plainItem returns only the fields that a request accepts. If some seats have no number yet, the cluster chooses all.
 * @param {Item} item
 */
export function plainItem({eventType, eventID, seats, category, places, apart, ticketTypes}) {
  const picked = places?.length === seats ? places : undefined;
  return {eventType, eventID, seats, category, places: picked, apart, ticketTypes};
}
