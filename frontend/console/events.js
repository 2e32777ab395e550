// The customer's view: booking, swapping and cancelling. Managers use it for anybody.

import {Action} from './action.js';
import {caption, kindOf, labelOf, salesAt} from './captions.js';
import {Claims} from './claims.js';
import {daysInFull, isPast} from './dates.js';
import {calendarEntry, download} from './files.js';
import {cityOf, customerPath, patterns, userID} from './ids.js';
import {catchFocus, focusOn} from './input.js';
import {allowance} from './limit.js';
import {Listing} from './listing.js';
import {Load} from './load.js';
import {changed, html} from './markup.js';
import {News} from './news.js';
import {NextFree} from './nextfree.js';
import {blockedIf, loaded, note, outcome, pastTag} from './parts.js';
import {repeat} from './time.js';
import {eventOf, keyOf} from './words.js';

/** Another event is offered after refusals with these codes. */
const offeredAfter = ['event_full', 'event_not_found', 'monthly_limit', 'sales_closed'];

/** @typedef {import('./types.js').EventKey} EventKey */
/** @typedef {import('./types.js').Captioned} Captioned */
/** @typedef {import('./types.js').Schedule} Schedule */

export class EventsView {
  title = 'Events';
  /** bookingFor is the customer that a manager has named. */
  bookingFor = '';
  /** @type {EventKey | undefined} the booking that is to be given for another one */
  swapping = undefined;
  /** @type {EventKey | undefined} the booking that is to be given back, once that is confirmed */
  giving = undefined;
  /** askedAt is the key of the row in which the user last asked for something. */
  askedAt = '';

