// The customer's view: booking, swapping and cancelling. Managers and shops use it for anybody.

import {bookingsOf} from './bookings.js';
import {withRevision} from '../common/browse.js';
import {kindOf, labelOf, placeOf} from '../common/captions.js';
import {choicesFor} from './choices.js';
import {Chooser} from './chooser.js';
import {Claims} from './claims.js';
import {download} from '../common/download.js';
import {bookingsHeading, isLinked, linkedEvent} from './eventlink.js';
import {EventPage} from './eventpage.js';
import {customerPath} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {resumeIntent, signInFirst} from './intent.js';
import {invitationFor} from './invitation.js';
import {t} from '../common/language.js';
import {Listing} from './listing.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {News} from './news.js';
import {NextFree} from './nextfree.js';
import {Order} from './order.js';
import {blockedIf, outcome, withStop} from '../common/parts.js';
import {watchClock} from '../common/polling.js';
import {Question} from './question.js';
import {tab} from '../common/storage.js';
import {KnownTerms} from '../common/terms.js';
import {Tickets} from './tickets.js';
import {either} from '../common/time.js';
import {Updates} from './updates.js';
import {forgetOtherTypes} from '../common/waittypes.js';
import {eventOf, keyOf} from '../common/words.js';

/** Another event is offered after rejections with these codes. */
const offeredAfter = ['event_full', 'event_not_found', 'monthly_limit', 'sales_closed'];

/**
 * resumeKey is the storage key for a visitor's position in the programme before signing in. The position survives the
 * change of session, and the redirect to an identity provider.
 */
const resumeKey = 'dems-place';

/** @typedef {import('../common/types.js').EventKey} EventKey */
/** @typedef {import('../common/types.js').Captioned} Captioned */
/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {import('../common/terms.js').Terms} Terms */
/** @typedef {import('../common/types.js').Schedule & {terms: Record<string, Terms | undefined>}} Schedule */

export class EventsView {
  /** bookingFor is the customer that a manager or a shop has named. */
  bookingFor = '';
  /**
   * customerField selects that customer. It arrives with the code for staff, because visitors don't need it.
   * @type {typeof import('../common/bookingfor.js').bookingForField | undefined}
   */
  customerField = undefined;
  /** @type {EventKey | undefined} the booking that is to be swapped for another one */
  swapping = undefined;
  /** @type {EventKey | undefined} the booking that is to be cancelled, once that is confirmed */
  giving = undefined;
  /** askedAt is the key of the row in which the user last asked for something. */
  askedAt = '';
  #isShown = false;

