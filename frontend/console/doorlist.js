// The download of everybody who has booked an event.

import {doorList, download} from './files.js';
import {Load} from './load.js';
import {changed, html} from './markup.js';
import {blockedIf, note} from './parts.js';
import {count} from './words.js';

/** pageSize is the most that the REST interface allows. */
const pageSize = 1000;

/** @typedef {{event: import('./types.js').Event, customers: string[]}} Guests */

/** DoorList saves a file only when it has every page: a list that is cut would turn people away. */
export class DoorList {
  /** presses is the question of the load, so no press gets the list of an earlier one. */
  presses = 0;

  /** @type {Load<number, Guests>} */
  guests = new Load(() => this.presses || undefined, (_, signal) => this.#load(signal));

  /** @type {import('./types.js').Handlers} */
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
      const {event, customers} = this.guests.value;
      download(`door-${event.eventType}-${event.eventID}.csv`, doorList(event, customers));
    }
  }

  /**
   * @param {AbortSignal} signal
   * @returns {Promise<Guests>}
   */
  async #load(signal) {
    const {path, view: {session: {api}}} = this.panel;
    /** @type {Set<string>} */
    const customers = new Set();

    /** @type {any} */
    let page = {};
    do {
      page = await api.get(`${path}/bookings`, {limit: pageSize, after: page.next}, signal);
      for (const {customerID} of page.bookings) {
        customers.delete(customerID); // a customer who has cancelled and booked again meanwhile counts once
        customers.add(customerID);
      }
    } while (page.next);
    return {event: page.event, customers: [...customers]};
  }

  render() {
    const {state, value, failure} = this.guests;
    const isLoading = this.presses > 0 && state === 'loading';
    const status = isLoading ? 'Loading the list.' : value && `Saved with ${count(value.customers.length, 'booking')}.`;

    return html`
      <p class="row" data-key="door">
        <button data-do="door" ${blockedIf(isLoading)}>Download the door list (CSV)</button>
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
