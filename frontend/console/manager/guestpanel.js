// The panel in which a manager finds a customer, and cancels a booking, a ticket, an order, a hold or a waiting-list
// entry.

import {Cancellations, ordersIn} from './cancellations.js';
import {appointment, kindOf, labelOf, moment, titleOf} from '../common/captions.js';
import {ContactCard} from './contactcard.js';
import {longestQuery, soughtIn} from '../common/customer.js';
import {placeWords} from '../common/hall.js';
import {handout} from './handout.js';
import {customerPath} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, confirmation, loaded, pastTag} from '../common/parts.js';
import {Passes} from '../common/passes.js';
import {Retype} from './retype.js';
import {aSeat} from '../common/seats.js';
import {KnownTerms} from '../common/terms.js';
import {TicketSearch} from './ticketsearch.js';
import {Transfer} from './transfer.js';
import {keyOf} from '../common/words.js';
import {paces} from '../common/polling.js';
import {whoIs} from '../common/names.js';

/** @typedef {import('./cancellations.js').Cancellation} Cancellation */
/** @typedef {import('../common/terms.js').Terms} Terms */
/** @typedef {import('../common/types.js').Schedule & {terms: Record<string, Terms | undefined>}} Schedule */

export class GuestPanel {
  opener = '.title [data-do=guests]';
  /** asked is the path of the cancellation that is to be confirmed, or empty. */
  asked = '';
  /** handedOut is the key of the booking whose tickets are shown, or empty. */
  handedOut = '';
  contact = new ContactCard(this);
  retype = new Retype(this);

