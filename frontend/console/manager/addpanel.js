// The panel in which a manager adds an event.

import {lanes} from './calendar.js';
import {nounOf, salesWindow} from '../common/captions.js';
import {CategoryRows} from './categories.js';
import {dateOf, dayLength, dayOffset, whenInFull} from '../common/dates.js';
import {Failure, asFailure} from '../common/failure.js';
import {
  descriptionFields, differences, editsIn, leadingFields, membersOf, salesFold, termFields, textsOf, ticketTypeFields,
  timeFields, usesTicketing, validate,
} from './fields.js';
import {Folds} from './folds.js';
import {hasFeature} from '../common/features.js';
import {isLimit, unsold} from './hallnotes.js';
import {planOptions, plansOf} from './hallspanel.js';
import {isOwn, patterns, shortEventID} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {blockedIf, choices, confirmation} from '../common/parts.js';
import {count, defaultTypes, firstDate, keyOf, lastDate} from '../common/words.js';
import {nameOf, ownEventID} from './eventnames.js';

/**
 * @typedef {import('../common/types.js').EventKey & {capacity: number, details: object}} Draft Its details have no
 * capacity if that is automatic, from the seating plan.
 */
/** @typedef {{draft: Draft, existing: import('../common/types.js').Event}} Clash */

/** longestStem is how many characters of a title go into a custom ID. */
const longestStem = 40;

/** usualSeats is the capacity of an event whose field stays empty, and that has no seating plan. */
const usualSeats = 30;

/** uncopied are the fields that would be wrong on another date. */
const uncopied = ['date', 'endDate', 'opens', 'closes'];

