// The customer's view: booking, swapping and cancelling. Managers use it for anybody.

import {Action} from './action.js';
import {caption, kindOf, labelOf, salesAt} from './captions.js';
import {Claims} from './claims.js';
import {calendarEntry, download} from './files.js';
import {catchFocus, focusOn} from './input.js';
import {Listing} from './listing.js';
import {Load} from './load.js';
import {changed, html} from './markup.js';
import {News} from './news.js';
import {blockedIf, loaded, note, outcome, pastTag} from './parts.js';
import {repeat} from './time.js';
import {eventOf, isPast, keyOf, monthName, readEvent, today, types, whenBeside, whenInFull} from './words.js';

/** foreignLimit is how many events outside the home city a customer may book in a month. */
const foreignLimit = 3;

/** Another event is offered after refusals with these codes. */
const offeredAfter = ['event_full', 'event_not_found', 'monthly_limit', 'sales_closed'];

/** @typedef {import('./types.js').EventKey} EventKey */
/** @typedef {import('./types.js').Captioned} Captioned */
/** @typedef {import('./types.js').Schedule} Schedule */
/** @typedef {{event: EventKey, code: string, city: string}} Miss An event that cannot be had, and where to look on. */

export class EventsView {
  title = 'Events';
  /** bookingFor is the customer that a manager has named. */
  bookingFor = '';
  /** @type {EventKey | undefined} the booking that is to be given for another one */
  swapping = undefined;
  /** @type {EventKey | undefined} the booking that is to be given back, once that is confirmed */
  giving = undefined;
  /** @type {Miss | undefined} */
  miss = undefined;
  /** askedAt is the key of the row in which the user last asked for something. */
  askedAt = '';

  /** @type {Load<string, Schedule>} */
  schedule = new Load(() => this.customer || undefined, (customer, signal) => this.#loadSchedule(customer, signal));
  /** @type {Load<Miss, {next?: EventKey}>} */
  offer = new Load(() => this.miss, (miss, signal) => this.#findNext(miss, signal));

  /** @param {import('./session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.listing = new Listing(session);
    this.action = new Action(session.api);
    this.claims = new Claims(this);
    this.news = new News(this);

    /** @type {import('./types.js').Handlers} */
    this.handlers = {
      ...this.listing.handlers,
      ...this.claims.handlers,
      customer: (input) => this.#bookFor(input),
      book: (button) => this.#book(eventOf(button.value), button.dataset.from ?? button.value),
      next: (button) => {
        this.askedAt = button.value;
        this.#offerAnother(eventOf(button.value), 'event_full');
      },
      swap: (button) => {
        this.swapping = eventOf(button.value);
        this.giving = undefined;
        this.claims.leaving = undefined;
      },
      cancel: (button) => {
        this.giving = eventOf(button.value);
        this.swapping = undefined;
        this.claims.leaving = undefined;
      },
      keep: () => {
        this.claims.stay();
        this.dropIntentions();
      },
      calendar: (button) => this.#addToCalendar(eventOf(button.value)),
      read: () => {
        this.news.dismiss();
        document.getElementById('main')?.focus({preventScroll: true});
      },
      give: () => this.giving && this.#giveBack(this.giving),
      retry: () => this.action.retry(),
      dismiss: () => {
        this.miss = undefined;
        this.action.dismiss();
        focusOn(`.ev button[value="${this.askedAt}"]`);
        catchFocus('.bookings h2');
      },
    };
  }

  /** @returns {string} */
  get customer() {
    return this.session.role === 'customer' ? this.session.user : this.bookingFor;
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.listing.start(signal);
    this.schedule.watch(400, signal);
    this.offer.watch(1000, signal);
    this.news.unread.watch(700, signal);
    repeat(500, signal, () => this.#showsTime() && changed());
  }

  /** showsTime reports whether the page changes as time passes. */
  #showsTime() {
    return this.claims.holds.length > 0 || this.listing.events.value?.events.some(({opens, closes}) => opens || closes);
  }

  /**
   * @param {string} customer
   * @param {AbortSignal} signal
   * @returns {Promise<Schedule>}
   */
  async #loadSchedule(customer, signal) {
    /** @type {Schedule} */
    const schedule = await this.session.api.get(`/v1/customers/${customer}/bookings`, {}, signal);
    const {bookings, holds = [], waits = []} = schedule;
    this.news.remember([...bookings, ...holds, ...waits]);
    return {bookings, holds, waits};
  }

