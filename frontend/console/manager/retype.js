// The step in which a manager gives one ticket another type.

import {isolated} from '../common/bidi.js';
import {orderPath} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded} from '../common/parts.js';

/** @typedef {import('../common/types.js').Ticket} Ticket */
/** @typedef {{revision: number, items: import('../common/types.js').Booking[]}} Order */

/**
 * Retype sends the ticket's whole order again with one type changed. If-Match keeps it from rebooking a seat that was
 * cancelled in the meantime.
 */
export class Retype {
  /** @type {{ticket: number, path: string} | undefined} the ticket whose form is open, and the path of its order */
  opened = undefined;
  /** @type {string | undefined} the selected type, once it was touched; empty for none */
  #selected = undefined;

  /** @type {Load<string, {order: Order}>} */
  order = new Load(() => this.opened?.path, (path, signal) => this.panel.view.session.api.get(path, {}, signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    retype: ({value, dataset}) => {
      this.opened = {ticket: Number(value), path: orderPath(this.panel.customer, dataset.order)};
      this.#selected = undefined;
      return this.order.refresh();
    },
    selectType: (select) => {
      this.#selected = select.value;
    },
    keepType: () => {
      const opener = `[data-do=retype][value="${this.opened?.ticket}"]`;
      this.opened = undefined;
      focusOn(opener);
    },
    saveType: (form) => this.#save(form.elements.newType.value || null),
  };

  /** @param {import('./guestpanel.js').GuestPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @param {string | null} type */
  async #save(type) {
    const {opened, panel} = this;
    const order = this.order.value?.order;
    if (!opened || !order) {
      return;
    }

    // An item keeps its seat numbers and types if they are left out. Types are assigned to the tickets in sequence.
    const isChanged = (/** @type {Ticket} */ {ticket}) => ticket === opened.ticket;
    const items = order.items.map(({eventType, eventID, seats, category, tickets = []}) => {
      const types = tickets.map((ticket) => isChanged(ticket) ? type : ticket.ticketType ?? null);
      return {eventType, eventID, seats, category, ticketTypes: tickets.some(isChanged) ? types : undefined};
    });
    if (!items.some(({ticketTypes}) => ticketTypes)) { // the ticket has just been cancelled or replaced
      return;
    }

    await panel.view.send({
      what: `Changing the type of ticket ${opened.ticket}`,
      method: 'PUT',
      path: opened.path,
      headers: {'If-Match': `"${order.revision}"`},
      body: {items},
      done: async () => {
        this.opened = undefined;
        await panel.schedule.refresh();
        return {
          title: `Ticket ${opened.ticket} ${type ? `is now ${isolated(type)}` : 'no longer has a type'}.`,
          text:
            'Its code is unchanged, and door staff will see the new type. A printed ticket still shows the old one.',
        };
      },
    });
    catchFocus('.city .side h2');
  }

  /**
   * button is only for the tickets of orders, because no other ticket can have a type.
   * @param {Ticket} ticket
   * @param {string[]} offered the types of its event
   */
  button({ticket, orderID, ticketType}, offered) {
    return Boolean(orderID) && (offered.length > 0 || Boolean(ticketType)) && html`
      <button class="quiet" data-do="retype" value="${ticket}" data-order="${orderID}"
        aria-label="Change type of ticket ${ticket}">Change type</button>`;
  }

  /**
   * @param {Ticket} ticket
   * @param {string[]} offered
   */
  form({ticket, ticketType = ''}, offered) {
    if (ticket !== this.opened?.ticket) {
      return false;
    }

    const selected = this.#selected ?? ticketType;
    const options = [...new Set([...offered, ticketType, ''])].map((type) => html`
      <option value="${type}" ${type === selected && html`selected`}>${type || 'No type'}</option>`);
    return html`
      <form class="note fields" data-key="retype" data-submit="saveType">
        <div>
          <label class="lab" for="newType">Type of ticket ${ticket}</label>
          <select id="newType" name="newType" data-input="selectType" data-change="selectType" autofocus
            >${options}</select>
        </div>
        <p>The ticket keeps its number and its code.</p>
        ${this.order.failure && loaded(this.order, 'the order', () => false)}
        <p class="do" data-key="do">
          <button class="main" ${blockedIf(this.panel.view.action.busy || !this.order.value)}>Save the type</button>
          <button type="button" class="quiet" data-do="keepType">Cancel</button>
        </p>
      </form>`;
  }
}
