// The panel in which a manager sees who has booked an event, changes it, and removes it.

import {AddPanel} from './addpanel.js';
import {Audience} from './audience.js';
import {isolated} from '../common/bidi.js';
import {about, demand, headingOf, timeAndPlace, titleOf} from '../common/captions.js';
import {CounterPanel} from './counter.js';
import {daysInFull} from '../common/dates.js';
import {DoorList} from './doorlist.js';
import {Editor} from './editor.js';
import {mainActions, ticketingActions} from './eventactions.js';
import {Finder} from './finder.js';
import {Folds} from './folds.js';
import {GuestFile} from './guestfile.js';
import {guestLine, listedOrder} from '../common/guestline.js';
import {GuestListPanel} from './guestlist.js';
import {GuestPanel} from './guestpanel.js';
import {placeWords} from '../common/hall.js';
import {unplacedNote, unsoldNote} from './hallnotes.js';
import {Holds} from './holds.js';
import {catchFocus, focusOn} from '../common/input.js';
import {MessagePanel} from './mailpanels.js';
import {html} from '../common/markup.js';
import {Pager, pageButtons, pageSize} from './pager.js';
import {loaded, note, pastTag} from '../common/parts.js';
import {PlacesPanel} from './placespanel.js';
import {Recent} from './recent.js';
import {Removal} from './removal.js';
import {ReprintPanel} from './reprints.js';
import {ShareLink} from './sharelink.js';
import {TotalsPanel} from './totals.js';
import {Waitlist} from './waitlist.js';
import {count, keyOf} from '../common/words.js';
import {paces} from '../common/polling.js';

/**
 * @typedef {object} Guests
 * @property {import('../common/types.js').Event} event
 * @property {import('../common/types.js').Guest[]} bookings one page of them, with a line for each seat
 */
/** @typedef {Guests & import('./pager.js').PagePosition} Details */

export class EventPanel {
  folds = new Folds();
  editor = new Editor(this);
  finder = new Finder(this);
  holds = new Holds(this);
  waitlist = new Waitlist(this);
  doorList = new DoorList(this);
  guestFile = new GuestFile(this);
  recent = new Recent(this);
  removal = new Removal(this);
  /** @type {Audience} */
  audience = new Audience(this, () => this.editor.movesEvent);
  /** @type {Audience} */
  removalAudience = new Audience(this, () => this.removal.isOpen, {for: 'removal'});

  /** @type {Pager<Guests>} */
  pager = new Pager(
    () => true,
    (query, signal) => this.view.session.api.get(`${this.path}/bookings`, query, signal),
    ({bookings}) => bookings);
  details = this.pager.page;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.editor.handlers,
    ...this.finder.handlers,
    ...this.holds.handlers,
    ...this.waitlist.handlers,
    ...this.doorList.handlers,
    ...this.guestFile.handlers,
    ...this.removal.handlers,
    fold: (summary) => this.folds.toggle(summary),
    page: (button) => this.pager.turn(button),
    guest: (button) => this.showGuest(button.value),
    counter: () => this.#leaveFor(new CounterPanel(this)),
    copy: () => this.view.open(AddPanel.copying(this.view, this.shown)),
    places: () => this.#leaveFor(new PlacesPanel(this)),
    reprints: () => this.#leaveFor(new ReprintPanel(this.view, this)),
    guestList: () => this.#leaveFor(new GuestListPanel(this)),
    message: () => this.#leaveFor(new MessagePanel(this)),
    totals: () => this.#leaveFor(new TotalsPanel(this)),
    keep: () => {
      const opener = this.editor.overtaken ? '[data-submit=save] input' : '[data-do=remove]';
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
    this.shareLink = new ShareLink(chosen);
    Object.assign(this.handlers, this.shareLink.handlers);
  }

  /** @returns {import('../common/types.js').Event} the event, or what was last known of it */
  get shown() {
    return this.event ?? this.chosen;
  }

  /** @returns {import('../common/types.js').Event | undefined} */
  get event() {
    return this.details.value?.event;
  }

  /** @returns {string | false} */
  get unsaved() {
    const hasEdits = Object.keys(this.editor.edits).length > 0;
    return hasEdits && `Your changes to “${headingOf(this.view.session, this.shown)}” have not been saved.`;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.details.watch(paces.staff, signal);
    this.holds.pager.page.watch(paces.staff, signal);
    this.waitlist.pager.page.watch(paces.staff, signal);
    this.recent.changes.watch(paces.staff, signal);
    this.audience.reach.watch(paces.mail, signal);
    this.removalAudience.reach.watch(paces.mail, signal);
    this.finder.watch(signal);
    this.removal.watch(signal);
  }

  /** @param {import('../common/types.js').Party} party some seats of the event */
  partyOf(party) {
    return this.view.session.halls.partyOf(this.shown, {...party, orderID: listedOrder(party.orderID)});
  }

  /** @param {string} customer */
  showGuest(customer) {
    this.#leaveFor(new GuestPanel(this.view, customer, this));
  }

