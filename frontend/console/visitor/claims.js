// A customer's claims to seats that are not booked yet: holds, held orders, offers, and waiting-list entries.

import {howToBuy} from '../common/buying.js';
import {duration} from '../common/captions.js';
import {bookingsHeading, isLinked} from './eventlink.js';
import {groupBy} from '../common/groups.js';
import {seatingOf} from '../common/hall.js';
import {HoldTypes} from './holdtypes.js';
import {catchFocus} from '../common/input.js';
import {signInFirst} from './intent.js';
import {rich, t} from '../common/language.js';
import {html} from '../common/markup.js';
import {plainItem} from './order.js';
import {blockedIf} from '../common/parts.js';
import {summary} from '../common/summary.js';
import {ifUnchanged} from './unchanged.js';
import {typesToJoinWith} from '../common/waittypes.js';
import {eventOf, keyOf, labelled} from '../common/words.js';

/** @typedef {import('../common/types.js').EventKey} EventKey */
/** @typedef {import('../common/types.js').Hold} Hold */
/** @typedef {import('../common/types.js').Wait} Wait */
/** @typedef {'row' | 'ticket'} Place The position of a button. */

const main = html`class="main" `;
const quiet = html`class="quiet"`;

/** Claims is the part of the customer's view that joins and leaves lists, and books and releases holds. */
export class Claims {
  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    join: (button) => {
      const event = eventOf(button.value);
      this.view.askedAt = button.value;
      return this.view.asksForSeats(event) || this.join(event);
    },
    leave: (button) => {
      const {value: key, dataset: {place}} = button;
      this.view.question.ask(button, {
        at: `${place} ${key}`,
        title: t('wait.askLeave', {position: this.waitOn(eventOf(key))?.position}),
        text: t('wait.leaveWarning'),
        yes: t('wait.yesLeave'),
        act: () => this.#leave({key, place}),
      });
    },
    take: (button) => this.#take(eventOf(button.value)),
    // A notice is far from the fields for ticket types, so it leads there first.
    accept: (button) => this.types.ask(eventOf(button.value)) || this.#take(eventOf(button.value)),
    release: (button) => {
      const key = button.value;
      const release = () => this.#sendFromSide('doing.release', 'DELETE', `holds/${key}`, eventOf(key));
      this.askToRelease(button, key, release);
    },
    takeOrder: (button) => this.#bookOrder(button.value),
    releaseOrder: (button) => {
      const id = button.value;
      const doing = this.#ofOrder(id, 'doing.releaseOrder', 'doing.releaseNamedOrder');
      this.askToRelease(button, `order ${id}`, () => this.#sendOrder(doing, id, 'DELETE', '?state=held'));
    },
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
    this.types = new HoldTypes(view);
    Object.assign(this.handlers, this.types.handlers);
  }

  /** @returns {Hold[]} */
  get holds() {
    return this.view.schedule.value?.holds ?? [];
  }

  /** @returns {Wait[]} */
  get waits() {
    return this.view.schedule.value?.waits ?? [];
  }

  /** @param {EventKey} event */
  holdOn(event) {
    return this.holds.find((hold) => keyOf(hold) === keyOf(event));
  }

  /** @param {EventKey} event */
  waitOn(event) {
    return this.waits.find((wait) => keyOf(wait) === keyOf(event));
  }

  /**
   * @param {HTMLButtonElement} button
   * @param {string} at
   * @param {() => unknown} act
   */
  askToRelease(button, at, act) {
    const words = {title: t('hold.askRelease'), text: t('hold.releaseWarning'), yes: t('hold.yesRelease')};
    this.view.question.ask(button, {...words, at, act});
  }

  /**
   * @param {EventKey} event
   * @param {import('../common/types.js').Party} [party] if there was a choice
   */
  async join(event, party) {
    if (this.view.action.busy) {
      return;
    }
    if (this.view.session.isStranger) {
      signInFirst(this.view, {event, parties: party ? [party] : [], waits: true});
      return;
    }

    const ticketTypes = await typesToJoinWith(this.view.session, this.view.customer, event, party?.ticketTypes);
    const body = {eventType: event.eventType, eventID: event.eventID, ...party, ticketTypes};
    await this.view.send(t('doing.join', {event: this.view.label(event, party)}), 'POST', 'waits', body);
    catchFocus(`.ev button[value="${keyOf(event)}"]`);
    catchFocus(bookingsHeading);
  }

