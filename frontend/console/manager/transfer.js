// The step in which a manager gives a ticket to another customer, or gives it a new code.

import {CustomerField} from './customerfield.js';
import {catchFocus, focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';
import {whoIs} from '../common/names.js';

/** @typedef {import('../common/types.js').Ticket} Ticket */

export class Transfer {
  /** ticket is the number of the one whose form is open, or 0. */
  ticket = 0;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    transfer: (button) => {
      this.ticket = Number(button.value);
    },
    keepTicket: () => {
      const opener = `[data-do=transfer][value="${this.ticket}"]`;
      this.ticket = 0;
      focusOn(opener);
    },
    passOn: () => {
      const named = this.receiver.read('Enter a name or a customer ID.');
      return named && this.#replace(named.customer, named.check);
    },
    newCode: () => this.#replace(undefined),
  };

  /** @param {import('./guestpanel.js').GuestPanel} panel */
  constructor(panel) {
    this.panel = panel;
    this.receiver = new CustomerField(panel.view.session, 'receiver');
    Object.assign(this.handlers, this.receiver.handlers);
  }

  /**
   * @param {string | undefined} customerID of the receiver
   * @param {() => Promise<boolean>} [check]
   */
  async #replace(customerID, check) {
    const {panel, ticket: old} = this;
    await panel.view.send({
      what: customerID ? `Transferring ticket ${old} to ${whoIs(customerID)}` : `Replacing ticket ${old}`,
      method: 'POST',
      path: `/v1/tickets/${old}/replacements`,
      body: {customerID},
      check,
      done: async ({ticket}) => {
        this.ticket = 0;
        this.receiver.reset();
        await panel.showTickets(ticket.customerID, ticket);
        return {
          title: `${whoIs(ticket.customerID)} now has ticket ${ticket.ticket}.`,
          text: `Ticket ${old} is no longer valid.`,
        };
      },
    });
    catchFocus('.city .side h2');
  }

  /** @param {Ticket} ticket */
  button({ticket, checkedIn}) {
    return !checkedIn && html`
      <button class="quiet" data-do="transfer" value="${ticket}" aria-label="Transfer ticket ${ticket}"
        >Transfer</button>`;
  }

  /** @param {Ticket} ticket */
  form({ticket}) {
    const blocked = blockedIf(this.panel.view.action.busy);
    return ticket === this.ticket && html`
      <form class="note fields" data-key="transfer" data-submit="passOn">
        ${this.receiver.render(`Who gets ticket ${ticket}?`, html`required autofocus`)}
        <p>A new ticket is issued for the seat. The old one stops working, including any printed copy.</p>
        <p class="do">
          <button class="main" ${blocked}>Transfer the ticket</button>
          <button type="button" data-do="newCode" ${blocked}>Just issue a new code</button>
          <button type="button" class="quiet" data-do="keepTicket">Cancel</button>
        </p>
      </form>`;
  }
}
