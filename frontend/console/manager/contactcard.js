// The part of a guest's panel in which a manager sees, edits and erases the name and address. It needs level 10.

import {undeliverableTag} from '../common/guestline.js';
import {customerPath} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {guestName, whoIs} from '../common/names.js';
import {blockedIf, note} from '../common/parts.js';

/** @typedef {import('../common/addressbook.js').Contact} Contact */

export class ContactCard {
  /** @type {{kind: 'edit' | 'erase', customer: string, revision?: number} | undefined} what the manager has opened */
  #step = undefined;
  #isOvertaken = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    contactStep: ({value: kind}) => {
      this.#step = {kind, customer: this.panel.customer, revision: this.#contact?.revision};
      this.#isOvertaken = false;
    },
    keepContact: () => {
      const opener = `[data-do=contactStep][value=${this.#step?.kind}]`;
      this.close();
      focusOn(opener);
    },
    saveContact: ({elements: {contactName, contactEmail, signIn}}) => {
      const email = contactEmail.value.trim();
      const body = {name: contactName.value, email, signIn: signIn.checked && email !== ''};
      return this.#send({what: 'Saving the contact details', method: 'PUT', body}, {title: 'Contact details saved.'});
    },
    eraseContact: () => {
      const done = {title: 'Contact details erased.', text: 'Any tickets are still valid.'};
      return this.#send({what: 'Erasing the contact details', method: 'DELETE'}, done);
    },
  };

  /** @param {import('./guestpanel.js').GuestPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @returns {Contact | undefined} */
  get #contact() {
    return this.panel.view.session.addressBook.of(this.panel.customer);
  }

  close() {
    this.#step = undefined;
    this.#isOvertaken = false;
  }

  /**
   * send changes only the revision that the manager has seen, so an open form can't bring an erased contact back.
   * @param {{what: string, method: string, body?: object}} request
   * @param {import('../common/action.js').Words} words
   */
  async #send(request, words) {
    const {view, customer} = this.panel;
    const revision = this.#step?.revision;
    const catchUp = () => {
      this.close();
      return view.session.addressBook.reload(customer);
    };

    await view.send({
      ...request,
      path: `${customerPath(customer)}/contact`,
      headers: revision ? {'If-Match': `"${revision}"`} : {'If-None-Match': '*'},
      personal: request.body !== undefined,
      done: () => catchUp().then(() => words),
      refused: async ({code}) => {
        if (code === 'precondition_failed' || code === 'contact_not_found') {
          await catchUp();
          this.#isOvertaken = true;
        }
        return this.#isOvertaken && view.panel === this.panel;
      },
    });
    catchFocus('.city .side h2');
  }

  render() {
    const {customer, view} = this.panel;
    const contact = this.#contact;
    const kind = this.#step?.customer === customer && this.#step.kind;
    return view.session.addressBook.knows(customer) && html`
      <div class="contact" data-key="contact ${customer}">
        ${this.#isOvertaken && note({
          key: 'overtaken',
          title: 'Someone else has just changed these contact details.',
          text: 'Your change was not made. Review the details, then try again.',
          refused: true,
        })}
        ${kind === 'edit' ? this.#form(contact) : this.#details(contact)}
        ${kind === 'erase' && contact && this.#question(contact)}
      </div>`;
  }

  /** @param {Contact} [contact] */
  #details(contact) {
    return html`
      ${contact && html`
        <p data-key="address"><bdi>${contact.email ?? 'No email address'}</bdi> ${undeliverableTag(contact)}</p>`}
      ${contact?.undeliverable && html`
        <p class="small" data-key="advice">The mail server rejected this address. Ask the guest for the right one.</p>`}
      ${contact?.signIn && html`<p class="small soft" data-key="account">May sign in with this address.</p>`}
      <p class="do" data-key="do">
        <button class="quiet" data-do="contactStep" value="edit">${contact ? 'Edit' : 'Add'} contact details</button>
        ${contact && html`<button class="quiet" data-do="contactStep" value="erase">Erase…</button>`}
      </p>`;
  }

  /** @param {Contact} [contact] */
  #form(contact) {
    return html`
      <form class="note fields" data-key="form" data-submit="saveContact">
        <div>
          <label class="lab" for="contactName">Name</label>
          <input id="contactName" value="${contact?.name}" dir="auto" spellcheck="false" autocomplete="off" autofocus>
        </div>
        <div>
          <label class="lab" for="contactEmail">Email address</label>
          <input id="contactEmail" value="${contact?.email}" inputmode="email" autocapitalize="off" spellcheck="false"
            autocomplete="off">
        </div>
        <div class="opts">
          <label>
            <input type="checkbox" name="signIn" ${contact?.signIn && html`checked`}>May sign in with this address
          </label>
          <p class="small soft">Anyone who can read its mail can then see and cancel this guest's tickets.</p>
        </div>
        <details><summary>Customer ID</summary><p class="id">${this.panel.customer}</p></details>
        <p class="do">
          <button class="main" ${blockedIf(this.panel.view.action.busy)}>Save the details</button>
          <button type="button" class="quiet" data-do="keepContact">Cancel</button>
        </p>
      </form>`;
  }

  /** @param {Contact} contact */
  #question({customerID, signIn}) {
    const hasNameInID = guestName(customerID) && !customerID.includes(':walk-in-');
    return note({
      key: 'erasure',
      title: `Erase the name and email address of ${whoIs(customerID)}?`,
      text: [
        'Their tickets stay valid, but news about them won’t arrive, even if an event is postponed or cancelled. ',
        signIn && 'They can no longer sign in to see their tickets. ',
        hasNameInID && `The customer ID ${customerID} cannot be erased. `,
        'This cannot be undone.',
      ],
      buttons: html`
        <button class="main" data-do="eraseContact" ${blockedIf(this.panel.view.action.busy)}>Yes, erase them</button>
        <button class="quiet" data-do="keepContact" autofocus>Go back</button>`,
    });
  }
}
