// The choice of ticket types for a hold that is not in an order, such as an offer from a waiting list.

import {bookingsHeading} from './eventlink.js';
import {catchFocus, focusOn} from '../common/input.js';
import {t} from '../common/language.js';
import {html} from '../common/markup.js';
import {Quantities, total} from '../common/quantities.js';
import {seatCount} from '../common/seats.js';
import {rememberedTypes} from '../common/waittypes.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').EventKey} EventKey */
/** @typedef {import('../common/types.js').Hold} Hold */

/** HoldTypes books such a hold as an order, because a plain booking cannot specify types. */
export class HoldTypes {
  /** @type {Map<string, Quantities>} by choiceKey */
  #choices = new Map();

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    holdType: (control) => this.#choices.get(control.closest('[data-hold]').dataset.hold)?.change(control),
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
  }

  /**
   * areNeeded reports whether booking a hold has to ask for types.
   * @param {Hold} hold
   */
  areNeeded(hold) {
    return !hold.orderID && !this.view.needsShop(hold) && this.#offered(hold).length > 0;
  }

  /** @param {Hold} hold */
  #offered(hold) {
    return (this.view.listed(hold) ?? this.view.termsOf(hold)).ticketTypes ?? [];
  }

  /** @param {Hold} hold */
  #choiceFor(hold) {
    const key = choiceKey(hold);
    let choice = this.#choices.get(key);
    if (!choice) {
      choice = new Quantities(() => this.#offered(hold), () => hold.seats ?? 1);
      choice.propose(this.#proposal(hold));
      this.#choices.set(key, choice);
    }
    return choice;
  }

  /**
   * proposal returns the types of a hold's seats as far as they are known. A guess could book a child as an adult.
   * @param {Hold} hold
   */
  #proposal(hold) {
    if (hold.ticketTypes) { // those of its waiting-list entry
      return hold.ticketTypes;
    }

    const [offered, seats] = [this.#offered(hold), hold.seats ?? 1];
    if (offered.length === 1) {
      return Array(seats).fill(offered[0]);
    }
    const chosen = (hold.offer && rememberedTypes(this.view.customer, hold)) || [];
    return chosen.length === seats ? chosen.filter((type) => offered.includes(type ?? '')) : [];
  }

  /**
   * obstacle says why the numbers that were entered cannot be booked. Otherwise it is empty.
   * @param {Hold} hold
   */
  obstacle(hold) {
    if (!this.areNeeded(hold)) {
      return '';
    }
    const choice = this.#choiceFor(hold);
    const [held, entered] = [hold.seats ?? 1, choice.partyIn().seats];
    if (entered === 0) {
      return t('hold.chooseTypes', {count: held});
    }
    const mismatch = t('hold.mismatch', {count: entered, seats: seatCount(held), held});
    return choice.obstacle() || (entered === held ? '' : mismatch);
  }

  /**
   * item returns what the button books, and the summary shows.
   * @param {Hold} hold
   */
  #item(hold) {
    const {eventType, eventID, category} = hold;
    const choice = this.#choiceFor(hold);
    const item = {eventType, eventID, category, ...choice.partyIn()};
    // An item without types would inherit those of the hold, so "No type" has to be stated.
    return hold.ticketTypes ? {...item, ticketTypes: choice.typesIn()} : item;
  }

  /**
   * ask moves the focus to the ticket type fields of an event's hold, and reports whether it has any.
   * @param {EventKey} event
   */
  ask(event) {
    const hold = this.view.claims.holdOn(event);
    if (!hold || this.view.swapping || !this.areNeeded(hold)) {
      return false;
    }

    const fields = `[data-hold="${choiceKey(hold)}"]`;
    document.querySelector(fields)?.scrollIntoView({block: 'center'});
    focusOn(`${fields} input`);
    return true;
  }

  /** @param {Hold} hold */
  async book(hold) {
    if (this.obstacle(hold)) {
      this.ask(hold);
      return;
    }

    // The order takes the hold over, with its seats.
    this.view.askedAt = '';
    await this.view.order.bookHeld(this.#item(hold));
    catchFocus(bookingsHeading);
  }

  /** @param {Hold} hold */
  render(hold) {
    if (!this.areNeeded(hold)) {
      return false;
    }

    const obstacle = this.obstacle(hold);
    const id = `held-${keyOf(hold)}`;
    return html`
      <div class="held-types" data-key="types ${choiceKey(hold)}" data-hold="${choiceKey(hold)}">
        ${this.#choiceFor(hold).render({id, handler: 'holdType'})}
        <p data-key="obstacle" role="status">${obstacle}</p>
        <p>${total(obstacle ? [] : [this.#item(hold)], (name) => this.view.session.halls.nameOf(hold, name))}</p>
      </div>`;
  }
}

/**
 * choiceKey distinguishes a hold from an earlier one of the same event.
 * @param {Hold} hold
 */
function choiceKey(hold) {
  return `${keyOf(hold)} ${hold.expires}`;
}