  /** @type {Load<string, Schedule>} */
  schedule = new Load(() => this.customer || undefined, (customer, signal) => this.#loadSchedule(customer, signal));

  /**
   * @param {import('../common/session.js').Session} session
   * @param {() => Promise<Pick<typeof import('./calendar.js'), 'calendarEntry'> | undefined>} loadCalendar
   */
  constructor(session, loadCalendar) {
    this.session = session;
    this.loadCalendar = loadCalendar;
    this.listing = new Listing(session, () => !this.tickets.areShown);
    this.action = session.action;
    this.action.catchUp = (memo) => this.#catchUp(memo);
    this.question = new Question(this);
    this.claims = new Claims(this);
    this.news = new News(this);
    this.nextFree = new NextFree(this);
    this.chooser = new Chooser(this);
    this.order = new Order(this);
    this.tickets = new Tickets(this);
    this.terms = new KnownTerms(session.api);
    this.updates = new Updates(this);
    this.eventPage = new EventPage(this);

    /** @type {import('../common/types.js').Handlers} */
    this.handlers = {
      ...this.listing.handlers,
      ...this.claims.handlers,
      ...this.chooser.handlers,
      ...this.chooser.picks.handlers,
      ...this.order.handlers,
      ...this.tickets.handlers,
      ...this.eventPage.handlers,
      customer: (input) => this.#bookFor(input),
      book: (button) => this.#choose(button, false),
      collect: (button) => this.#choose(button, true),
      more: (button) => this.#chooseMore(eventOf(button.value)),
      confirm: async () => {
        await this.question.asked?.act();
        this.question.asked = undefined;
      },
      signIn: (button) => {
        this.askedAt = button.value;
        location.hash = 'who';
      },
      next: (button) => {
        this.askedAt = button.value;
        this.#offerAnother(this.#captioned(eventOf(button.value)), 'event_full');
      },
      swap: (button) => {
        this.swapping = eventOf(button.value);
        this.giving = undefined;
        this.question.asked = undefined;
        this.chooser.close();
      },
      cancel: (button) => {
        this.giving = eventOf(button.value);
        this.swapping = undefined;
        this.question.asked = undefined;
        this.chooser.close();
      },
      keep: () => {
        this.question.withdraw();
        this.dropIntentions();
        changed();
        catchFocus(bookingsHeading);
      },
      calendar: (button) => this.#addToCalendar(eventOf(button.value)),
      read: () => {
        this.news.dismiss();
        document.getElementById('main')?.focus({preventScroll: true});
      },
      give: () => this.giving && this.#giveBack(this.giving),
      unblockForm: () => {
        this.dropIntentions();
        this.action.unblock();
        focusOn(`${bookingsHeading}, .passes h1`);
      },
      dismiss: () => {
        this.nextFree.miss = undefined;
        this.chooser.close();
        this.action.dismiss();
        focusOn(`.ev button[value="${this.askedAt}"]`);
        catchFocus(bookingsHeading);
      },
    };
  }

  get title() {
    return t('programme.title');
  }

  get subject() {
    return this.tickets.areShown ? t('ticket.heading') : this.eventPage.heading;
  }

  /** @returns {string} */
  get customer() {
    return this.session.role === 'customer' ? this.session.user : this.bookingFor;
  }

  /** @returns {Captioned[]} the customer's bookings, holds and waiting-list entries */
  get ownEvents() {
    return [...this.schedule.value?.bookings ?? [], ...this.claims.holds, ...this.claims.waits];
  }

  /** @returns {boolean} whether rows can have buttons. Those depend on the customer's seats, and on time zones. */
  get knowsChoices() {
    return this.session.isStranger || [this.schedule, this.session.registry].every(({state}) => state !== 'loading');
  }

  /** @returns {number} the seats that an event has to have room for: all of a swap, or else one */
  get seatsWanted() {
    return (this.swapping && this.bookingOf(this.swapping)?.seats) ?? 1;
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#resume(signal);
    this.listing.start(signal);
    this.tickets.start(signal);
    this.chooser.picks.watch(signal);
    addEventListener('hashchange', () => this.#turnPage(), {signal});
    this.updates.watch(signal);
    resumeIntent(this, signal);

    this.#isShown = true;
    signal.addEventListener('abort', () => {
      this.#isShown = false;
      this.action.moveOn();
    });
    watchClock(signal, () => this.#timedParts(), changed);
  }

  /** turnPage drops what belongs to the previous page, when the user goes to or from an event's page. */
  #turnPage() {
    this.nextFree.miss = undefined;
    this.chooser.close();
    this.action.moveOn();
    changed();
    catchFocus('#main');
    scrollTo(0, 0);
  }

  /**
   * resume restores the position in the programme after signing in. For a visitor who is not signed in, it also saves
   * the position when the view is left.
   * @param {AbortSignal} signal
   */
  #resume(signal) {
    if (this.session.isStranger) {
      signal.addEventListener('abort', () => tab.set(resumeKey, {position: this.listing.position, row: this.askedAt}));
    }

    const place = tab.take(resumeKey);
    if (!place) {
      return;
    }

    this.listing.position = place.position;
    const arrived = new AbortController();
    addEventListener('draw', () => {
      const isSettled = this.knowsChoices || !this.customer;
      if (this.listing.events.value && isSettled) {
        arrived.abort();
        const row = document.querySelector(`.day .ev[data-key="${place.row}"]`);
        row?.scrollIntoView({block: 'center'});
        row?.querySelector('button')?.focus();
      }
    }, {signal: either(signal, arrived.signal)});
  }

  /** timedParts returns what changes on the page as time passes: countdowns, and whether events are on sale. */
  #timedParts() {
    const now = this.session.api.clock.now();
    const events = [...this.listing.events.value?.events ?? [], ...this.schedule.value?.bookings ?? []];
    const sales = events.map((event) => [this.session.salesOf(event), this.session.hasEnded(event)]);
    return [this.claims.holds.length > 0 && Math.floor(now / 500), sales];
  }

