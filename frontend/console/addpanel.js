// The panel in which a manager adds an event.

import {lanes} from './calendar.js';
import {Failure, asFailure} from './failure.js';
import {html} from './markup.js';
import {blockedIf, choices, confirmation} from './parts.js';
import {count, eventID, firstDate, isPast, keyOf, lastDate, types, whenInFull} from './words.js';

/** @typedef {import('./types.js').EventKey & {capacity: number}} Draft */
/** @typedef {{draft: Draft, existing: {capacity: number, booked: number}}} Clash */

export class AddPanel {
  /** @type {Clash | undefined} */
  clash = undefined;

  /** @type {import('./types.js').Handlers} */
  handlers = {
    create: (form) => this.#create(form),
    confirm: () => this.clash && this.#put(this.clash.draft),
    keep: () => {
      this.clash = undefined;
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
  async #create(form) {
    if (!form.reportValidity()) {
      return;
    }

    const given = new FormData(form);
    const draft = {
      eventType: String(given.get('eventType')),
      eventID: eventID(this.view.session.homeCity, given.get('date'), given.get('slot')),
      capacity: Number(given.get('capacity')),
    };
    await this.#put(draft, () => this.#isFree(draft));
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
   * @param {Draft} draft
   * @param {() => Promise<boolean>} [check]
   */
  #put(draft, check) {
    const seats = count(draft.capacity, 'seat');
    this.clash = undefined;
    return this.view.send({
      what: `Saving ${types[draft.eventType]}, ${whenInFull(draft.eventID)}, with ${seats}`,
      method: 'PUT',
      path: `/v1/events/${keyOf(draft)}`,
      body: {capacity: draft.capacity},
      check,
      done: ({outcome}) => {
        if (this.view.panel === this) {
          this.view.choose(keyOf(draft));
        }
        if (outcome !== 'created') {
          return {title: 'The number of seats is changed.', text: `The event was there already. It now has ${seats}.`};
        }
        const text = isPast(draft.eventID) ? 'Its day is in the past.' : 'People can book it now.';
        return {title: 'The event is there.', text};
      },
    });
  }

  render() {
    return html`
      <form data-submit="create" data-key="add ${this.date} ${this.slot}">
        <div class="head"><h2>New event</h2><button type="button" class="quiet" data-do="close">Close</button></div>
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
          <p><button class="main" ${blockedIf(this.view.action.busy)}>Add it</button></p>
        </div>
      </form>
      ${this.clash && this.#question(this.clash)}`;
  }

  /** @param {Clash} clash */
  #question({draft, existing}) {
    return confirmation({
      title: `There is a ${types[draft.eventType].toLowerCase()} on ${whenInFull(draft.eventID)} already.`,
      text: `It has ${count(existing.capacity, 'seat')} and ${count(existing.booked, 'booking')}.`,
      yes: `Change it to ${count(draft.capacity, 'seat')}`,
      blocked: this.view.action.busy,
    });
  }
}