  /** @param {EventKey} event */
  #addToCalendar(event) {
    const about = {customer: this.customer, kind: kindOf(this.session, event), now: this.session.api.clock.now()};
    download(`${event.eventType}-${event.eventID}.ics`, calendarEntry(this.#captioned(event), about));
  }

  /** @param {HTMLInputElement} input */
  #bookFor(input) {
    // A field that names nobody must not go on booking for the customer before.
    this.bookingFor = input.reportValidity() ? input.value.toUpperCase() : '';
    this.dropIntentions();
    this.action.moveOn();
  }

  dropIntentions() {
    this.swapping = undefined;
    this.giving = undefined;
    this.miss = undefined;
    this.claims.leaving = undefined;
  }

  /**
   * @param {EventKey} event
   * @param {string} row
   */
  async #book(event, row) {
    const {swapping: old, customer} = this;
    this.askedAt = row;
    if (old) {
      await this.send(`Swapping to ${this.label(event)}`, 'POST', 'swaps', {
        newEventID: event.eventID,
        newEventType: event.eventType,
        oldEventID: old.eventID,
        oldEventType: old.eventType,
      });
    } else {
      await this.send(`Booking ${this.label(event)}`, 'POST', 'bookings', event);
    }

    const code = this.action.failure?.code ?? '';
    if (this.action.state === 'refused' && offeredAfter.includes(code) && customer === this.customer) {
      this.#offerAnother(event, code);
    }
  }

  /** @param {EventKey} booking */
  #giveBack(booking) {
    this.askedAt = '';
    const path = `bookings/${booking.eventID}?eventType=${booking.eventType}`;
    return this.send(`Cancelling ${this.label(booking)}`, 'DELETE', path);
  }

  /**
   * @param {string} doing
   * @param {string} method
   * @param {string} path below the customer's
   * @param {object} [body]
   */
  send(doing, method, path, body) {
    const what = this.bookingFor ? `${doing} for ${this.bookingFor}` : doing;
    this.miss = undefined;
    return this.action.send({
      what,
      method,
      path: `/v1/customers/${this.customer}/${path}`,
      body,
      done: async ({wait}) => {
        this.dropIntentions();
        this.listing.events.refresh();
        await this.schedule.refresh();
        return {title: 'Done.', text: path === 'waits' ? `${what}. Position ${wait.position}.` : `${what}.`};
      },
    });
  }

  /**
   * @param {EventKey} event
   * @param {string} code why it cannot be had
   */
  #offerAnother(event, code) {
    const city = (code === 'monthly_limit' ? this.customer : event.eventID).slice(0, 3);
    this.miss = {event, code, city};
    this.action.moveOn();
  }

  /**
   * findNext looks for the next event of the same type that is still to come and has a free seat.
   * @param {Miss} miss
   * @param {AbortSignal} signal
   * @returns {Promise<{next?: EventKey}>}
   */
  async #findNext({event, city}, signal) {
    const {date, slot} = readEvent(event.eventID);
    const query = {eventType: event.eventType, city, from: isPast(event.eventID) ? today() : date, available: 'true'};
    /** @type {import('./types.js').EventPage} */
    const {events} = await this.session.api.get('/v1/events', query, signal);
    const later = events.filter((one) => one.date > date || readEvent(one.eventID).slot > slot);
    return {next: later.find((one) => !this.#hasBooked(one) && this.#salesOf(one) === 'open')};
  }

  /**
   * salesOf returns whether the user can book an event now. Managers book outside the sales window, too.
   * @param {Captioned} event
   */
  #salesOf(event) {
    return this.session.role === 'manager' ? 'open' : salesAt(event, this.session.api.clock.now());
  }

  /** @param {EventKey} event */
  #hasBooked(event) {
    return this.schedule.value?.bookings.some((booking) => keyOf(booking) === keyOf(event));
  }

  /**
   * captioned returns an event with the details that the page has of it.
   * @param {EventKey} event
   * @returns {Captioned}
   */
  #captioned(event) {
    const {schedule, claims, listing} = this;
    const own = [...schedule.value?.bookings ?? [], ...claims.holds, ...claims.waits];
    const known = [...own, ...listing.events.value?.events ?? []];
    return known.find((one) => keyOf(one) === keyOf(event)) ?? event;
  }

  /** @param {EventKey} event */
  label(event) {
    const isBare = Object.keys(event).every((name) => name === 'eventType' || name === 'eventID');
    return labelOf(this.session, isBare ? this.#captioned(event) : event);
  }

  render() {
    const isManager = this.session.role === 'manager';
    const {state, failure} = this.action;

    // A refusal stands under its row. Whatever else needs attention stays on the screen wherever the user scrolls.
    const refusal = this.miss ? this.#missNote(this.miss) : state === 'refused' && outcome(this.action);
    const hasRow = this.listing.events.value?.events.some((event) => keyOf(event) === this.askedAt);
    const isEvident = (state === 'sending' && !failure) || (state === 'done' && this.schedule.state !== 'failed');
    const listing = this.listing.render((event) => ({
      button: this.#rowButton(event),
      standing: this.claims.standing(event),
      below: [this.claims.question(event, 'row'), keyOf(event) === this.askedAt && refusal],
    }));

    return html`
      <h1 class="gone">Events</h1>
      ${this.news.render()}
      ${isManager && this.#customerField()}
      ${this.swapping && this.#swapBar(this.swapping)}
      <div class="two">
        <div class="side">
          ${this.claims.renderHolds()}
          ${this.customer ? this.#bookings() : !isManager && html`<p><a href="#who">Say who you are</a> to book.</p>`}
          ${this.claims.renderWaits()}
        </div>
        <div class="${this.session.hasBoxOffice && 'box-office'}">${listing}</div>
      </div>
      <div class="outcome">
        ${!hasRow && refusal}
        <div class="${isEvident && 'gone'}">${state !== 'refused' && outcome(this.action)}</div>
      </div>`;
  }

  #customerField() {
    return html`
      <p class="for">
        <label for="customer">Booking for</label>
        <input id="customer" data-change="customer" value="${this.bookingFor}" placeholder="MTLC0001" maxlength="8"
          pattern="[A-Za-z]{3}[Cc][0-9]{4}" title="A customer, as in MTLC0001" spellcheck="false" autocomplete="off">
        <span class="soft">The log names both of you.</span>
      </p>`;
  }

  /** @param {EventKey} booking */
  #swapBar(booking) {
    return html`
      <div class="swapbar" data-key="swap">
        <p>
          <b>Swapping ${this.label(booking)}.</b>
          Choose what you want instead. The seat is kept until the new one is there.
        </p>
        <button data-do="keep" autofocus ${blockedIf(this.action.busy)}>Keep it</button>
      </div>`;
  }

  /** @param {import('./types.js').Listed} event */
  #rowButton(event) {
    if (this.schedule.state === 'loading') {
      return false; // there is no customer, or the seat may be the customer's already
    }
    if (this.#hasBooked(event)) {
      return html`<span class="yours">${this.bookingFor ? 'Booked' : 'Yours'}</span>`;
    }

    if (this.claims.waitOn(event)) {
      return html`<span class="options">${this.claims.leaveButton(event, 'row')}</span>`;
    }

    const isHeld = Boolean(this.claims.holdOn(event));
    const sales = this.#salesOf(event);
    if (sales !== 'open' && !isHeld) {
      return html`<span class="shut">${sales === 'early' ? 'Not on sale yet' : 'Sales closed'}</span>`;
    }

    const hasSeat = isHeld || event.available > 0;
    const take = this.swapping ? 'Swap to this' : 'Book';
    const words = hasSeat ? take : 'Next free';
    const button = html`
      <button data-do="${hasSeat ? 'book' : 'next'}" value="${keyOf(event)}" ${blockedIf(this.action.busy)}
        aria-label="${words}: ${this.label(event)}">${words}</button>`;

    const isOnSale = salesAt(event, this.session.api.clock.now()) === 'open'; // no manager joins a list otherwise
    const mayWait = !hasSeat && event.revision && isOnSale && !this.swapping && !isPast(event.eventID);
    return mayWait ? html`<span class="options">${this.claims.joinButton(event)}${button}</span>` : button;
  }

  /** @param {Miss} miss */
  #missNote({event, code, city}) {
    const type = types[event.eventType].toLowerCase();
    const cityName = this.session.cityName(city);
    const title = {
      event_full: `This ${type} is full.`,
      event_not_found: `This ${type} is no longer there.`,
      sales_closed: `This ${type} is not on sale now: its sales have closed, or have not opened yet.`,
    }[code] ?? `${foreignLimit} events outside ${cityName} in a month are the limit.`;
    const advice = code === 'monthly_limit' ? 'Swap one of them, or stay at home.' : 'Your bookings are as they were.';

    const next = this.offer.value?.next;
    const time = next && whenBeside(next.eventID, event.eventID);
    const search = next ? `The next ${type} in ${cityName} with a free seat is on ${time}.` : {
      loading: 'Looking for the next free one.',
      loaded: `No later ${type} in ${cityName} has a free seat.`,
      failed: 'Could not look for the next free one. Trying again.',
    }[this.offer.state];

    const buttons = html`
      ${next && html`
        <button class="main" data-key="offer" data-do="book" data-from="${this.askedAt}" value="${keyOf(next)}"
          ${blockedIf(this.action.busy)}>${this.swapping ? 'Swap to' : 'Book'} ${time}</button>`}
      <button class="quiet" data-do="dismiss" value="${this.askedAt}" autofocus>Leave it</button>`;
    return note({key: keyOf(event), title, text: `${advice} ${search}`, refused: true, buttons});
  }

  #bookings() {
    return html`
      <section class="bookings" data-key="bookings">
        <div class="head">
          <h2 tabindex="-1">${this.bookingFor ? `Bookings of ${this.bookingFor}` : 'Your bookings'}</h2>
          <span class="soft">${this.schedule.value?.bookings.length}</span>
        </div>
        ${loaded(this.schedule, 'the bookings', ({bookings}) => {
          const coming = bookings.filter(({eventID}) => !isPast(eventID));
          const past = bookings.filter(({eventID}) => isPast(eventID));
          return html`
            ${this.#allowance([...bookings, ...this.claims.holds])}
            <ul class="tickets">${[...coming, ...past].map((booking) => this.#ticket(booking))}</ul>`;
        })}
      </section>`;
  }

  /** @param {EventKey[]} seats bookings and holds, which count alike */
  #allowance(seats) {
    const home = this.customer.slice(0, 3);
    const {month} = this.listing;
    const events = seats.map(({eventID}) => readEvent(eventID));
    const away = events.filter(({date, city}) => date.startsWith(month) && city !== home).length;
    const pips = Array.from({length: foreignLimit}, (_, index) => html`<i class="${index < away && 'on'}"></i>`);
    return html`
      <div class="away">
        <span class="pips" aria-hidden="true">${pips}</span>
        <p class="small">
          ${away} of ${foreignLimit} outside ${this.session.cityName(home)} in ${monthName(month)}.<br>
          <span class="soft">At home there is no limit.</span>
        </p>
      </div>`;
  }

  /** @param {Captioned} booking */
  #ticket(booking) {
    const {eventID} = booking;
    const key = keyOf(booking);
    const blocked = blockedIf(this.action.busy);
    const isPicked = this.swapping && keyOf(this.swapping) === key;
    const question = this.giving && keyOf(this.giving) === key && note({
      key: 'give',
      title: 'Give this seat back?',
      text: 'Somebody else can have it at once.',
      buttons: html`
        <button class="main" data-do="give" ${blocked}>Give it back</button>
        <button class="quiet" data-do="keep" autofocus ${blocked}>Keep it</button>`,
    });
    const buttons = Object.entries({swap: 'Swap', cancel: 'Cancel'}).map(([name, words]) => html`
      <button class="quiet" data-do="${name}" value="${key}" aria-label="${words} ${this.label(booking)}"
        ${blocked}>${words}</button>`);
    const toCalendar = this.session.hasBoxOffice && !isPast(eventID) && html`
      <button class="quiet" data-do="calendar" value="${key}" aria-label="Add to calendar: ${this.label(booking)}"
        >Add to calendar</button>`;

    return html`
      <li class="ticket ${isPicked && 'picked'} ${isPast(eventID) && 'past'}" data-key="${key}">
        <p><b>${whenInFull(eventID)}</b> ${pastTag(eventID)}</p>
        ${caption(booking)}
        <p>${kindOf(this.session, booking)} <span class="id">${eventID}</span></p>
        ${question || html`<p class="do">${buttons}${toCalendar}</p>`}
      </li>`;
  }
}
