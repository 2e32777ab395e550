// The step in which a manager gives one ticket another type.

import {isolated} from '../common/bidi.js';
import {hasFeature} from '../common/features.js';
import {orderPath} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded} from '../common/parts.js';

/** @typedef {import('../common/types.js').Ticket} Ticket */
/** @typedef {{revision: number, items: import('../common/types.js').Booking[]}} Order */

/**
 * Retype sets the type of a ticket. Below feature level 11, it has to send the ticket's whole order again with one type
 * changed. If-Match keeps that from rebooking a seat that was cancelled in the meantime.
 */
export class Retype {
  /** @type {{ticket: number, path?: string} | undefined} the ticket whose form is open, and the order to send */
  opened = undefined;
  /** @type {string | undefined} the selected type, once it was touched; empty for none */
  #selected = undefined;

  /** @type {Load<string, {order: Order}>} */
  order = new Load(() => this.opened?.path, (path, signal) => this.panel.view.session.api.get(path, {}, signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    retype: ({value, dataset}) => {
      const path = this.#needsOrder ? orderPath(this.panel.customer, dataset.order) : undefined;
      this.opened = {ticket: Number(value), path};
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

  get #needsOrder() {
    return !hasFeature(this.panel.view.session, 'waitingTypes');
  }

  /**
   * canType reports whether the cluster can give a ticket a type.
   * @param {{orderID?: string}} ticket
   */
  canType({orderID}) {
    return Boolean(orderID) || !this.#needsOrder;
  }

  /**
   * request returns the request that gives the opened ticket a type, if there can be one.
   * @param {string | null} type
   */
  #request(type) {
    const {opened} = this;
    if (!opened?.path) {
      return opened && {path: `/v1/tickets/${opened.ticket}/type`, body: {ticketType: type}};
    }

    // An item keeps its seat numbers and types if they are left out. Types are assigned to the tickets in sequence.
    const order = this.order.value?.order;
    const isChanged = (/** @type {Ticket} */ {ticket}) => ticket === opened.ticket;
    const items = order?.items.map(({eventType, eventID, seats, category, tickets = []}) => {
      const types = tickets.map((ticket) => isChanged(ticket) ? type : ticket.ticketType ?? null);
      return {eventType, eventID, seats, category, ticketTypes: tickets.some(isChanged) ? types : undefined};
    });
    const hasTicket = items?.some(({ticketTypes}) => ticketTypes); // it may just have been cancelled or replaced
    return hasTicket ? {path: opened.path, headers: {'If-Match': `"${order?.revision}"`}, body: {items}} : undefined;
  }

  /** @param {string | null} type */
  async #save(type) {
    const {opened, panel} = this;
    const request = this.#request(type);
    if (!opened || !request) {
      return;
    }

    await panel.view.send({
      what: `Changing the type of ticket ${opened.ticket}`,
      method: 'PUT',
      ...request,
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
   * @param {Ticket} ticket
   * @param {string[]} offered the types of its event
   */
  button({ticket, orderID, ticketType}, offered) {
    return this.canType({orderID}) && (offered.length > 0 || Boolean(ticketType)) && html`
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

    const lacksOrder = Boolean(this.opened.path) && !this.order.value;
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
          <button class="main" ${blockedIf(this.panel.view.action.busy || lacksOrder)}>Save the type</button>
          <button type="button" class="quiet" data-do="keepType">Cancel</button>
        </p>
      </form>`;
  }
}