export class AddPanel {
  /** @type {import('../common/types.js').Event | undefined} the event of which this is a copy */
  original = undefined;
  /** @type {Clash | undefined} */
  clash = undefined;
  /** @type {import('./fields.js').Texts} */
  typed = {};
  eventType = 'seminar';
  /** name is what is typed as a custom ID. */
  name = '';
  wantsShortID = false;
  categories = new CategoryRows();
  folds = new Folds();

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.categories.handlers,
    fold: (summary) => this.folds.toggle(summary),
    create: (form) => this.#create(form),
    type: (form) => this.#read(form),
    confirm: () => this.clash && this.#put(this.clash.draft, this.clash.existing),
    keep: () => {
      this.clash = undefined;
      focusOn('#date');
    },
  };

  /**
   * @param {import('./city.js').CityView} view
   * @param {string} date
   * @param {string} slot
   */
  constructor(view, date, slot) {
    this.view = view;
    this.date = date;
    this.slot = slot;
    this.typedSlot = slot;
    this.plans = plansOf(view.session);
  }

  /**
   * copying returns a panel that is filled in from original. Its date is empty, so that one click can't put the same
   * show on sale twice.
   * @param {import('./city.js').CityView} view
   * @param {import('../common/types.js').Event} original
   */
  static copying(view, original) {
    const texts = textsOf({...original, capacity: original.capacityFollows && original.plan ? '' : original.capacity});
    const typed = Object.fromEntries(Object.entries(texts).filter(([name, text]) => text && !uncopied.includes(name)));
    const panel = new AddPanel(view, '', '0');
    panel.input = {...panel.input, original, typed, eventType: original.eventType};
    return panel;
  }

  /** input is what the form holds. */
  get input() {
    const {original, typed, typedSlot, eventType, name, wantsShortID} = this;
    return {original, typed, typedSlot, eventType, name, wantsShortID};
  }

  set input(input) {
    Object.assign(this, input);
    this.categories.show(membersOf(input.typed).categories ?? {});
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.plans.once(signal);
  }

  /** places is the number of seats in the chosen seating plan. */
  get #places() {
    return this.#placesIn(this.typed.plan);
  }

  /** @param {string | undefined} plan */
  #placesIn(plan) {
    return this.plans.value?.find(({planID}) => planID === plan)?.places;
  }

  get unsaved() {
    const {title, description, venue} = this.typed;
    return Boolean(title || description || venue) && 'The new event has not been saved.';
  }

  /** @param {HTMLFormElement} form */
  #read(form) {
    this.#moveLastDay(form);
    const given = new FormData(form);
    this.typedSlot = String(given.get('slot') ?? this.typedSlot);
    this.typed = editsIn(form, {});
    this.eventType = String(given.get('eventType'));
    this.name = String(given.get('name') ?? '').trim();
    this.wantsShortID = given.has('short');
    this.clash = undefined; // the question was about what the form held before
    this.categories.read(form);
    validate(form, this.typed);
  }

  /**
   * moveLastDay gives a copy as many days as its original, whenever its date changes.
   * @param {HTMLFormElement} form
   */
  #moveLastDay({date, endDate}) {
    const {original} = this;
    if (original?.endDate && endDate && date.validity.valid && date.value !== this.typed.date) {
      endDate.value = dayOffset(date.value, (Date.parse(original.endDate) - Date.parse(dateOf(original))) / dayLength);
    }
  }

  /** blocked are the original's blocked seats, which no field shows. They fit only its seating plan. */
  get #blocked() {
    return this.typed.plan === this.original?.plan ? this.original?.blocked : undefined;
  }

  /** isReady reports whether the form knows the seats of its seating plan. */
  get #isReady() {
    return !this.typed.plan || this.plans.value !== undefined;
  }

  /** mayBeShort reports whether the form offers a short ID. As in an import, only the default types can have one. */
  get #mayBeShort() {
    return !this.name && Object.hasOwn(defaultTypes, this.eventType);
  }

  /**
   * ownName is the name in the event's custom ID. If it is empty, the event gets the short ID of its day and slot. That
   * is not the default, because such an event cannot be postponed.
   */
  get #ownName() {
    if (this.name || (this.wantsShortID && this.#mayBeShort)) {
      return this.name;
    }

    const {title = '', date = this.date, startTime = ''} = this.typed;
    const words = title.normalize('NFKD').toLowerCase().replace(/\p{M}/gu, '').match(/[a-z0-9]+/g) ?? [this.eventType];
    return [words.join('-').slice(0, longestStem), date, startTime.replace(':', '')].filter(Boolean).join('-');
  }

  /** @param {HTMLFormElement} form */
  async #create(form) {
    this.#read(form);
    if (!form.reportValidity() || !this.#isReady) {
      return;
    }

    this.folds.reopenUsed();

    const {homeCity: city, homeZone: zone} = this.view.session;
    const {date, ...undated} = this.typed;
    const name = this.#ownName;
    const members = membersOf({capacity: this.#places ? '' : `${usualSeats}`, ...(name ? this.typed : undated)}, zone);
    members.blocked = this.#blocked ?? null;
    const draft = {
      eventType: this.eventType,
      eventID: name ? ownEventID(city, name) : shortEventID(city, date, Number(this.typedSlot)),
      capacity: members.capacity ?? this.#places,
      details: Object.fromEntries(Object.entries(members).filter(([, value]) => value !== null)),
    };
    await this.#put(draft);
  }

  /**
   * isFree reports whether there is no such event yet: the request that adds an event also changes one. The calendar
   * cannot tell, because it may show another month.
   * @param {Draft} draft
   */
  async #isFree(draft) {
    const answer = await this.view.session.api.get(`/v1/events/${keyOf(draft)}`).catch(asFailure);
    if (!(answer instanceof Failure)) {
      this.clash = {draft, existing: answer.event};
      return false;
    }
    if (answer.code !== 'event_not_found') {
      throw answer;
    }
    return true;
  }

  /**
   * put adds an event, or changes the one that the manager was asked about. The cluster rejects the request if a
   * colleague was faster, and the manager is asked again.
   * @param {Draft} draft
   * @param {import('../common/types.js').Event} [existing]
   */
  #put(draft, existing) {
    const isTaken = () => this.#isFree(draft).then((isFree) => !isFree, (error) => !asFailure(error));
    const seats = count(draft.capacity, 'seat');
    this.clash = undefined;
    return this.view.send({
      what: `Saving ${nameOf(this.view.session, {...draft, ...draft.details})}, with ${seats}`,
      method: 'PUT',
      path: `/v1/events/${keyOf(draft)}`,
      headers: existing ? {'If-Match': `"${existing.revision}"`} : {'If-None-Match': '*'},
      body: draft.details,
      memo: {key: keyOf(draft)},
      check: existing ? undefined : () => this.#isFree(draft),
      refused: (failure) => failure.code === 'precondition_failed' && this.view.panel === this && isTaken(),
      done: ({outcome, event}) => {
        this.typed = {};
        if (this.view.panel === this) {
          this.view.choose(event);
        }
        if (outcome !== 'created') {
          const title = hasDetails(draft) ? 'Event saved.' : 'Number of seats updated.';
          return {title, text: `The event already existed. It now has ${count(event.capacity, 'seat')}.`};
        }
        const {session} = this.view;
        const text = session.isPast(event) ? 'Its date is in the past.' : whoCanBook(session, event);
        return {title: 'Event added.', text};
      },
    });
  }

  render() {
    const [places = 0, seats] = [this.#places, Number(this.typed.capacity)];
    const endsFrom = this.typed.date || this.date || firstDate;
    const when = html`${this.#dateField()}${timeFields(this.typed, {endsFrom})}`;
    return html`
      <form data-submit="create" data-input="type" data-key="add ${this.date} ${this.slot}">
        <div class="head">
          <h2 tabindex="-1">New event</h2>
          <button type="button" class="quiet" data-do="close">Close</button>
        </div>
        <div class="opts">
          ${this.original && this.#aboutCopy(this.original)}
          ${leadingFields(this.typed, when, true)}
          ${this.#typeField()}
          ${descriptionFields(this.typed)}
          <div data-key="seats">
            <label class="lab" for="seats">Seats</label>
            <input id="seats" type="number" name="capacity" min="1" max="1000000" value="${this.typed.capacity}"
              placeholder="${places || usualSeats}">
          </div>
          ${seats > 0 && seats < places && unsold(places, seats)}
          ${this.#ticketingFold()}
          ${salesFold(this.typed, this.folds, this.view.session.homeZone)}
          ${this.#idFold()}
        </div>
        <p class="submit">
          <button class="main" ${blockedIf(this.view.action.busy || !this.#isReady)}>Add event</button>
        </p>
      </form>
      ${this.clash && this.#question(this.clash)}`;
  }

  #ticketingFold() {
    const {halls} = this.view.session;
    const {typed} = this;
    return this.folds.render({key: 'ticketing', title: 'Seating and tickets', isUsed: usesTicketing(typed)}, [
      this.#hallField(),
      termFields(typed, this.categories.render({}, halls.planned(typed.plan))),
      ticketTypeFields(typed),
    ]);
  }

  /** idFold also opens if the ID is taken, because the question then advises a new one. */
  #idFold() {
    const isUsed = Boolean(this.name || this.wantsShortID || this.clash);
    return this.folds.render({key: 'id', title: 'Event ID', isUsed}, [
      nameField(this.name, this.#ownName),
      this.#mayBeShort && this.#shortField(),
    ]);
  }

  /** @param {import('../common/types.js').Event} original */
  #aboutCopy(original) {
    return html`
      <p class="small soft" data-key="copy">
        This is a copy of ${nameOf(this.view.session, original)}, without its bookings. Choose its date.
        ${this.#blocked && 'The same seats will be blocked.'}
        ${(original.opens || original.closes) && html`<b>The sales times were not copied.</b>`}
      </p>`;
  }

  #dateField() {
    return html`
      <div data-key="date">
        <label class="lab" for="date">Date</label>
        <p class="row">
          <input id="date" type="date" name="date" value="${this.typed.date ?? this.date}" min="${firstDate}"
            max="${lastDate}" required>
          <span class="small if-invalid">Choose a date between 2000 and 2099.</span>
        </p>
      </div>`;
  }

  #shortField() {
    const slots = choices('slot', lanes, this.typedSlot);
    return html`
      <div data-key="short">
        <label><input type="checkbox" name="short" ${this.wantsShortID && html`checked`}>Use a short ID</label>
        ${this.wantsShortID && html`
          <p class="row"><span class="pick" role="radiogroup" aria-label="Time of day">${slots}</span></p>
          <p class="small soft">A short ID contains the date, so the event cannot be moved to another day.</p>`}
      </div>`;
  }

  #hallField() {
    // A form that is already filled in must keep its seating plan while the list is loading.
    const {plan} = this.typed;
    const options = plan && !this.plans.value ?
      html`<option value="${plan}">${plan}</option>` :
      planOptions(this.plans.value ?? [], plan);
    return html`
      <div class="fields" data-key="hall">
        <div>
          <label class="lab" for="plan">Seating plan</label>
          <select id="plan" name="plan">${options}</select>
        </div>
      </div>`;
  }

  /** typeField is a row of choices while there are only the three default types. */
  #typeField() {
    const {types} = this.view.session;
    if (types.length <= 3) {
      return html`
        <fieldset data-key="types">
          <legend>Event type</legend>
          <span class="pick">${choices('eventType', Object.fromEntries(types), this.eventType)}</span>
        </fieldset>`;
    }

    const options = types.map(([name, label]) => html`
      <option data-key="${name}" value="${name}" ${name === this.eventType && html`selected`}>${label}</option>`);
    return html`
      <div class="fields" data-key="type list">
        <div>
          <label class="lab" for="type">Event type</label>
          <select id="type" name="eventType">${options}</select>
        </div>
      </div>`;
  }

  /**
   * hallSeats shows the change in capacity that a new seating plan causes, because no field of the draft has it.
   * @param {Clash} clash
   */
  #hallSeats({draft, existing}) {
    const isNewHall = !('capacity' in draft.details) && this.typed.plan !== existing.plan;
    const isKept = isLimit(existing, this.#placesIn(existing.plan) ?? 0) ||
      (existing.capacity < draft.capacity && hasFeature(this.view.session, 'keptCapacity'));
    const follows = existing.capacityFollows || !isKept;
    return isNewHall && follows && html`
      <span class="difference">
        Seats: from ${existing.capacity} to the ${count(draft.capacity, 'seat')} in the seating plan
      </span>`;
  }

  /** @param {Clash} clash */
  #question({draft, existing}) {
    const name = existing.title ? html`“<bdi>${existing.title}</bdi>”` : 'It';
    const booked = count(existing.booked, (existing.seatsPerCustomer ?? 1) > 1 ? 'booked seat' : 'booking');
    const facts = [name, ` has ${count(existing.capacity, 'seat')} and ${booked}.`];
    const {homeZone} = this.view.session;
    const changes = hasDetails(draft) && differences(existing, {...existing, ...draft.details}, homeZone);

    const {session} = this.view;
    const noun = nounOf(session, draft);
    const which = isOwn(draft.eventID) ? `with the ID ${draft.eventID}` : `on ${whenInFull(draft)}`;
    const beside = ' To add a separate event, enter a new custom ID.';
    return confirmation({
      title: `There is already ${/^[aeiou]/i.test(noun) ? 'an' : 'a'} ${noun} ${which}.`,
      text: [facts, beside, changes && [' This would change:', this.#hallSeats({draft, existing}), changes]],
      yes: changes ? 'Update the event' : `Change it to ${count(draft.capacity, 'seat')}`,
      blocked: this.view.action.busy,
    });
  }
}

