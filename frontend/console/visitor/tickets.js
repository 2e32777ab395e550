// Tickets to show at the door, on a phone or on paper.

import {bookingsHeading, linkedEvent} from './eventlink.js';
import {catchFocus, focusOn} from '../common/input.js';
import {t} from '../common/language.js';
import {changed, html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {blockedIf, loaded} from '../common/parts.js';
import {Passes} from '../common/passes.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Booking} Booking */

/**
 * Tickets replaces the programme while the current history entry has ticketsOf. So the Back button returns to the
 * programme, and a phone that reloads the page at the door still shows the tickets.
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
    cancelTicket: (button) => this.#ask(button, {
      title: t('ticket.askCancel', {number: button.value}),
      text: t('ticket.cancelWarning'),
      yes: t('booking.yesCancel', {count: 1}),
    }, [t('doing.cancelTicket', {number: button.value}), 'DELETE', '']),
    replaceTicket: (button) => this.#ask(button, {
      title: t('ticket.askReplace', {number: button.value}),
      text: t('ticket.replaceWarning'),
      yes: t('ticket.yesReplace'),
    }, [t('doing.replaceTicket', {number: button.value}), 'POST', '/replacements']),
    print: () => print(),
    programme: () => history.back(),
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
    this.passes = new Passes(view.session, () => this.#bookings(), (...both) => this.#buttons(...both));
  }

  /**
   * @param {HTMLButtonElement} button of a ticket
   * @param {{title: string, text: string, yes: string}} words
   * @param {string[]} request its name for people, its method, and its path below the ticket's
   */
  #ask(button, words, [doing, method, path]) {
    const ticket = button.value;
    const body = method === 'POST' ? {} : undefined;
    const act = async () => {
      await this.view.send(doing, method, `/v1/tickets/${ticket}${path}`, body);
      catchFocus('.passes h1');
    };
    this.view.question.ask(button, {...words, at: `pass ${ticket}`, act});
  }

  /**
   * @param {Booking} booking
   * @param {import('../common/types.js').Ticket} ticket
   * @returns {unknown}
   */
  #buttons(booking, {ticket, checkedIn}) {
    const {view} = this;
    const button = (/** @type {string} */ name, /** @type {string} */ words) => html`
      <button class="quiet" data-do="${name}" value="${ticket}" ${blockedIf(view.action.busy)}
        aria-label="${t('ticket.action', {action: words, number: String(ticket)})}">${words}</button>`;

    return view.question.render(`pass ${ticket}`) || (!checkedIn && html`
      <p class="do">
        ${!view.needsShop(booking) && button('cancelTicket', t('booking.cancel'))}
        ${button('replaceTicket', t('ticket.replace'))}
      </p>`);
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#left = signal;
    this.passes.pictures.once(signal);
    addEventListener('popstate', () => this.#arrive(), {signal});

    // A link to the current URL would keep the history entry, and so the tickets would stay on the screen.
    addEventListener('click', (event) => {
      if (this.areShown && !linkedEvent() && /** @type {Element} */ (event.target).closest('a[href="#events"]')) {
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
      const bookings = this.view.schedule.value?.bookings.filter((booking) => events?.includes(keyOf(booking)));
      const numbers = bookings?.flatMap(({tickets}) => tickets.map(({ticket}) => ticket));
      history.pushState({ticketsOf: this.view.customer, events, numbers}, '');
      this.#arrive();
    }
  }

  /**
   * openIfJustBooked shows a guest the tickets that the last request has booked. Other users often book several events
   * in a row, and stay in the programme.
   * @param {import('../common/types.js').EventKey} event
   */
  openIfJustBooked(event) {
    const {session, action} = this.view;
    if (session.isAccount && action.state === 'done' && this.view.bookingOf(event)) {
      this.open([keyOf(event)]);
    }
  }

  #arrive() {
    changed();
    scrollTo(0, 0);
    focusOn(`.passes h1, ${bookingsHeading}`);
    catchFocus('#main'); // an event without any of the customer's seats has to load first
  }

  /** @returns {Booking[]} also those to which a removal has moved the shown tickets */
  #bookings() {
    const {events, numbers} = history.state ?? {};
    const isWanted = (/** @type {Booking} */ booking) => {
      return events.includes(keyOf(booking)) || booking.tickets.some(({ticket}) => numbers?.includes(ticket));
    };

    const bookings = this.areShown ? this.view.schedule.value?.bookings ?? [] : [];
    return bookings.filter((booking) => events ? isWanted(booking) : !this.view.session.isPast(booking));
  }

  /** @param {unknown} news stands below the heading */
  render(news) {
    const {bookingFor, schedule} = this.view;

    return html`
      <div class="passes" data-key="passes">
        <div class="head">
          <h1 tabindex="-1">${bookingFor ? `Tickets for ${whoIs(bookingFor)}` : t('ticket.heading')}</h1>
          <p class="row">
            <button class="quiet" data-do="programme"
              >${t(linkedEvent() ? 'page.backToEvent' : 'page.backToEvents')}</button>
            <button class="main" data-do="print" ${blockedIf(!this.passes.arePrintable)}>${t('ticket.print')}</button>
          </p>
        </div>
        ${news}
        ${loaded(schedule, t('load.tickets'), () => this.#list())}
      </div>`;
  }

  #list() {
    const number = this.passes.codes()?.length;
    if (!number) {
      const isCertain = !this.view.schedule.failure; // an old schedule lacks the seats that were just booked
      return isCertain && html`<p class="advice">${t('ticket.none')}</p>`;
    }

    return html`
      ${this.passes.render(this.view.customer)}
      <p class="advice">
        ${t('ticket.advice', {count: number})}
        <span class="soft">${t('ticket.private')}</span>
      </p>`;
  }
}