  /** @type {Load<string, Schedule>} */
  schedule = new Load(() => this.customer || undefined, (customer, signal) => this.#loadSchedule(customer, signal));

  /** @param {import('./session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.listing = new Listing(session);
    this.action = new Action(session.api);
    this.claims = new Claims(this);
    this.news = new News(this);
    this.nextFree = new NextFree(this);

    /** @type {import('./types.js').Handlers} */
    this.handlers = {
      ...this.listing.handlers,
      ...this.claims.handlers,
      customer: (input) => this.#bookFor(input),
      book: (button) => this.#book(eventOf(button.value), button.dataset.from ?? button.value),
      next: (button) => {
        this.askedAt = button.value;
        this.#offerAnother(this.#captioned(eventOf(button.value)), 'event_full');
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
        this.nextFree.miss = undefined;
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
    this.nextFree.offer.watch(1000, signal);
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
    const schedule = await this.session.api.get(`${customerPath(customer)}/bookings`, {}, signal);
    const {bookings, holds = [], waits = []} = schedule;
    this.news.remember([...bookings, ...holds, ...waits]);
    return {bookings, holds, waits};
  }

  /** @param {EventKey} event */
  #addToCalendar(event) {
    const {session, customer} = this;
    const zone = session.zoneOf(cityOf(event.eventID));
    const about = {customer, kind: kindOf(session, event), zone, now: session.api.clock.now()};
    download(`${event.eventType}-${event.eventID}.ics`, calendarEntry(this.#captioned(event), about));
  }

  /** @param {HTMLInputElement} input */
  #bookFor(input) {
    // A field that names nobody must not go on booking for the customer before.
    this.bookingFor = input.reportValidity() ? userID(input.value) : '';
    this.dropIntentions();
    this.action.moveOn();
  }

  dropIntentions() {
    this.swapping = undefined;
    this.giving = undefined;
    this.nextFree.miss = undefined;
    this.claims.leaving = undefined;
  }

  /**
   * @param {EventKey} event
   * @param {string} row
   */
  async #book(event, row) {
    const {swapping: old, customer} = this;
    const wanted = this.#captioned(event); // the listing forgets it if it is removed meanwhile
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
      this.#offerAnother(wanted, code);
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
    this.nextFree.miss = undefined;
    return this.action.send({
      what,
      method,
      path: `${customerPath(this.customer)}/${path}`,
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
   * @param {Captioned} event
   * @param {string} code why it cannot be had
   */
  #offerAnother(event, code) {
    if (code === 'monthly_limit') {
      this.session.settings.refresh();
    }
    this.nextFree.lookBeyond(event, code);
    this.action.moveOn();
  }

  /**
   * salesOf returns whether the user can book an event now. Managers book outside the sales window, too.
   * @param {Captioned} event
   */
  salesOf(event) {
    return this.session.role === 'manager' ? 'open' : salesAt(event, this.session.api.clock.now());
  }

  /** @param {EventKey} event */
  hasBooked(event) {
    return this.schedule.value?.bookings.some((booking) => keyOf(booking) === keyOf(event));
  }

  /**
   * captioned returns an event with the details that the page has of it.
   * @param {EventKey} event
   * @returns {Captioned}
   */
  #captioned(event) {
    const {schedule, claims, listing, nextFree} = this;
    const own = [...schedule.value?.bookings ?? [], ...claims.holds, ...claims.waits];
    const known = [...own, ...listing.events.value?.events ?? [], nextFree.offer.value?.next];
    return known.find((one) => one && keyOf(one) === keyOf(event)) ?? event;
  }

  /** @param {EventKey} event */
  label(event) {
    const isBare = Object.keys(event).every((name) => name === 'eventType' || name === 'eventID');
    return labelOf(this.session, isBare ? this.#captioned(event) : event);
  }

  render() {
    const isManager = this.session.role === 'manager';
    const {state, failure} = this.action;
    const {miss} = this.nextFree;

    // A refusal stands under its row. Whatever else needs attention stays on the screen wherever the user scrolls.
    const refusal = miss ? this.nextFree.render(miss) : state === 'refused' && outcome(this.action);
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
        <input id="customer" data-change="customer" value="${this.bookingFor}" placeholder="MTLC0001"
          pattern="${patterns.customer}" title="A customer, as in MTLC0001 or MTLC:48213" spellcheck="false"
          autocapitalize="off" autocomplete="off">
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
    if (this.hasBooked(event)) {
      return html`<span class="yours">${this.bookingFor ? 'Booked' : 'Yours'}</span>`;
    }

    if (this.claims.waitOn(event)) {
      return html`<span class="options">${this.claims.leaveButton(event, 'row')}</span>`;
    }

    const isHeld = Boolean(this.claims.holdOn(event));
    const sales = this.salesOf(event);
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
    const mayWait = !hasSeat && event.revision && isOnSale && !this.swapping && !isPast(event);
    return mayWait ? html`<span class="options">${this.claims.joinButton(event)}${button}</span>` : button;
  }

  #bookings() {
    return html`
      <section class="bookings" data-key="bookings">
        <div class="head">
          <h2 tabindex="-1">${this.bookingFor ? `Bookings of ${this.bookingFor}` : 'Your bookings'}</h2>
          <span class="soft">${this.schedule.value?.bookings.length}</span>
        </div>
        ${loaded(this.schedule, 'the bookings', ({bookings}) => {
          const coming = bookings.filter((booking) => !isPast(booking));
          const past = bookings.filter(isPast);
          return html`
            ${allowance(this.session, this.customer, this.listing.month, [...bookings, ...this.claims.holds])}
            <ul class="tickets">${[...coming, ...past].map((booking) => this.#ticket(booking))}</ul>`;
        })}
      </section>`;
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
    const toCalendar = this.session.hasBoxOffice && !isPast(booking) && html`
      <button class="quiet" data-do="calendar" value="${key}" aria-label="Add to calendar: ${this.label(booking)}"
        >Add to calendar</button>`;

    return html`
      <li class="ticket ${isPicked && 'picked'} ${isPast(booking) && 'past'}" data-key="${key}">
        <p><b>${daysInFull(booking)}</b> ${pastTag(booking)}</p>
        ${caption(booking)}
        <p>${kindOf(this.session, booking)} <span class="id">${eventID}</span></p>
        ${question || html`<p class="do">${buttons}${toCalendar}</p>`}
      </li>`;
  }
}