  /** @param {EventKey} event of a hold that is not in an order */
  async #take(event) {
    const hold = this.holdOn(event);
    if (hold && this.types.areNeeded(hold)) {
      await this.types.book(hold);
    } else {
      await this.#sendFromSide('doing.book', 'POST', 'bookings', event);
    }
    this.view.tickets.openIfJustBooked(event);
  }

  /**
   * bookOrder confirms a held order with the items that the page shows.
   * @param {string} id
   */
  #bookOrder(id) {
    const items = this.holds.filter(({orderID}) => orderID === id).map(plainItem);
    return this.#sendOrder(this.#ofOrder(id, 'doing.bookOrder', 'doing.bookNamedOrder'), id, 'PUT', '', {items});
  }

  /**
   * ofOrder returns a text about an order, which has its ID unless that means nothing to the user.
   * @param {string} id
   * @param {TextKey} plain
   * @param {TextKey} named
   */
  #ofOrder(id, plain, named) {
    return t(this.view.session.hidesIDs ? plain : named, {id});
  }

  /**
   * @param {string} doing
   * @param {string} id of the order
   * @param {string} method
   * @param {string} query
   * @param {object} [body]
   */
  async #sendOrder(doing, id, method, query, body) {
    this.view.askedAt = '';
    const steps = ifUnchanged(this.view, id, this.holds.filter(({orderID}) => orderID === id));
    await this.view.send(doing, method, `orders/${encodeURIComponent(id)}${query}`, body, steps);
    catchFocus(bookingsHeading);
  }

  /** @param {{key: string, place: Place}} leaving */
  async #leave({key, place}) {
    if (place === 'ticket') {
      await this.#sendFromSide('doing.leave', 'DELETE', `waits/${key}`, eventOf(key));
      return;
    }

    this.view.askedAt = key;
    await this.view.send(t('doing.leave', {event: this.view.label(eventOf(key))}), 'DELETE', `waits/${key}`);
    catchFocus(`.ev button[value="${key}"]`);
  }

  /**
   * @param {TextKey} doing
   * @param {string} method
   * @param {string} path below the customer's
   * @param {EventKey} event
   */
  async #sendFromSide(doing, method, path, event) {
    this.view.askedAt = '';
    const body = method === 'POST' ? event : undefined;
    await this.view.send(t(doing, {event: this.view.label(event)}), method, path, body);
    catchFocus(bookingsHeading);
  }

  /** @param {EventKey} event */
  joinButton(event) {
    return this.#button('join', t('wait.join'), event);
  }

  /**
   * @param {EventKey} event
   * @param {Place} place
   */
  leaveButton(event, place) {
    const style = place === 'ticket' && quiet;
    return this.#button('leave', t('wait.leave'), event, html`${style} data-place="${place}"`);
  }

  /**
   * @param {string} name
   * @param {string} words
   * @param {EventKey} event
   * @param {unknown} [attributes]
   */
  #button(name, words, event, attributes) {
    return html`
      <button data-do="${name}" value="${keyOf(event)}" ${attributes} ${blockedIf(this.view.action.busy)}
        aria-label="${labelled(words, this.view.label(event))}">${words}</button>`;
  }

  /**
   * standing returns the text for an event's row about the customer's order, hold or waiting-list entry.
   * @param {EventKey} event
   */
  standing(event) {
    const hold = this.holdOn(event);
    const wait = this.waitOn(event);
    const collected = this.view.order.seatsOf(event);
    if (collected > 0) {
      return html`<span class="claim">${t('order.collected', {seats: collected})}</span>`;
    }
    if (hold) {
      return html`
        <span class="claim">${rich(hold.offer ? 'hold.offered' : 'hold.held', {time: this.timeLeft(hold)})}</span>`;
    }
    return wait && html`<span class="claim">${positionOf(wait)}</span>`;
  }

  /**
   * question asks before the customer leaves a waiting list, beside the button that was pressed.
   * @param {EventKey} event
   * @param {Place} place
   */
  question(event, place) {
    return this.waitOn(event) && this.view.question.render(`${place} ${keyOf(event)}`);
  }

  /**
   * timeLeft counts down. A hold is live until the cluster ends it, so its buttons stay when the time is over.
   * @param {Hold} hold
   */
  timeLeft(hold) {
    const seconds = this.secondsLeft(hold);
    const words = seconds >= 1 ? t('hold.timeLeft', {time: duration(seconds)}) : t('hold.expiring');
    return html`<time role="timer" datetime="${hold.expires}">${words}</time>`;
  }

  /** @param {Hold} hold */
  secondsLeft({expires}) {
    return (Date.parse(expires) - this.view.session.api.clock.now()) / 1000;
  }

  /** renderHolds has an entry for each hold, and one for all the items of a shop's order. */
  renderHolds() {
    const collected = this.view.order.holds;
    const groups = groupBy(this.holds.filter((hold) => !collected.includes(hold)), entryKey);
    const entries = groups.filter((holds) => holds.some((hold) => this.view.concerns(hold))).map((holds) => {
      const [first] = holds;
      const kind = first.orderID && !this.view.session.hidesIDs ? 'hold.ofOrder' : 'hold.held';
      const values = {id: first.orderID, time: this.timeLeft(first)};
      return html`
        <li data-key="${entryKey(first)}">
          ${holds.map((hold) => this.#item(hold))}
          <p class="claim">${rich(first.offer ? 'hold.fromWaitingList' : kind, values)}</p>
          ${this.types.render(first)}
          ${this.view.question.render(entryKey(first)) || this.#holdButtons(holds)}
        </li>`;
    });
    return section('holds', t('hold.heading'), entries);
  }

  /** @param {Hold[]} holds one, or those of an order */
  #holdButtons(holds) {
    const [hold] = holds;
    const {orderID} = hold;
    const ofOrder = (/** @type {string} */ name, /** @type {string} */ words, /** @type {string} */ style) => html`
      <button class="${style}" data-do="${name}" value="${orderID}" ${blockedIf(this.view.action.busy)}
        ${!this.view.session.hidesIDs && html`aria-label="${words} ${orderID}"`}>${words}</button>`;

    const take = orderID ?
      ofOrder('takeOrder', t('order.book'), 'main') :
      this.#button('take', t('hold.book'), hold, [main, blockedIf(this.types.obstacle(hold) !== '')]);
    const release = orderID ?
      ofOrder('releaseOrder', t('order.release'), 'quiet') :
      this.#button('release', t('hold.release'), hold, quiet);

    const needsShop = holds.some((one) => this.view.needsShop(one));
    const pay = html`<span>${t('hold.needsPayment')} ${howToBuy(this.view.session, this.view.listed(hold))}</span>`;
    return html`<p class="row">${needsShop ? pay : take}${release}</p>`;
  }

  renderWaits() {
    const waits = this.waits.filter((wait) => this.view.concerns(wait));
    return section('waits', t('wait.heading'), waits.map((wait) => html`
      <li data-key="${keyOf(wait)}">
        ${this.#item(wait)}
        <p class="claim">${positionOf(wait)}</p>
        ${this.question(wait, 'ticket') || html`<p class="do">${this.leaveButton(wait, 'ticket')}</p>`}
      </li>`));
  }

  /** @param {Hold | Wait} claim */
  #item(claim) {
    const party = this.view.session.halls.partyOf(claim, {...claim, orderID: undefined});
    return html`
      <div class="item">
        ${!isLinked(claim) && summary(this.view.session, claim)}
        ${party && html`<p>${party}</p>`}
        ${claim.places && html`<p>${seatingOf(claim)}</p>`}
      </div>`;
  }
}

/**
 * @param {string} name
 * @param {string} heading
 * @param {unknown[]} entries
 */
function section(name, heading, entries) {
  return entries.length > 0 && html`
    <section class="${name}" data-key="${name}">
      <div class="head"><h2>${heading}</h2><span class="soft">${entries.length}</span></div>
      <ul class="claims">${entries}</ul>
    </section>`;
}

/** @param {Hold} hold */
function entryKey(hold) {
  return hold.orderID ? `order ${hold.orderID}` : keyOf(hold);
}

/** @param {Wait} wait */
function positionOf({position}) {
  return t('wait.position', {position});
}