  /** @type {Load<string, Schedule>} */
  schedule = new Load(() => this.customer || undefined, async (customer, signal) => {
    const {api} = this.view.session;
    /** @type {import('../common/types.js').Schedule} */
    const schedule = await api.get(`${customerPath(customer)}/bookings`, {}, signal);

    const typable = schedule.bookings.filter(({tickets}) => tickets.some((ticket) => this.retype.canType(ticket)));
    const known = this.former ? [this.former.shown] : [];
    return {...schedule, terms: await this.terms.of(typable, known, signal)};
  });

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.contact.handlers,
    ...this.retype.handlers,
    findGuest: (form) => this.#find(form.elements.customer),
    guest: (button) => {
      this.#turnTo(button.value);
      focusOn('[data-do=results]');
    },
    results: () => {
      this.#turnTo('');
      focusOn('#guest');
    },
    back: () => this.former?.comeBack(),
    handOut: (button) => {
      this.handedOut = this.handedOut === button.value ? '' : button.value;
    },
    resend: (button) => this.#resend(button.value),
    print: () => print(),
    ask: (button) => {
      this.asked = button.value;
    },
    keep: () => {
      const opener = `[data-do=ask][value="${this.asked}"]`;
      this.asked = '';
      focusOn(opener);
    },
    confirm: () => this.#cancel(),
  };

  /**
   * @param {import('./city.js').CityView} view
   * @param {string} [customer]
   * @param {import('./eventpanel.js').EventPanel} [former] the panel in whose lists the customer was found
   */
  constructor(view, customer = '', former = undefined) {
    this.view = view;
    this.customer = customer;
    this.former = former;
    this.key = former?.key;
    this.transfer = new Transfer(this);
    Object.assign(this.handlers, this.transfer.handlers);
    this.search = new TicketSearch(view.session);
    this.terms = new KnownTerms(view.session.api);
    this.passes = new Passes(view.session, () => {
      return this.schedule.value?.bookings.filter((booking) => keyOf(booking) === this.handedOut) ?? [];
    });
  }

  get #cancellations() {
    return new Cancellations(this.view.session, this.customer);
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.schedule.watch(paces.staff, signal);
    this.retype.order.watch(paces.staff, signal);
    this.passes.pictures.once(signal);
    signal.addEventListener('abort', () => this.search.ask(undefined));
  }

  /** @param {HTMLInputElement} field */
  async #find(field) {
    const text = field.value.trim();
    if (!this.search.takes(text)) {
      this.search.ask(undefined);
      this.#turnTo(soughtIn(field, this.view.session.homeCity) ?? '');
      field.value = this.customer || field.value;
      return;
    }

    this.#turnTo('');
    const named = await this.search.ask(text);
    if (named) {
      this.search.ask(undefined);
      this.#turnTo(named);
      changed();
    }
  }

  /** @param {string} customer */
  #turnTo(customer) {
    this.customer = customer;
    this.asked = '';
    this.handedOut = '';
    this.contact.close();
    this.view.action.moveOn();
  }

  /**
   * showTickets turns to a customer's tickets for an event.
   * @param {string} customer
   * @param {import('../common/types.js').EventKey} event
   */
  showTickets(customer, event) {
    this.customer = customer;
    this.handedOut = keyOf(event);
    Object.assign(document.getElementById('guest') ?? {}, {value: ''});
    return this.schedule.refresh();
  }

  /** @param {string} key of the event */
  #resend(key) {
    const {customer} = this;
    return this.view.send({
      what: `Emailing the tickets to ${whoIs(customer)}`,
      method: 'POST',
      path: `/v1/events/${key}/resends`,
      body: {customerID: customer},
      done: () => ({title: `The tickets will be emailed to ${whoIs(customer)}.`}),
    });
  }

  /** @param {import('../common/types.js').Booking} booking */
  #resendButton(booking) {
    const {hasMail, session, action} = this.view;
    const {email, undeliverable} = session.addressBook.of(this.customer) ?? {};
    return hasMail && email && !undeliverable && !session.hasEnded(booking) && html`
      <button class="quiet" data-do="resend" value="${keyOf(booking)}" ${blockedIf(action.busy)}
        >Resend by email</button>`;
  }

  async #cancel() {
    const {schedule: {value: schedule}, customer, view} = this;
    const wanted = schedule && this.#cancellations.all(schedule).find(({path}) => path === this.asked);
    if (!wanted) {
      return;
    }

    this.asked = '';
    await view.send({
      what: `${wanted.verb} ${wanted.object} for ${whoIs(customer)}`,
      method: 'DELETE',
      path: wanted.path,
      done: async () => {
        await this.schedule.refresh();
        return {title: wanted.done, text: `${whoIs(customer)}: ${wanted.lost ?? wanted.text}`};
      },
    });
    catchFocus('.city .side h2');
  }

  render() {
    const {customer, former} = this;
    const name = 'Name, ticket, order or customer ID';
    return html`
      <div class="panel" data-key="guest">
        <div class="head">
          <h2 tabindex="-1">${former ? whoIs(customer) : 'Find a guest'}</h2>
          <button class="quiet" data-do="${former ? 'back' : 'close'}">${former ? 'Back' : 'Close'}</button>
        </div>
        ${!former && html`
          <form class="finder" data-key="finder" data-submit="findGuest">
            <input id="guest" name="customer" data-default placeholder="Lee" maxlength="${longestQuery}"
              aria-label="${name}" title="${name}, such as Lee" required
              autocapitalize="off" spellcheck="false" autocomplete="off" autofocus>
            <button>Find</button>
          </form>`}
        ${customer && !former && html`
          <p class="row" data-key="results">
            <b>${whoIs(customer)}</b>
            ${this.search.isAsked && html`<button class="quiet" data-do="results">Back to the results</button>`}
          </p>`}
        ${customer && this.contact.render()}
        ${customer ? loaded(this.schedule, 'the bookings', (schedule) => this.#lists(schedule)) : this.#start()}
      </div>`;
  }

  /** start is what the panel shows until a customer is chosen. */
  #start() {
    if (this.search.isAsked) {
      return this.search.render();
    }
    return html`
      <p class="small soft" data-key="advice">
        Enter part of a name, a ticket number or code, an order ID, or a whole customer ID.
      </p>`;
  }

  /** @param {Schedule} schedule */
  #lists(schedule) {
    const {bookings, holds = [], waits = []} = schedule;
    const isHere = (/** @type {import('../common/types.js').EventKey} */ event) => Number(keyOf(event) === this.key);
    const lists = {
      'Bookings': [...bookings].sort((one, other) => isHere(other) - isHere(one)).map((one) => this.#booking(one)),
      'Orders': ordersIn(schedule).map((order) => this.#order(order)),
      'Holds': holds.filter(({orderID}) => !orderID).map((hold) => {
        const until = moment(hold.expires, this.view.session.zoneAt(hold));
        return this.#claim(hold, `held until ${until}`, this.#cancellations.hold(hold));
      }),
      'Waiting lists': waits.map((wait) => {
        return this.#claim(wait, `position ${wait.position}`, this.#cancellations.wait(wait));
      }),
    };

    const sections = Object.entries(lists).filter(([, rows]) => rows.length > 0).map(([name, rows]) => html`
      <section data-key="${name}"><h3>${name}</h3><ul class="owned">${rows}</ul></section>`);
    return sections.length > 0 ? sections : html`
      <p class="soft loading" data-key="nothing" role="status"
        >${whoIs(this.customer)} has no seats. ${this.#spelling}</p>`;
  }

  /** spelling is advice for a search that finds nothing. A number is a short ID here, but a custom ID in an import. */
  get #spelling() {
    const number = !this.former && /^(\w{4})(\d{4})$/.exec(this.customer);
    return number ? `For an imported guest, try ${number[1]}:${Number(number[2])}.` : '';
  }

  /** @param {import('../common/types.js').Booking} booking */
  #booking(booking) {
    const key = keyOf(booking);
    const {tickets} = booking;
    const all = this.#cancellations.booking(booking);
    const isShown = key === this.handedOut;
    const types = this.schedule.value?.terms[key]?.ticketTypes ?? [];
    const lines = tickets.map((ticket) => {
      const seat = [placeWords([ticket.place]), this.view.session.halls.partyOf(booking, ticket)];
      const facts = [`Ticket ${ticket.ticket}`, ...seat, ticket.checkedIn && 'checked in'];
      const one = this.#cancellations.ticket(booking, ticket);
      const cancel = tickets.length > 1 && this.#button(one, 'Cancel');
      const buttons = [this.retype.button(ticket, types), this.transfer.button(ticket), cancel];
      return html`
        <li data-key="${ticket.ticket}">
          <span>${facts.filter(Boolean).join(', ')}</span>
          <span>${buttons}</span>
          ${this.#question(one)}${this.retype.form(ticket, types)}${this.transfer.form(ticket)}
        </li>`;
    });

    return html`
      <li data-key="${key}">
        ${this.#caption(booking)}
        ${this.view.session.halls.isSplit(booking) && html`<p data-key="split">These seats are not together.</p>`}
        <ul class="lines small" data-key="lines">${lines}</ul>
        <p class="do" data-key="do">
          ${this.#button(all)}
          <button class="quiet" data-do="handOut" value="${key}" aria-expanded="${String(isShown)}"
            >${isShown ? 'Hide' : 'Show'} the ${tickets.length === 1 ? 'ticket' : 'tickets'}</button>
          ${this.#resendButton(booking)}
        </p>
        ${this.#question(all)}
        ${isShown && handout(this.passes, this.customer)}
      </li>`;
  }

  /** @param {import('./cancellations.js').Order} order */
  #order(order) {
    const cancellation = this.#cancellations.order(order);
    const items = order.items.map((item) => {
      const {session} = this.view;
      const seats = [aSeat(item.seats), session.halls.labelOf(item, item.category)].filter(Boolean).join(', ');
      return html`<p class="small">${labelOf(session, item)}: ${seats}</p>`;
    });
    const until = order.expires && moment(order.expires, this.view.session.homeZone);
    return html`
      <li data-key="${order.orderID}">
        <p><b>${order.orderID}</b> ${until && html`<span>held until ${until}</span>`}</p>
        ${items}
        <p class="do" data-key="do">${this.#button(cancellation)}</p>
        ${this.#question(cancellation)}
      </li>`;
  }

  /**
   * @param {import('../common/types.js').Hold | import('../common/types.js').Wait} claim
   * @param {string} state
   * @param {Cancellation} cancellation
   */
  #claim(claim, state, cancellation) {
    return html`
      <li data-key="${keyOf(claim)}">
        ${this.#caption(claim)}
        <p class="small">${[this.view.session.halls.partyOf(claim, claim) || '1 seat', state].join(', ')}</p>
        <p class="do" data-key="do">${this.#button(cancellation)}</p>
        ${this.#question(cancellation)}
      </li>`;
  }

  /** @param {import('../common/types.js').Captioned} event */
  #caption(event) {
    const kind = kindOf(this.view.session, event);
    return html`
      <p><b><bdi>${titleOf(event) || kind}</bdi></b> ${pastTag(this.view.session, event)}</p>
      <p class="soft">${appointment(event)}${titleOf(event) && `. ${kind}`}</p>`;
  }

  /**
   * @param {Cancellation} cancellation
   * @param {string} [text] a short one, where the line says the rest
   */
  #button({path, verb, object}, text) {
    return html`
      <button class="quiet" data-do="ask" value="${path}" ${text && html`aria-label="${verb} ${object}"`}
        ${blockedIf(this.view.action.busy)}>${text ?? `${verb} ${object}`}</button>`;
  }

  /** @param {Cancellation} cancellation */
  #question({path, verb, object, text}) {
    return path === this.asked && confirmation({
      title: `${verb} ${object} for ${whoIs(this.customer)}?`,
      text: `${text} This cannot be undone.`,
      yes: `Yes, ${verb.toLowerCase()} ${object}`,
      blocked: this.view.action.busy,
    });
  }
}