  /**
   * leaveFor opens a panel that comes back to this one.
   * @param {import('./city.js').Panel} panel
   */
  #leaveFor(panel) {
    this.chosen = this.shown;
    this.removal.asked = undefined;
    this.view.open(panel);
    catchFocus('.city .side h2');
  }

  /** comeBack shows this panel again, with its page of guests and what was typed. */
  comeBack() {
    this.view.goTo(this);
  }

  render() {
    const {shown, view, editor} = this;
    const isGone = this.details.failure?.code === 'event_not_found';
    const parts = (/** @type {Details} */ all) => [
      this.#facts(all.event),
      !editor.step && [this.shareLink.render(), mainActions(this, all.event)],
      editor.render(all.event),
      !editor.step && ticketingActions(this, all.event),
      this.removal.render(),
      this.#people(all),
      this.holds.render(),
      this.waitlist.render(),
      this.recent.render(),
    ];

    // Unsaved edits stay on the screen even if the event has been removed.
    const content = isGone ?
      [note({key: 'gone', title: 'This event no longer exists.'}), editor.base && editor.render(editor.base)] :
      loaded(this.details, 'the bookings', parts);
    const type = view.session.typeLabel(shown.eventType);
    const place = timeAndPlace(shown);
    return html`
      <div class="panel" data-key="event ${this.key}">
        <div class="head">
          <h2 tabindex="-1"><bdi>${headingOf(view.session, shown)}</bdi></h2>
          <button class="quiet" data-do="close">Close</button>
        </div>
        <p class="fact">
          <b>${daysInFull(shown)} ${pastTag(view.session, shown)}</b>
          ${place && html`<span>${place}</span>`}
          <span class="id">${titleOf(shown) && `${type}, `}${shown.eventID}</span>
        </p>
        ${content}
      </div>`;
  }

  /** @param {import('../common/types.js').Event} event */
  #facts(event) {
    const {session} = this.view;
    const hall = session.halls.of(event);
    const seats = `${event.booked.toLocaleString('en')} of ${count(event.capacity, 'seat')} booked`;
    const inside = event.checkedIn && `${event.checkedIn.toLocaleString('en')} checked in`;
    const categories = Object.entries(event.byCategory ?? {}).map(([name, counts]) => {
      const taken = `${counts.booked.toLocaleString('en')} of ${event.categories?.[name].toLocaleString('en')} booked`;
      const label = session.halls.nameOf(event, name);
      return html`<li data-key="${name}">${label}: ${[taken, demand(counts)].filter(Boolean).join(', ')}</li>`;
    });

    const {seatsPerCustomer = 1, paid, ticketTypes = []} = event;
    const terms = [seatsPerCustomer > 1 && `Up to ${seatsPerCustomer} seats per customer. `, paid && 'Paid event.'];
    return html`
      ${about(session, event)}
      <p data-key="seats">${[seats, demand(event), inside].filter(Boolean).join(', ')}</p>
      ${categories.length > 0 && html`<ul class="categories small soft" data-key="categories">${categories}</ul>`}
      ${terms.some(Boolean) && html`<p class="small soft" data-key="terms">${terms}</p>`}
      ${ticketTypes.length > 0 && html`
        <p class="small soft" data-key="types">Ticket types: ${ticketTypes.map(typeName).join(', ')}</p>`}
      ${unplacedNote(event, hall)}${unsoldNote(event, hall)}`;
  }

  /** @param {Details} details */
  #people(details) {
    const {event, bookings, cursors} = details;
    const fateOf = this.removal.fatesByCustomer();
    const first = cursors.length * pageSize + 1;
    const pages = Math.max(Math.ceil(event.booked / pageSize), cursors.length + 1);
    const rows = bookings.map((guest, index) => {
      const {customerID, ticket, place, checkedIn} = guest;
      const seat = [placeWords([place]), this.partyOf({...guest, seats: 1})];
      const facts = [`ticket ${ticket}`, ...seat, checkedIn && 'checked in'];
      return html`
        <li data-key="${ticket}">
          <span class="soft">${first + index}</span>
          ${guestLine(this.view.session, customerID, facts)}${fateOf?.(customerID)}
        </li>`;
    });

    return html`
      <section data-key="people">
        <div class="head">
          <h2>Who has booked</h2>
          ${fateOf && html`<span class="soft small">if you remove it</span>`}
        </div>
        ${event.booked + (event.held ?? 0) > 0 && this.finder.render()}
        ${event.booked === 0 ? html`<p class="soft" data-key="nobody">No bookings yet.</p>` : html`
          <ol class="people" data-key="from ${first}" aria-label="Who has booked">${rows}</ol>`}
        ${pageButtons(details, {handler: 'page', between: `Page ${cursors.length + 1} of ${pages}`})}
        ${event.booked > 0 && this.doorList.render()}
      </section>`;
  }
}

/**
 * typeName quotes a ticket type that would look like two in a list.
 * @param {string} type
 */
function typeName(type) {
  return type.includes(',') ? `“${isolated(type)}”` : isolated(type);
}
