// The download of everybody who has booked an event.

import {pageSize} from './pages.js';
import {download} from '../common/download.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, note} from '../common/parts.js';
import {byCustomer, merged, partyOf, tally} from '../common/seats.js';
import {csvFile} from './sheet.js';

/** @typedef {import('../common/types.js').Guest} Guest */
/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {{event: Event, parties: Guest[]}} Guests One for each customer, order and category. */

/**
 * readGuests returns all booked seats of an event. They have a version if the list has not changed between its pages.
 * @param {import('../common/api.js').Api} api
 * @param {string} path of the event
 * @param {AbortSignal} signal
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
  /** presses counts the clicks. As the question of the Load, it makes each click load a fresh list. */
  presses = 0;

  /** @type {Load<number, Guests>} */
  guests = new Load(() => this.presses || undefined, (_, signal) => this.#load(signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {door: () => this.#save()};

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  async #save() {
    this.presses++;
    const loading = this.guests.refresh();
    changed();
    await loading;

    if (this.guests.value) {
      const {event, parties} = this.guests.value;
      download(`door-${event.eventType}-${event.eventID}.csv`, doorList(event, parties));
    }
  }

  /**
   * @param {AbortSignal} signal
   * @returns {Promise<Guests>}
   */
  async #load(signal) {
    const {event, seats} = await readGuests(this.panel.view.session.api, this.panel.path, signal);
    return {event, parties: partiesOf(seats)};
  }

  render() {
    const {state, value, failure} = this.guests;
    const isLoading = this.presses > 0 && state === 'loading';
    const saved = value && `Downloaded ${tally(byCustomer(value.parties), 'booking')}.`;
    const status = isLoading ? 'Loading the list…' : saved;

    return html`
      <p class="row minor" data-key="door">
        <button class="quiet" data-do="door" ${blockedIf(isLoading)}>Download the door list (CSV)</button>
        <span class="soft" role="status">${status}</span>
      </p>
      ${failure && note({
        key: 'door',
        title: 'Could not load the door list, so no file was saved.',
        text: failure.message,
        refused: true,
      })}`;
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
 * doorList returns the bookings of an event as CSV that demsctl import reads.
 * @param {Event} event
 * @param {Guest[]} parties
 */
function doorList({eventID, eventType, title = '', plan}, parties) {
  const hasParties = plan || parties.some((party) => partyOf(party));
  const hasTypes = parties.some(({ticketTypes}) => ticketTypes);
  const head = [
    'customerID', 'eventID', 'eventType', 'title', ...(hasParties ? ['seats', 'category', 'orderID'] : []),
    ...(plan ? ['place'] : []), ...(hasTypes ? ['ticketType'] : []),
  ];

  const rows = parties.map(({customerID, seats = 1, category, orderID, places = [], ticketTypes = []}) => {
    /** @type {Record<string, unknown>} */
    const cells = {
      customerID, eventID, eventType, title, seats, category, orderID,
      place: places.join(', '), ticketType: typeCell(ticketTypes),
    };
    return head.map((name) => String(cells[name] ?? ''));
  });
  return csvFile([head, ...rows]);
}

/**
 * typeCell lists the types of a party with commas, or as JSON where that would be misread.
 * @param {(string | null)[]} types
 */
function typeCell(types) {
  return types.every((type) => type && !/[,;[]/.test(type)) ? types.join(', ') : JSON.stringify(types);
}
