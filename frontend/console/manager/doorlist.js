// The download of everybody who has booked an event.

import {pageSize} from './pages.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';
import {byCustomer, merged, partyOf, tally} from '../common/seats.js';
import {WorkbookDownload} from './workbook.js';

/** @typedef {import('../common/types.js').Guest} Guest */
/** @typedef {import('../common/types.js').Event} Event */

/**
 * readGuests returns all booked seats of an event. They have a version if the list has not changed between its pages.
 * @param {import('../common/api.js').Api} api
 * @param {string} path of the event
 * @param {AbortSignal} [signal]
 * @returns {Promise<{event: Event, seats: Guest[], version?: number}>}
 */
export async function readGuests(api, path, signal) {
  const pages = [];
  const versions = new Set();

  /** @type {any} */
  let page = {};
  do {
    page = await api.get(`${path}/bookings`, {limit: pageSize, after: page.next}, signal);
    pages.push(page.bookings);
    versions.add(page.version);
  } while (page.next);
  return {event: page.event, seats: pages.flat(), version: versions.size === 1 ? page.version : undefined};
}

/** DoorList saves a file only when it has every page: an incomplete list would turn people away. */
export class DoorList {
  #file = new WorkbookDownload('the door list');

  /** @type {import('../common/types.js').Handlers} */
  handlers = {door: () => this.#save()};

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  #save() {
    const {api} = this.panel.view.session;
    return this.#file.save(api, async () => {
      const {event, seats} = await readGuests(api, this.panel.path);
      return doorList(event, partiesOf(seats));
    });
  }

  render() {
    return html`
      <p class="row minor" data-key="door">
        <button class="quiet" data-do="door" ${blockedIf(this.#file.isBusy)}>Download the door list (Excel)</button>
        <span class="soft" role="status">${this.#file.status}</span>
      </p>
      ${this.#file.warning()}`;
  }
}

/**
 * partiesOf adds up the seats of a guest list. The seats of a booking without an order are consecutive. If such a
 * booking appears again, the customer has cancelled and rebooked while the pages were read, and only the new one
 * counts.
 * @param {Guest[]} seats
 */
function partiesOf(seats) {
  /** @type {Map<string, Guest>} */
  const parties = new Map();
  let last = '';

  for (const {customerID, orderID, category, place, ticketType} of seats) {
    const key = orderID ? `${customerID} ${orderID} ${category ?? ''}` : customerID;
    if (!orderID && key !== last) {
      parties.delete(key);
    }

    const seat = {customerID, orderID, category, place, ticketType};
    const former = parties.get(key);
    parties.set(key, merged(former ? [former, seat] : [seat], () => key)[0]);
    last = key;
  }
  return [...parties.values()];
}

/**
 * doorList returns the bookings of an event as a table that an import reads.
 * @param {Event} event
 * @param {Guest[]} parties one for each customer, order and category
 * @returns {import('./workbook.js').Table}
 */
function doorList({eventID, eventType, title = '', plan}, parties) {
  const hasParties = plan || parties.some((party) => partyOf(party));
  const hasTypes = parties.some(({ticketTypes}) => ticketTypes);
  const headings = [
    'customerID', 'eventID', 'eventType', 'title', ...(hasParties ? ['seats', 'category', 'orderID'] : []),
    ...(plan ? ['place'] : []), ...(hasTypes ? ['ticketType'] : []),
  ];

  const rows = parties.map(({customerID, seats = 1, category, orderID, places = [], ticketTypes = []}) => {
    /** @type {Record<string, string | number | undefined>} */
    const cells = {
      customerID, eventID, eventType, title, seats, category, orderID,
      place: places.join(', '), ticketType: typeCell(ticketTypes),
    };
    return headings.map((name) => cells[name]);
  });
  return {name: `door-${eventType}-${eventID}`, headings, rows, size: tally(byCustomer(parties), 'booking')};
}

/**
 * typeCell lists the types of a party with commas, or as JSON where that would be misread.
 * @param {(string | null)[]} types
 */
function typeCell(types) {
  return types.every((type) => type && !/[,;[]/.test(type)) ? types.join(', ') : JSON.stringify(types);
}
