// Tickets to show at the door, on a phone or on paper.

import {isPast} from '../common/dates.js';
import {focusOn} from '../common/input.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, loaded} from '../common/parts.js';
import {Passes} from '../common/passes.js';
import {count, keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Booking} Booking */

/**
 * Tickets takes the place of the programme while the browser's history says so. So the button Back leads to the
 * programme, and a phone that loads the page again at the door still shows the tickets.
 */
export class Tickets {
  /** @type {AbortSignal | undefined} ends when the view is left */
  #left = undefined;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    tickets: (button) => {
      this.view.dropIntentions();
      this.view.action.moveOn();
      this.open(button.value ? [button.value] : undefined);
    },
    print: () => print(),
    programme: () => history.back(),
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
    this.passes = new Passes(view.session, () => this.#bookings());
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#left = signal;
    this.passes.pictures.once(signal);
    addEventListener('popstate', () => this.#arrive(), {signal});

    // A link to the address that is shown would keep the entry of the history, and so the tickets.
    addEventListener('click', (event) => {
      if (this.areShown && /** @type {Element} */ (event.target).closest('a[href="#events"]')) {
        event.preventDefault();
        history.back();
      }
    }, {signal});
  }

  get areShown() {
    return this.view.customer !== '' && history.state?.ticketsOf === this.view.customer;
  }

  /**
   * open shows the tickets of some events, or of all that are to come.
   * @param {string[]} [events] keys
   */
  open(events) {
    if (!this.#left?.aborted && !this.areShown) {
      history.pushState({ticketsOf: this.view.customer, events}, '');
      this.#arrive();
    }
  }

  #arrive() {
    changed();
    scrollTo(0, 0);
    focusOn('.passes h1, .bookings h2');
  }

  /** @returns {Booking[]} */
  #bookings() {
    const events = history.state?.events;
    const bookings = this.areShown ? this.view.schedule.value?.bookings ?? [] : [];
    return bookings.filter((booking) => events ? events.includes(keyOf(booking)) : !isPast(booking));
  }

  /** @param {unknown} news stands below the heading */
  render(news) {
    const {bookingFor, schedule} = this.view;

    return html`
      <div class="passes" data-key="passes">
        <div class="head">
          <h1 tabindex="-1">${bookingFor ? `Tickets of ${bookingFor}` : 'Your tickets'}</h1>
          <p class="row">
            <button class="quiet" data-do="programme">Back to the events</button>
            <button class="main" data-do="print" ${blockedIf(!this.passes.arePrintable)}>Print</button>
          </p>
        </div>
        ${news}
        ${loaded(schedule, 'the tickets', () => this.#list())}
      </div>`;
  }

  #list() {
    const number = this.passes.codes()?.length;
    if (!number) {
      const isCertain = !this.view.schedule.failure; // an old schedule lacks the seats that were just booked
      return isCertain && html`<p class="advice">These seats are no longer booked, so there are no tickets.</p>`;
    }

    return html`
      <p class="advice">
        ${count(number, 'ticket')}. Show ${number === 1 ? 'it' : 'them'} at the door, on the screen or on paper.
        <span class="soft">A code lets one person in, once, so keep it to yourself.</span>
      </p>
      ${this.passes.render(this.view.customer)}`;
  }
}
