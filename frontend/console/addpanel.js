// The panel in which a manager adds an event.

import {lanes} from './calendar.js';
import {salesWindow} from './captions.js';
import {Failure, asFailure} from './failure.js';
import {detailFields, differences, editsIn, membersOf, validate} from './fields.js';
import {focusOn} from './input.js';
import {html} from './markup.js';
import {blockedIf, choices, confirmation, loaded} from './parts.js';
import {count, eventID, firstDate, isPast, keyOf, lastDate, types, whenInFull} from './words.js';

/** @typedef {import('./types.js').EventKey & {capacity: number, details: object}} Draft */
/** @typedef {{draft: Draft, existing: import('./types.js').Event}} Clash */

export class AddPanel {
  /** @type {Clash | undefined} */
  clash = undefined;
  /** @type {import('./fields.js').Texts} */
  typed = {};

  /** @type {import('./types.js').Handlers} */
  handlers = {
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
  }

  /** @param {HTMLFormElement} form */
  #read(form) {
    this.typed = editsIn(form, {});
    this.clash = undefined; // the question was about what the form held before
    validate(form, this.typed);
  }

  /** @param {HTMLFormElement} form */
  async #create(form) {
    this.#read(form);
    if (!form.reportValidity() || this.view.session.boxOffice.value === undefined) {
      return;
    }

    const given = new FormData(form);
    const draft = {
      eventType: String(given.get('eventType')),
      eventID: eventID(this.view.session.homeCity, given.get('date'), given.get('slot')),
      capacity: Number(given.get('capacity')),
      details: Object.fromEntries(Object.entries(membersOf(this.typed)).filter(([, value]) => value !== null)),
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
   * put adds an event, or changes the one that the manager was asked about. From level 2 on, the cluster refuses if a
   * colleague was faster, and the manager is asked anew.
   * @param {Draft} draft
   * @param {import('./types.js').Event} [existing]
   */
  #put(draft, existing) {
    /** @type {Record<string, string>} */
    const precondition = existing?.revision ? {'If-Match': `"${existing.revision}"`} : {'If-None-Match': '*'};
    const isConditional = existing ? Boolean(existing.revision) : this.view.session.hasBoxOffice;
    const isTaken = () => this.#isFree(draft).then((isFree) => !isFree, (error) => !asFailure(error));
    const seats = count(draft.capacity, 'seat');
    this.clash = undefined;
    return this.view.send({
      what: `Saving ${types[draft.eventType]}, ${whenInFull(draft.eventID)}, with ${seats}`,
      method: 'PUT',
      path: `/v1/events/${keyOf(draft)}`,
      headers: isConditional ? precondition : undefined,
      body: {...draft.details, capacity: draft.capacity},
      check: existing ? undefined : () => this.#isFree(draft),
      refused: (failure) => failure.code === 'precondition_failed' && this.view.panel === this && isTaken(),
      done: ({outcome, event}) => {
        if (this.view.panel === this) {
          this.view.choose(keyOf(draft));
        }
        if (outcome !== 'created') {
          const title = hasDetails(draft) ? 'The event is saved.' : 'The number of seats is changed.';
          return {title, text: `The event was there already. It now has ${seats}.`};
        }
        const sales = salesWindow(event, this.view.session.api.clock.now()) || 'People can book it now.';
        const text = isPast(draft.eventID) ? 'Its day is in the past.' : sales;
        return {title: 'The event is there.', text};
      },
    });
  }

  render() {
    const {boxOffice} = this.view.session;
    const isKnown = boxOffice.value !== undefined;
    const details = isKnown ? boxOffice.value && detailFields(this.typed) : loaded(boxOffice, 'the form', () => false);
    return html`
      <form data-submit="create" data-input="type" data-key="add ${this.date} ${this.slot}">
        <div class="head">
          <h2 tabindex="-1">New event</h2>
          <button type="button" class="quiet" data-do="close">Close</button>
        </div>
        <div class="opts">
          <div>
            <label class="lab" for="date">When</label>
            <p class="row">
              <input id="date" type="date" name="date" value="${this.date}" min="${firstDate}" max="${lastDate}"
                required autofocus>
              <span class="pick" role="radiogroup" aria-label="Time of day">${choices('slot', lanes, this.slot)}</span>
              <span class="small if-invalid">Choose a date in the years 2000 to 2099.</span>
            </p>
          </div>
          <fieldset><legend>What</legend><span class="pick">${choices('eventType', types, 'seminar')}</span></fieldset>
          <div>
            <label class="lab" for="seats">Seats</label>
            <input id="seats" type="number" name="capacity" min="1" max="1000000" value="30" required>
          </div>
          ${details}
          <p data-key="add"><button class="main" ${blockedIf(this.view.action.busy || !isKnown)}>Add it</button></p>
        </div>
      </form>
      ${this.clash && this.#question(this.clash)}`;
  }

  /** @param {Clash} clash */
  #question({draft, existing}) {
    const name = existing.title ? html`“<bdi>${existing.title}</bdi>”` : 'It';
    const facts = [name, ` has ${count(existing.capacity, 'seat')} and ${count(existing.booked, 'booking')}.`];
    const changes = hasDetails(draft) && differences(existing, {...existing, ...draft.details});
    return confirmation({
      title: `There is a ${types[draft.eventType].toLowerCase()} on ${whenInFull(draft.eventID)} already.`,
      text: [facts, changes && [' This would change:', changes]],
      yes: changes ? 'Change it' : `Change it to ${count(draft.capacity, 'seat')}`,
      blocked: this.view.action.busy,
    });
  }
}

/** @param {Draft} draft */
function hasDetails({details}) {
  return Object.keys(details).some((name) => name !== 'capacity');
}
