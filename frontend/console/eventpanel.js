// The panel in which a manager sees who has booked an event, changes it, and removes it.

import {about, caption, demand, endings} from './captions.js';
import {DoorList} from './doorlist.js';
import {Editor} from './editor.js';
import {focusOn} from './input.js';
import {Load, always} from './load.js';
import {html} from './markup.js';
import {blockedIf, choices, confirmation, loaded, note, pastTag} from './parts.js';
import {Recent} from './recent.js';
import {Waitlist} from './waitlist.js';
import {count, eventOf, isPast, types, whenBeside, whenInFull} from './words.js';

const pageSize = 200;

/** previewLifetime is for how many milliseconds a preview is kept while nothing that the page can see changes. */
const previewLifetime = 10_000;

const fates = {
  rebook: 'Move people to the next free one',
  cancel: 'Cancel all bookings',
  refuse: 'Only if nobody has booked',
};

/** @typedef {import('./types.js').Affected} Affected */

/**
 * @typedef {object} Details
 * @property {import('./types.js').Event} event
 * @property {{customerID: string}[]} bookings one page of them
 * @property {string} [next]
 * @property {string[]} cursors where each page up to this one begins, without the first
 * @property {Affected[]} preview what a removal with rebooking would do, for all bookings
 * @property {import('./types.js').Effect[]} released the holds and waits that a removal would end
 * @property {string} basis what was known when the preview was made
 */

export class EventPanel {
  /** @type {string[]} those of the page of bookings that is wanted */
  cursors = [];
  isConfirming = false;
  /** @type {number | undefined} that of the event when the removal was asked for */
  askedRevision = undefined;

  editor = new Editor(this);
  waitlist = new Waitlist(this);
  doorList = new DoorList(this);
  recent = new Recent(this);

  /** @type {Load<boolean, Details>} */
  details = new Load(always, (_, signal, previous) => this.#load(signal, previous));

  /** @type {import('./types.js').Handlers} */
  handlers = {
    ...this.editor.handlers,
    ...this.waitlist.handlers,
    ...this.doorList.handlers,
    page: (button) => {
      const {cursors, next = ''} = this.details.value ?? {cursors: []};
      this.cursors = button.value === 'next' ? [...cursors, next] : cursors.slice(0, -1);
      return this.details.refresh();
    },
    fate: (input) => {
      this.fate = input.value;
      this.isConfirming = false;
    },
    remove: () => {
      this.isConfirming = true;
      this.askedRevision = this.event?.revision;
      this.editor.overtaken = undefined;
    },
    keep: () => {
      const opener = this.editor.overtaken ? '#seats' : '[data-do=remove]';
      this.isConfirming = false;
      this.editor.overtaken = undefined;
      focusOn(opener);
    },
    confirm: () => this.editor.overtaken ? this.editor.save() : this.details.value && this.#remove(this.details.value),
  };

  /**
   * @param {import('./city.js').CityView} view
   * @param {string} key
   */
  constructor(view, key) {
    const {eventID, eventType} = eventOf(key);
    this.view = view;
    this.key = key;
    this.id = eventID;
    this.type = types[eventType];
    this.path = `/v1/events/${key}`;
    // People who were at an event do not want a seat at the next one.
    this.fate = isPast(eventID) ? 'cancel' : 'rebook';
  }

  /** @returns {import('./types.js').Event | undefined} */
  get event() {
    return this.details.value?.event;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.details.watch(800, signal);
    this.waitlist.page.watch(800, signal);
    this.recent.changes.watch(1000, signal);
  }

  /**
   * @param {AbortSignal} signal
   * @param {Details} [previous]
   * @returns {Promise<Details>}
   */
  async #load(signal, previous) {
    const {cursors, view: {session: {api}, events}} = this;
    const page = await api.get(`${this.path}/bookings`, {limit: pageSize, after: cursors.at(-1)}, signal);

    // A preview names every booking, so it is too long to be asked for each time.
    const basis = JSON.stringify([page, events.value, Math.floor(Date.now() / previewLifetime)]);
    if (previous?.basis === basis) {
      return {...previous, cursors};
    }
    const {affected = [], released = []} = await api.get(`${this.path}/removal`, {bookings: 'rebook'}, signal);
    return {...page, cursors, basis, preview: affected, released};
  }

