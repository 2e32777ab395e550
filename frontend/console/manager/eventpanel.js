// The panel in which a manager sees who has booked an event, changes it, and removes it.

import {about, caption, demand} from '../common/captions.js';
import {daysInFull} from '../common/dates.js';
import {DoorList} from './doorlist.js';
import {Editor} from './editor.js';
import {focusOn} from '../common/input.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded, note, pastTag} from '../common/parts.js';
import {Recent} from './recent.js';
import {Removal} from './removal.js';
import {partyOf} from '../common/seats.js';
import {Waitlist} from './waitlist.js';
import {count, keyOf} from '../common/words.js';

const pageSize = 200;

/**
 * @typedef {object} Details
 * @property {import('../common/types.js').Event} event
 * @property {import('../common/types.js').Guest[]} bookings one page of them, with a line for each seat
 * @property {string} [next]
 * @property {string[]} cursors where each page up to this one begins, without the first
 */

export class EventPanel {
  /** @type {string[]} those of the page of bookings that is wanted */
  cursors = [];

  editor = new Editor(this);
  waitlist = new Waitlist(this);
  doorList = new DoorList(this);
  recent = new Recent(this);
  removal = new Removal(this);

  /** @type {Load<boolean, Details>} */
  details = new Load(always, (_, signal) => this.#load(signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.editor.handlers,
    ...this.waitlist.handlers,
    ...this.doorList.handlers,
    ...this.removal.handlers,
    page: (button) => {
      const {cursors, next = ''} = this.details.value ?? {cursors: []};
      this.cursors = button.value === 'next' ? [...cursors, next] : cursors.slice(0, -1);
      return this.details.refresh();
    },
    keep: () => {
      const opener = this.editor.overtaken ? '#seats' : '[data-do=remove]';
      this.removal.asked = undefined;
      this.editor.overtaken = undefined;
      focusOn(opener);
    },
    confirm: () => this.editor.overtaken ? this.editor.save() : this.removal.remove(),
  };

  /**
   * @param {import('./city.js').CityView} view
   * @param {import('../common/types.js').Event} chosen
   */
  constructor(view, chosen) {
    this.view = view;
    this.chosen = chosen;
    this.key = keyOf(chosen);
    this.path = `/v1/events/${this.key}`;
  }

  /** @returns {import('../common/types.js').Event} the event, or what was known of it when it was chosen */
  get shown() {
    return this.event ?? this.chosen;
  }

  /** @returns {import('../common/types.js').Event | undefined} */
  get event() {
    return this.details.value?.event;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.details.watch(800, signal);
    this.waitlist.page.watch(800, signal);
    this.recent.changes.watch(1000, signal);
    this.removal.watch(signal);
  }

  /**
   * @param {AbortSignal} signal
   * @returns {Promise<Details>}
   */
  async #load(signal) {
    const {cursors, view: {session: {api}}} = this;
    const page = await api.get(`${this.path}/bookings`, {limit: pageSize, after: cursors.at(-1)}, signal);
    return {...page, cursors};
  }

  render() {
    const {shown, view} = this;
    const isGone = this.details.failure?.code === 'event_not_found';
    const parts = (/** @type {Details} */ all) => [
      this.#facts(all.event),
      this.editor.render(all.event),
      this.#people(all),
      this.waitlist.render(),
      this.removal.render(),
      this.recent.render(),
    ];

    // What a manager has typed outlasts the event.
    const {base} = this.editor;
    const content = isGone ?
      [note({key: 'gone', title: 'This event is no longer there.'}), base && this.editor.render(base)] :
      loaded(this.details, 'the bookings', parts);
    return html`
      <div class="panel" data-key="event ${this.key}">
        <div class="head">
          <h2 tabindex="-1">${daysInFull(shown)}</h2>
          <button class="quiet" data-do="close">Close</button>
        </div>
        <p class="fact">
          <b>${view.session.typeLabel(shown.eventType)} ${pastTag(shown)}</b> <span class="id">${shown.eventID}</span>
        </p>
        ${content}
      </div>`;
  }

  /** @param {import('../common/types.js').Event} event */
  #facts(event) {
    const seats = `${event.booked.toLocaleString('en')} of ${count(event.capacity, 'seat')} booked`;
    const inside = event.checkedIn && `${event.checkedIn.toLocaleString('en')} checked in`;
    const categories = Object.entries(event.byCategory ?? {}).map(([name, counts]) => {
      const taken = `${counts.booked.toLocaleString('en')} of ${event.categories?.[name].toLocaleString('en')} booked`;
      return html`<li data-key="${name}">${name}: ${[taken, demand(counts)].filter(Boolean).join(', ')}</li>`;
    });

    const {seatsPerCustomer = 1, paid} = event;
    const terms = [seatsPerCustomer > 1 && `Up to ${seatsPerCustomer} seats a customer. `, paid && 'Paid.'];
    return html`
      ${caption(event)}
      ${about(event, this.view.session.api.clock.now())}
      <p data-key="seats">${[seats, demand(event), inside].filter(Boolean).join(', ')}</p>
      ${categories.length > 0 && html`<ul class="categories small soft" data-key="categories">${categories}</ul>`}
      ${terms.some(Boolean) && html`<p class="small soft" data-key="terms">${terms}</p>`}`;
  }

  /** @param {Details} details */
  #people({event, bookings, next, cursors}) {
    const fateOf = this.removal.fatesByCustomer();
    const first = cursors.length * pageSize + 1;
    const pages = Math.max(Math.ceil(event.booked / pageSize), cursors.length + 1);
    const rows = bookings.map(({customerID, ticket, category, orderID, checkedIn}, index) => {
      const facts = [partyOf({category, orderID}), checkedIn && 'checked in'].filter(Boolean).join(', ');
      return html`
        <li data-key="${ticket ?? customerID}">
          <span class="soft">${first + index}</span>
          <span>${customerID}${facts && html`<span class="party soft">${facts}</span>`}</span>${fateOf?.(customerID)}
        </li>`;
    });

    return html`
      <section data-key="people">
        <div class="head">
          <h2>Who has booked</h2>
          ${fateOf && html`<span class="soft small">if you remove it</span>`}
        </div>
        ${event.booked === 0 ? html`<p class="soft">Nobody yet.</p>` : html`
          <ol class="people" data-key="from ${first}" tabindex="0" aria-label="Who has booked">${rows}</ol>`}
        ${(next || cursors.length > 0) && html`
          <p class="row pages" data-key="pages">
            <button data-do="page" value="previous" ${blockedIf(cursors.length === 0)}>Previous</button>
            <span>Page ${cursors.length + 1} of ${pages}</span>
            <button data-do="page" value="next" ${blockedIf(!next)}>Next</button>
          </p>`}
        ${Boolean(event.revision) && event.booked > 0 && this.doorList.render()}
      </section>`;
  }
}
