// The download of everybody who waits for an event, or has an offer for it.

import {dateOf} from '../common/dates.js';
import {customerPath} from '../common/ids.js';
import {html} from '../common/markup.js';
import {pageSize} from './pages.js';
import {blockedIf} from '../common/parts.js';
import {contactCells} from './sheet.js';
import {count} from '../common/words.js';
import {WorkbookDownload} from './workbook.js';

/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {import('../common/types.js').Party & {customerID: string, position?: number, expires?: string}} Waiting */

/** headings are those of demsctl export waitlist. */
const headings = [
  'eventType', 'eventID', 'date', 'title', 'customerID', 'status', 'position', 'heldUntil', 'seats', 'category', 'name',
  'email',
];

/**
 * mayHaveOffers reports whether some of an event's held seats may be offers from its waiting list.
 * @param {Event} event
 */
export function mayHaveOffers({held, paid, offerSeconds}) {
  return Boolean(held && (paid || offerSeconds));
}

/** WaitlistFile saves a file only when it has every page and every contact, because it says whom to tell. */
export class WaitlistFile {
  #file = new WorkbookDownload('the waiting list');

  /** @type {import('../common/types.js').Handlers} */
  handlers = {saveWaitlist: () => this.#file.save(this.panel.view.session.api, () => this.#read())};

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /**
   * read takes the offers last, so a guest who gets one in the meantime may be listed twice, but is never missing.
   * @returns {Promise<import('./workbook.js').Table>}
   */
  async #read() {
    const {event, lines: waits} = await this.#readAll('waits', {});
    const guests = [...waits, ...(mayHaveOffers(event) ? await this.#readOffers(event) : [])];
    const contacts = await this.panel.view.session.addressBook.read(guests.map(({customerID}) => customerID));

    const rows = guests.map(({customerID, position, expires, seats = 1, category}) => [
      event.eventType, event.eventID, dateOf(event), event.title, customerID, position ? 'waiting' : 'pending',
      position, expires, seats, category, ...contactCells(customerID, contacts),
    ]);
    return {name: `waiting-${event.eventType}-${event.eventID}`, headings, rows, size: count(rows.length, 'guest')};
  }

  /**
   * readOffers reads the schedule of each customer with a hold, because only that tells an offer from another hold.
   * @param {Event} event
   * @returns {Promise<Waiting[]>}
   */
  async #readOffers({eventType, eventID}) {
    const {lines} = await this.#readAll('bookings', {state: 'held'});
    const outsideOrders = lines.filter(({orderID}) => !orderID); // no offer is part of an order
    const holders = new Set(outsideOrders.map(({customerID}) => customerID));

    const offers = [];
    for (const customerID of holders) {
      /** @type {import('../common/types.js').Schedule} */
      const {holds = []} = await this.panel.view.session.api.get(`${customerPath(customerID)}/bookings`);
      const offer = holds.find((hold) => hold.offer && hold.eventType === eventType && hold.eventID === eventID);
      if (offer) {
        offers.push({...offer, customerID});
      }
    }
    return offers;
  }

  /**
   * @param {'waits' | 'bookings'} list
   * @param {Record<string, string>} query
   * @returns {Promise<{event: Event, lines: Waiting[]}>}
   */
  async #readAll(list, query) {
    const {path, view: {session: {api}}} = this.panel;
    const lines = [];

    /** @type {any} */
    let page = {};
    do {
      page = await api.get(`${path}/${list}`, {...query, limit: pageSize, after: page.next});
      lines.push(...page[list]);
    } while (page.next);
    return {event: page.event, lines};
  }

  render() {
    return html`
      <p class="row" data-key="waitlist file">
        <button type="button" data-do="saveWaitlist" ${blockedIf(this.#file.isBusy)}
          >Download the waiting list (Excel)</button>
        <span class="soft" role="status">${this.#file.status}</span>
      </p>
      ${this.#file.warning()}`;
  }
}