  /** @param {Details} details */
  #remove({preview, released}) {
    // Consent to remove an empty event does not cover a booking that has come since.
    const fate = preview.length + released.length === 0 ? 'refuse' : this.fate;
    this.isConfirming = false;
    return this.view.send({
      what: `Removing ${this.type}, ${whenInFull(this.id)}`,
      method: 'DELETE',
      path: `${this.path}?bookings=${fate}`,
      headers: this.askedRevision ? {'If-Match': `"${this.askedRevision}"`} : undefined,
      done: ({affected = [], released: ended = []}) => {
        if (this.view.panel === this) {
          this.view.open(undefined);
        }
        const moved = countMoved(affected);
        const text = `${count(moved, 'booking')} moved, ${affected.length - moved} cancelled.`;
        return {title: 'The event is removed.', text: ended.length > 0 ? `${text} ${endings(ended)} ended.` : text};
      },
    });
  }

  render() {
    const isGone = this.details.failure?.code === 'event_not_found';
    const parts = (/** @type {Details} */ all) => [
      this.#facts(all.event),
      this.editor.render(all.event),
      this.#people(all),
      this.waitlist.render(),
      this.#removal(all),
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
          <h2 tabindex="-1">${whenInFull(this.id)}</h2>
          <button class="quiet" data-do="close">Close</button>
        </div>
        <p class="fact"><b>${this.type} ${pastTag(this.id)}</b> <span class="id">${this.id}</span></p>
        ${content}
      </div>`;
  }

  /** @param {import('./types.js').Event} event */
  #facts(event) {
    const seats = `${event.booked.toLocaleString('en')} of ${count(event.capacity, 'seat')} booked`;
    return html`
      ${caption(event)}
      ${about(event, this.view.session.api.clock.now())}
      <p data-key="seats">${[seats, demand(event)].filter(Boolean).join(', ')}</p>`;
  }

  /** @param {Details} details */
  #people({event, bookings, next, cursors, preview}) {
    const moves = new Map(preview.map(({customerID, eventID}) => [customerID, eventID]));
    const first = cursors.length * pageSize + 1;
    const pages = Math.max(Math.ceil(event.booked / pageSize), cursors.length + 1);
    const rows = bookings.map(({customerID}, index) => html`
      <li data-key="${customerID}">
        <span class="soft">${first + index}</span><span>${customerID}</span>${this.#fateOf(moves.get(customerID))}
      </li>`);

    return html`
      <section data-key="people">
        <div class="head"><h2>Who has booked</h2><span class="soft small">if you remove it</span></div>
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

  /** @param {string} [target] the event to which rebooking would move a booking */
  #fateOf(target) {
    if (this.fate === 'refuse') {
      return html`<span>keeps the seat</span>`;
    }
    if (this.fate === 'rebook' && target) {
      return html`<span>→ ${whenBeside(target, this.id)}</span>`;
    }
    return html`<span class="loses">loses the seat</span>`;
  }

  /** @param {Details} details */
  #removal({preview, released}) {
    const moved = this.fate === 'rebook' ? countMoved(preview) : 0;
    const cancelled = preview.length - moved;
    const isRefused = this.fate === 'refuse' && (preview.length > 0 || Boolean(this.event?.held));
    const isPossible = !isRefused && this.details.state === 'loaded';
    const words = preview.length > 0 && !isRefused ? `Remove it, move ${moved}, cancel ${cancelled}` : 'Remove it';
    const effect = preview.length > 0 ? `${moved} will be moved, ${cancelled} cancelled. ` : '';
    const ends = released.length > 0 ? `${endings(released)} will end. ` : '';
    const name = [this.event?.title, whenInFull(this.id)].filter(Boolean).join(', ');
    const question = this.isConfirming && isPossible && confirmation({
      title: `Remove this ${this.type.toLowerCase()} with ${count(preview.length, 'booking')}?`,
      text: `${name}. ${effect}${ends}This cannot be undone.`,
      yes: `Remove it with ${count(preview.length, 'booking')}`,
      blocked: this.view.action.busy,
    });

    return html`
      <section data-key="removal">
        <div class="head"><h2>Remove this event</h2></div>
        <fieldset class="opts">
          <legend class="gone">What to do with the bookings</legend>
          ${choices('fate', fates, this.fate, 'fate')}
        </fieldset>
        ${ends && html`
          <p class="row" data-key="ends">${isRefused ? 'Bookings and holds prevent the removal.' : ends}</p>`}
        <p>
          <button class="${!question && 'main'}" data-do="remove" ${!isPossible && html`disabled`}
            ${blockedIf(this.view.action.busy)}>${words}</button>
        </p>
        ${question}
        <p class="small soft">Seats may change until you confirm. Then you see what really happened.</p>
      </section>`;
  }
}

/** @param {Affected[]} affected */
function countMoved(affected) {
  return affected.filter(({outcome}) => outcome === 'rebooked').length;
}
