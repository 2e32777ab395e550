// The choice of ticket types for a hold that is not in an order, such as an offer from a waiting list.

import {hallWords} from '../common/hallwords.js';
import {catchFocus, focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {TicketTypes} from '../common/tickettypes.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').EventKey} EventKey */
/** @typedef {import('../common/types.js').Hold} Hold */

/** HoldTypes books such a hold as an order, because the tickets of a plain booking can never get types. */
export class HoldTypes {
  /** @type {Map<string, TicketTypes>} by choiceKey */
  #choices = new Map();

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    holdType: (field) => this.#choices.get(field.closest('[data-hold]').dataset.hold)?.choose(field),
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
    const choice = this.#choices.get(key) ?? new TicketTypes(() => this.#offered(hold), () => hold.seats ?? 1);
    this.#choices.set(key, choice);
    return choice;
  }

  /**
   * ask leads to the fields of an event's hold, and reports whether it has any.
   * @param {EventKey} event
   */
  ask(event) {
    const hold = this.view.claims.holdOn(event);
    if (!hold || this.view.swapping || !this.areNeeded(hold)) {
      return false;
    }

    const fields = `[data-hold="${choiceKey(hold)}"]`;
    document.querySelector(fields)?.scrollIntoView({block: 'center'});
    focusOn(`${fields} :is(input, select)`);
    return true;
  }

  /** @param {Hold} hold */
  async book(hold) {
    const choice = this.#choiceFor(hold);
    if (choice.mismatch([partyOf(hold)])) {
      this.ask(hold);
      return;
    }

    // The order takes the hold over, with its places.
    this.view.askedAt = '';
    await this.view.order.bookHeld({eventType: hold.eventType, eventID: hold.eventID, ...choice.addTo(partyOf(hold))});
    catchFocus('.bookings h2');
  }

  /** @param {Hold} hold */
  render(hold) {
    if (!this.areNeeded(hold)) {
      return false;
    }

    const choice = this.#choiceFor(hold);
    const names = {words: hallWords, nameOf: () => ''};
    return html`
      <div data-key="types" data-hold="${choiceKey(hold)}">
        ${choice.render([partyOf(hold)], names, false, 'holdType')}
        <p class="small" data-key="mismatch" role="status">${choice.mismatch([partyOf(hold)])}</p>
      </div>`;
  }
}

/**
 * choiceKey tells a hold from an earlier one of the same event.
 * @param {Hold} hold
 */
function choiceKey(hold) {
  return `${keyOf(hold)} ${hold.expires}`;
}

/** @param {Hold} hold */
function partyOf({seats = 1, category}) {
  return {seats, category};
}