/**
 * @param {string} typed
 * @param {string} name that the event gets if nothing is typed
 */
function nameField(typed, name) {
  return html`
    <div class="fields" data-key="name">
      <div>
        <label class="lab" for="name">Custom ID (optional)</label>
        <input id="name" name="name" pattern="${patterns.eventName}" placeholder="${name}" autocapitalize="off"
          title="Use up to 64 letters, digits, dots, hyphens and underscores" spellcheck="false" autocomplete="off"
          value="${typed}" aria-describedby="naming">
      </div>
      <p class="small soft" id="naming">
        If you leave this empty, the ID is made from the title, date and time.
      </p>
    </div>`;
}

/**
 * whoCanBook says how and when people get seats for a new event.
 * @param {import('../common/session.js').Session} session
 * @param {import('../common/types.js').Event} event
 */
function whoCanBook(session, event) {
  const sales = salesWindow(session, event);
  if (!event.paid && session.hasOpenSignIn) {
    return sales || 'People can book it now.';
  }

  const limit = event.paid ?
    'Visitors can’t book a paid event themselves.' :
    'Visitors can’t book it themselves unless you give them a sign-in link.';
  return `${limit} They get seats at the counter or from your online shop. ${sales || ''}`;
}

/** @param {Draft} draft */
function hasDetails({details}) {
  return Object.keys(details).some((name) => name !== 'capacity');
}
