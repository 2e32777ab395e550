// The step in which a manager saves the guest list of an event that is over, and has the cluster forget the event.

import {moment} from '../common/captions.js';
import {dateOf, overAt, whenInFull} from '../common/dates.js';
import {readGuests} from './doorlist.js';
import {Failure} from '../common/failure.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, confirmation, note} from '../common/parts.js';
import {count} from '../common/words.js';
import {nameOf} from './eventnames.js';
import {WorkbookDownload} from './workbook.js';

/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {{event: Event, seats: import('../common/types.js').Guest[], version?: number}} Guests */

/**
 * Archive sends the version of the list that was saved, so the cluster rejects the request if a sale or a scan has come
 * since.
 */
export class Archive {
  /** @type {Guests | undefined} the list that the manager has got as a file */
  saved = undefined;
  #file = new WorkbookDownload('the guest list');

  /** @type {import('../common/types.js').Handlers} */
  handlers = {saveArchive: () => this.#save()};

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @returns {boolean} whether the event lies in the past */
  get isOffered() {
    return this.panel.view.session.isPast(this.panel.shown) || this.#isOver;
  }

  get #isOver() {
    return this.panel.view.session.api.clock.now() >= this.#overAt;
  }

  get #overAt() {
    return overAt(this.panel.shown);
  }

  async #save() {
    this.saved = undefined;
    const {api} = this.panel.view.session;

    /** @type {Guests | undefined} */
    let guests;
    const isSaved = await this.#file.save(api, async () => {
      guests = await readGuests(api, this.panel.path);
      if (!guests.version) {
        throw new Failure('The list changed during the download. Download it again.');
      }
      return archivedList(guests);
    });
    this.saved = isSaved ? guests : undefined;
    changed();
  }

  /** send archives the event as it was saved. */
  async send() {
    const {panel, saved} = this;
    if (!saved) {
      return;
    }

    await panel.view.send({
      what: `Archiving ${nameOf(panel.view.session, panel.shown)}`,
      method: 'DELETE',
      path: `${panel.path}?bookings=archive&version=${saved.version}`,
      done: ({archived}) => {
        panel.editor.edits = {};
        if (panel.view.panel === panel) {
          panel.view.open(undefined);
        }
        const text = `${tickets(archived.tickets, archived.used)}. No refunds are due.`;
        return {title: 'Event archived.', text};
      },
      refused: (failure) => {
        if (failure.code === 'precondition_failed') {
          this.saved = undefined;
        }
        return false;
      },
    });
  }

  /** @param {boolean} isAsked whether the manager has pressed the button, and is to confirm */
  render(isAsked) {
    const {shown, view} = this.panel;
    if (!this.#isOver) {
      const from = moment(new Date(this.#overAt).toISOString(), view.session.zoneAt(shown));
      return html`
        <p class="row" data-key="not over"
          >You can archive it from ${from}, once the event date has passed in every time zone.</p>`;
    }

    const isUnscanned = shown.booked > 0 && !shown.checkedIn;
    return html`
      <p data-key="archive">
        Archiving invalidates the tickets and deletes the guest list, so download the list first.
      </p>
      ${isUnscanned && note({
        key: 'unscanned',
        title: 'No tickets were checked in for this event.',
        text: 'If it was postponed, change its date instead.',
      })}
      <p class="row" data-key="remove">
        <button data-do="saveArchive" ${blockedIf(this.#file.isBusy)}>Download the guest list (Excel)</button>
        <button data-do="remove" ${!this.saved && html`disabled`} ${blockedIf(view.action.busy)}>Archive event</button>
        <span class="soft" role="status">${this.#file.status}</span>
      </p>
      ${this.#file.warning()}
      ${isAsked && this.saved && this.#question(this.saved.event)}`;
  }

  /** @param {Event} event */
  #question(event) {
    const name = [event.title, whenInFull(event)].filter(Boolean).join(', ');
    return confirmation({
      title: 'Have you saved the guest list?',
      text: `${name}: ${tickets(event.booked, event.checkedIn ?? 0)}. These tickets will be deleted. ` +
        `This cannot be undone.`,
      yes: `Archive event with ${count(event.booked, 'ticket')}`,
      blocked: this.panel.view.action.busy,
    });
  }
}

/**
 * @param {number} all
 * @param {number} used
 */
function tickets(all, used) {
  return `${count(all, 'ticket')}, ${used.toLocaleString('en')} used`;
}

/**
 * archivedList has the first columns of the files of demsctl event archive. An event without guests has one row, too.
 * @param {Guests} guests
 * @returns {import('./workbook.js').Table}
 */
function archivedList({event, seats}) {
  const ofEvent = [event.eventType, event.eventID, dateOf(event), event.title ?? ''];
  /** @type {('customerID' | 'orderID' | 'category' | 'place' | 'ticket' | 'checkedIn' | 'ticketType')[]} */
  const columns = ['customerID', 'orderID', 'category', 'place', 'ticket', 'checkedIn'];
  if (seats.some(({ticketType}) => ticketType)) {
    columns.push('ticketType');
  }

  const rows = seats.map((seat) => [...ofEvent, ...columns.map((name) => seat[name])]);
  const empty = [...ofEvent, ...columns.map(() => '')];
  return {
    name: `${dateOf(event)}_${event.eventType}_${event.eventID}`,
    headings: ['eventType', 'eventID', 'date', 'title', ...columns],
    rows: rows.length > 0 ? rows : [empty],
  };
}