  /**
   * @param {string} customer
   * @param {AbortSignal} signal
   * @returns {Promise<Schedule>}
   */
  async #loadSchedule(customer, signal) {
    const path = `${customerPath(customer)}/bookings?`;
    /** @type {import('../common/types.js').Schedule & {sequence?: number}} */
    const schedule = await this.session.api.ask('GET', path, {signal, as: 'sequenced'});
    this.updates.scheduleAt = schedule.sequence;
    const {bookings, holds = [], waits = []} = schedule;
    this.news.remember([...bookings, ...holds, ...waits]);
    forgetOtherTypes(customer, [...holds, ...waits]);

    const restricted = this.session.actsForOthers ? holds : [...bookings, ...holds];
    const terms = await this.terms.of(restricted, this.listing.events.value?.events ?? [], signal);
    return {bookings, holds, waits, terms};
  }

  /** @param {EventKey} event */
  async #addToCalendar(event) {
    const {session, customer} = this;
    const calendar = await this.loadCalendar();
    if (!calendar) {
      return;
    }

    const captioned = this.#captioned(event);
    const entry = this.listed(event) ?? await withRevision(session.api, event) ?? captioned;
    const zone = session.zoneAt(event);
    const bookedFor = session.isStaff ? customer : session.ownName;
    const place = placeOf(session, entry, (venue) => venue);
    const about = {customer, kind: kindOf(session, event), bookedFor, place, zone, now: session.api.clock.now()};
    const name = session.showsIDOf(entry) ? keyOf(event) : entry.title ?? session.typeLabel(event.eventType);
    download(`${name.replace(/[^\p{L}\p{M}\p{N}:_.]+/gu, '-')}.ics`, calendar.calendarEntry(entry, about));
  }

  /** @param {HTMLInputElement} input */
  #bookFor(input) {
    // An empty or invalid field must clear the customer, or the next booking would be for the previous one.
    this.bookingFor = this.customerField?.read(input, this.session) ?? '';
    this.dropIntentions();
    this.action.moveOn();
  }

  dropIntentions() {
    this.swapping = undefined;
    this.giving = undefined;
    this.nextFree.miss = undefined;
    this.question.asked = undefined;
    this.chooser.close();
  }

  /**
   * @param {HTMLButtonElement} button
   * @param {boolean} collects
   */
  #choose(button, collects) {
    const event = eventOf(button.value);
    this.askedAt = button.dataset.from ?? button.value;
    return this.claims.types.ask(event) || this.asksForSeats(event) || this.book(event, [], collects);
  }

  /**
   * chooseMore opens the choice of seats for a booked event, which the programme need not show.
   * @param {EventKey} booked
   */
  async #chooseMore(booked) {
    const event = this.listed(booked) ?? await withRevision(this.session.api, booked);
    if (event) {
      this.dropIntentions();
      this.action.moveOn();
      this.askedAt = keyOf(event);
      changed(); // a form that was open must not keep its numbers
      this.chooser.open(event);
    }
  }

  /**
   * asksForSeats opens the seat chooser if there is anything to choose, and reports whether it did. For a hold, the
   * seats are already chosen.
   * @param {EventKey} key
   */
  asksForSeats(key) {
    const event = this.listed(key);
    if (!event || this.#isHeldApart(event) || !this.chooser.isNeeded(event)) {
      this.chooser.close();
      return false;
    }

    this.nextFree.miss = undefined;
    this.action.moveOn();
    this.chooser.open(event);
    return true;
  }

  /**
   * isHeldApart reports whether the customer has a hold on an event outside the order that is being collected.
   * @param {EventKey} event
   */
  #isHeldApart(event) {
    return this.claims.holdOn(event) !== undefined && this.order.seatsOf(event) === 0;
  }

  /**
   * book swaps to the event if a swap is in progress. Otherwise it adds the seats to the order if one is open or
   * collects is true, or else books them immediately.
   * @param {EventKey} event
   * @param {import('../common/types.js').Party[]} parties none if there was no choice; only picked seats make several
   */
  async book(event, parties, collects = false) {
    if (this.action.busy) {
      return;
    }
    if (this.session.isStranger) {
      signInFirst(this, {event, parties, waits: false});
      return;
    }

    const party = parties.at(0);
    const isForOrder = (collects || this.order.isOpen) && !this.#isHeldApart(event);
    const {swapping: old, customer} = this;
    const {eventType, eventID} = event;
    const items = (party ? parties : [{}]).map((one) => ({eventType, eventID, ...one}));
    const wanted = this.#captioned(event); // the listing forgets it if it is removed meanwhile
    if (old) {
      await this.send(t('doing.swap', {event: this.label(event, party)}), 'POST', 'swaps', {
        newEventID: eventID,
        newEventType: eventType,
        oldEventID: old.eventID,
        oldEventType: old.eventType,
        category: party?.category,
        apart: party?.apart,
      });
    } else if (isForOrder) {
      await this.order.add(items);
    } else if (party?.places || party?.ticketTypes || this.bookingOf(event)) {
      await this.order.bookAtOnce(items);
    } else {
      await this.send(t('doing.book', {event: this.label(event, party)}), 'POST', 'bookings', items[0]);
    }

    const code = this.action.failure?.code ?? '';
    const mayChooseAgain = party && code === 'event_full';
    const isMissed = this.action.state === 'refused' && offeredAfter.includes(code) && !mayChooseAgain;
    if (isMissed && customer === this.customer) {
      this.#offerAnother(wanted, code);
    } else if (isForOrder && !old) {
      catchFocus(`.ev button[value="${this.askedAt}"]`);
    } else {
      this.tickets.openIfJustBooked(event);
      if (party || linkedEvent()) {
        catchFocus(bookingsHeading);
      }
    }
  }

  /** @param {EventKey} booking */
  async #giveBack(booking) {
    this.askedAt = '';
    const path = `bookings/${booking.eventID}?eventType=${booking.eventType}`;
    await this.send(t('doing.cancel', {event: this.label(booking)}), 'DELETE', path);
    catchFocus(bookingsHeading);
  }

  /**
   * @param {string} doing
   * @param {string} method
   * @param {string} path below the customer's, unless it begins with a slash
   * @param {object} [body]
   * @param {object} [steps]
   * @param {Record<string, string>} [steps.headers]
   * @param {boolean} [steps.creates] the path is that of an order with a fresh ID
   * @param {() => Promise<boolean>} [steps.check] runs first, and reports whether the request is to be sent
   * @param {() => import('../common/action.js').Words} [steps.report] runs once the view shows the effect, and names it
   */
  send(doing, method, path, body, steps = {}) {
    const what = this.bookingFor ? `${doing} for ${whoIs(this.bookingFor)}` : doing;
    const takesSeats = steps.creates || path === 'bookings';
    const listedBefore = this.listing.events.value?.events ?? [];
    const showsTickets = steps.creates && this.session.isAccount; // see Tickets.openIfJustBooked
    this.nextFree.miss = undefined;
    return this.action.send({
      what,
      method,
      path: path.startsWith('/') ? path : `${customerPath(this.customer)}/${path}`,
      body,
      headers: showsTickets ? {...steps.headers, Prefer: 'qr-codes'} : steps.headers,
      creates: steps.creates,
      memo: {customer: this.bookingFor},
      check: steps.check,
      refused: (failure) => {
        const isOnMap = this.chooser.picks.refused(failure);
        if (!isOnMap && !failure.isOutage) {
          this.updates.afterRequest(); // the page was probably out of date
        }
        return isOnMap;
      },
      done: async ({wait, order, booking, qrCodes}) => {
        this.tickets.passes.supplied = qrCodes ?? [];
        this.dropIntentions();
        await (takesSeats ? this.updates.afterNewSeats({order, booking}, listedBefore) : this.updates.afterRequest());

        // The tickets below this note name the event. A late result can appear on any page, so it names it itself.
        const isBooked = path === 'bookings' || (method === 'PUT' && order && !order.expires);
        const deed = isBooked && this.session.isAccount && !this.action.isLate ? t('booking.confirmed') : what;
        const text = path === 'waits' ? t('wait.joined', {what, position: wait.position}) : withStop(deed);
        return steps.report?.() ?? {title: t('outcome.done'), text};
      },
    });
  }

  /**
   * catchUp shows the bookings that a request may have changed. A reload has emptied the field "Booking for".
   * @param {{customer?: string}} memo
   */
  async #catchUp({customer = ''} = {}) {
    if (this.#isShown) {
      this.bookingFor ||= customer;
      this.dropIntentions();
      await this.updates.afterRequest();
    }
  }

  /**
   * @param {Captioned} event
   * @param {string} code why it cannot be had
   */
  #offerAnother(event, code) {
    if (code === 'monthly_limit') {
      this.session.settings.refresh();
    }
    this.chooser.close();
    this.nextFree.lookBeyond(event, code);
    this.action.dismiss();
  }

  /**
   * salesOf returns whether the user can book an event now. Managers book outside the sales window, too.
   * @param {Captioned} event
   */
  salesOf(event) {
    return this.session.role === 'manager' ? 'open' : this.session.salesOf(event);
  }

  /**
   * needsShop reports whether an event is paid, and the user may therefore neither book nor change its seats.
   * @param {Captioned} event
   */
  needsShop(event) {
    const isPaid = event.paid || this.termsOf(event).paid;
    return Boolean(isPaid) && !this.session.actsForOthers;
  }

  /**
   * forbidsHolding reports whether the user may neither hold seats of an event nor join its waiting list.
   * @param {Captioned} event
   */
  forbidsHolding(event) {
    return this.session.identity.value?.noPaidHolds === true && this.needsShop(event);
  }

  /**
   * termsOf returns the terms of an event of which the customer has seats, as far as they are known.
   * @param {EventKey} event
   * @returns {Terms}
   */
  termsOf(event) {
    return this.schedule.value?.terms[keyOf(event)] ?? {};
  }

  /**
   * mayWaitFor reports whether the waiting list of an event takes the customer, for seats that are not free.
   * @param {Event} event
   */
  mayWaitFor(event) {
    const isOnSale = this.session.salesOf(event) === 'open'; // here, this applies to managers too
    return isOnSale && !this.swapping && !this.session.isPast(event) && !this.forbidsHolding(event);
  }

  /**
   * mayAddTo reports whether the customer can have another seat beside the booked ones.
   * @param {Captioned} booked
   */
  mayAddTo(booked) {
    const event = this.listed(booked) ?? booked;
    const isOnSale = this.salesOf(event) === 'open' && !this.session.isPast(event) && !this.needsShop(event);
    return isOnSale && !this.swapping && !this.#isHeldApart(event) && this.order.roomFor(event) > 0;
  }

  /**
   * concerns reports whether the page shows the customer's seats at event. An event's page shows no others.
   * @param {EventKey} event
   */
  concerns(event) {
    return !linkedEvent() || isLinked(event);
  }

  /** @param {EventKey} event */
  bookingOf(event) {
    return this.schedule.value?.bookings.find((booking) => keyOf(booking) === keyOf(event));
  }

  /**
   * listed returns an event with its counts, if the page shows or proposes it.
   * @param {EventKey} event
   * @returns {Event | undefined}
   */
  listed(event) {
    const known = [...this.listing.events.value?.events ?? [], this.nextFree.offer.value?.next];
    return known.find((one) => one && keyOf(one) === keyOf(event));
  }

  /**
   * captioned returns an event with the details that the page has of it.
   * @param {EventKey} event
   * @returns {Captioned}
   */
  #captioned(event) {
    return this.ownEvents.find((one) => keyOf(one) === keyOf(event)) ?? this.listed(event) ?? event;
  }

  /**
   * @param {EventKey} event
   * @param {import('../common/types.js').Party} [party] some of its seats
   */
  label(event, party = {}) {
    const isBare = Object.keys(event).every((name) => name === 'eventType' || name === 'eventID');
    const captioned = isBare ? this.#captioned(event) : event;
    return [labelOf(this.session, captioned), this.session.halls.partyOf(captioned, party)].filter(Boolean).join(', ');
  }

  render() {
    if (this.tickets.areShown) {
      return this.tickets.render([outcome(this.action), this.news.render()]);
    }

    const {actsForOthers} = this.session;
    const {state, failure, isLate} = this.action;
    const {miss} = this.nextFree;

    // A rejection is shown below its event's row. Other outcomes stay on the screen wherever the user scrolls.
    const refusal = miss ? this.nextFree.render(miss) : state === 'refused' && outcome(this.action);
    const chooser = this.chooser.render();
    const whoBooks = [
      actsForOthers && this.customerField?.render(this.bookingFor),
      this.swapping && this.#swapBar(this.swapping),
    ];
    const invitation = !this.customer && !actsForOthers && invitationFor(this.session);
    const showsEffect = state === 'done' && !isLate && this.schedule.state !== 'failed';
    const isEvident = (state === 'sending' && !failure) || showsEffect;
    if (linkedEvent()) {
      return html`${whoBooks}${this.eventPage.render({chooser, refusal, invitation, isEvident})}`;
    }

    const answer = [chooser, refusal];
    const hasRow = this.listing.events.value?.events.some((event) => keyOf(event) === this.askedAt);
    const listing = this.listing.render((event) => ({
      button: choicesFor(this, event),
      standing: this.claims.standing(event),
      below: [this.claims.question(event, 'row'), keyOf(event) === this.askedAt && answer],
    }));

    return html`
      <h1 class="gone">${this.title}</h1>
      ${this.news.render()}
      ${whoBooks}
      <div class="two">
        <div class="side">
          ${this.order.render()}
          ${this.claims.renderHolds()}
          ${this.customer ? bookingsOf(this) : invitation}
          ${this.claims.renderWaits()}
        </div>
        <div class="listing">${listing}</div>
      </div>
      <div class="outcome">
        ${!hasRow && answer}
        <div class="${isEvident && 'gone'}">${state !== 'refused' && outcome(this.action)}</div>
        ${this.order.renderBar()}
      </div>`;
  }

  /** @param {EventKey} booking */
  #swapBar(booking) {
    return html`
      <div class="swapbar" data-key="swap">
        <p>
          <b>${t('swap.heading', {event: this.label(booking)})}</b>
          ${t('swap.advice', {count: this.seatsWanted})}
          ${t('swap.newTickets')}
        </p>
        <button data-do="keep" autofocus ${blockedIf(this.action.busy)}>${t('swap.cancel')}</button>
      </div>`;
  }
}
