// The part of a guest's panel in which a manager sees, edits and erases the name and address.

import {Commitments} from '../common/commitments.js';
import {Failure, asFailure} from '../common/failure.js';
import {undeliverableTag} from '../common/guestline.js';
import {customerPath} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {guestName, whoIs} from '../common/names.js';
import {blockedIf, note} from '../common/parts.js';

/** @typedef {import('../common/addressbook.js').Contact} Contact */

/**
 * @typedef {object} Step What the manager has opened. The kind cancel follows the unticking of "May sign in".
 * @property {'edit' | 'erase' | 'cancel'} kind
 * @property {string} customer
 * @property {number} [revision] of the contact that the manager has seen
 * @property {Commitments} commitments loaded unless the kind is edit
 */

export class ContactCard {
  /** @type {Step | undefined} */
  #step = undefined;
  #isOvertaken = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    contactStep: ({value: kind}) => this.#open(kind, this.panel.customer),
    keepContact: () => {
      const opener = `[data-do=contactStep][value=${this.#step?.kind === 'erase' ? 'erase' : 'edit'}]`;
      this.close();
      focusOn(opener);
    },
    saveContact: ({elements: {contactName, contactEmail, signIn}}) => {
      const email = contactEmail.value.trim();
      const body = {name: contactName.value, email, signIn: signIn.checked && email !== ''};
      const next = this.#contact?.signIn && !signIn.checked ? 'cancel' : undefined;
      const done = {title: 'Contact details saved.'};
      return this.#send({what: 'Saving the contact details', method: 'PUT', body}, done, next);
    },
    eraseContact: () => {
      const step = /** @type {Step} */ (this.#step);
      const text = 'Any remaining tickets are still valid. Other contacts may have the same address.';
      const request = {what: 'Erasing the contact details', method: 'DELETE', check: () => this.#prepareErasure(step)};
      return this.#send(request, {title: 'Contact details erased.', text});
    },
    cancelCommitments: async () => {
      const step = this.#step;
      this.panel.view.action.moveOn();
      const isDone = await step?.commitments.end({seats: true, waits: true});
      await this.panel.schedule.refresh();
      if (isDone && step === this.#step) {
        this.close();
        focusOn('.city .side h2');
      }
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
   * @param {Step['kind']} kind
   * @param {string} customer
   */
  async #open(kind, customer) {
    const revision = this.#contact?.revision;
    const commitments = new Commitments(this.panel.view.session, customer);
    if (kind !== 'edit') {
      await commitments.load();
    }

    const isPointless = kind === 'cancel' && commitments.areNone;
    if (customer === this.panel.customer && !isPointless) {
      this.#step = {kind, customer, revision, commitments};
      this.#isOvertaken = false;
    }
  }

  /**
   * prepareErasure ends what has to end first, and reports whether the erasure is to be sent.
   * @param {Step} step
   */
  async #prepareErasure({customer, revision, commitments}) {
    const cancelsSeats = commitments.isCancellingTicked;
    const stored = await this.panel.view.session.api.get(`${customerPath(customer)}/contact`).catch(asFailure);
    if (stored instanceof Failure && stored.code !== 'contact_not_found') {
      throw stored;
    }
    if (stored.revision !== revision) {
      return true; // the erasure will be rejected, so the guest must lose nothing
    }

    const isDone = await commitments.prepareErasure(cancelsSeats);
    await this.panel.schedule.refresh();
    return isDone;
  }

  /**
   * send changes only the revision that the manager has seen, so an open form can't bring an erased contact back.
   * @param {{what: string, method: string, body?: object, check?: () => Promise<boolean>}} request
   * @param {import('../common/action.js').Words} words
   * @param {Step['kind']} [next] opens once the request has succeeded
   */
  async #send(request, words, next) {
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
      done: () => catchUp().then(() => next && this.#open(next, customer)).then(() => words),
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
    const step = this.#step?.customer === customer ? this.#step : undefined;
    return view.session.addressBook.knows(customer) && html`
      <div class="contact" data-key="contact ${customer}">
        ${this.#isOvertaken && note({
          key: 'overtaken',
          title: 'Someone else has just changed these contact details.',
          text: 'Your change was not made. Review the details, then try again.',
          refused: true,
        })}
        ${step?.kind === 'edit' ? this.#form(contact) : this.#details(contact)}
        ${step?.kind === 'erase' && contact && this.#question(contact, step)}
        ${step?.kind === 'cancel' && this.#offerToCancel(step)}
      </div>`;
  }

  /** @param {Contact} [contact] */
  #details(contact) {
    const blocked = blockedIf(Boolean(this.#step?.commitments.busy)); // another step would hide a failure
    return html`
      ${contact && html`
        <p data-key="address"><bdi>${contact.email ?? 'No email address'}</bdi> ${undeliverableTag(contact)}</p>`}
      ${contact?.undeliverable && html`
        <p class="small" data-key="advice">The mail server rejected this address. Ask the guest for the right one.</p>`}
      ${contact?.signIn && html`<p class="small soft" data-key="account">May sign in with this address.</p>`}
      <p class="do" data-key="do">
        <button class="quiet" data-do="contactStep" value="edit" ${blocked}
          >${contact ? 'Edit' : 'Add'} contact details</button>
        ${contact && html`<button class="quiet" data-do="contactStep" value="erase" ${blocked}>Erase…</button>`}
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

  /** @param {Step} step */
  #offerToCancel({customer, commitments}) {
    const blocked = blockedIf(commitments.busy || this.panel.view.action.busy);
    return [commitments.renderProblem('Not everything has been cancelled.'), note({
      key: 'cancel all',
      title: `Also cancel the bookings, holds and waiting-list entries of ${whoIs(customer)}?`,
      text: 'They can no longer sign in to do that themselves. This cannot be undone.',
      details: commitments.renderAll(),
      buttons: html`
        <button class="main" data-do="cancelCommitments" ${blocked}>Yes, cancel them</button>
        <button class="quiet" data-do="keepContact" ${blockedIf(commitments.busy)} autofocus>Keep them</button>`,
    })];
  }

  /**
   * @param {Contact} contact
   * @param {Step} step
   */
  #question({customerID, email, signIn}, {commitments}) {
    const hasNameInID = guestName(customerID) && !customerID.includes(':walk-in-');
    const {action} = this.panel.view;
    return [commitments.renderProblem('The contact details have not been erased.'), note({
      key: 'erasure',
      title: `Erase the name and email address of ${whoIs(customerID)}?`,
      text: [
        'Their tickets stay valid unless you cancel them, but news about them won’t arrive, even if an event is ',
        'postponed or cancelled. ',
        signIn && 'They can no longer sign in to see their tickets. ',
        hasNameInID && `The customer ID ${customerID} cannot be erased. `,
        'This cannot be undone.',
      ],
      details: html`
        ${commitments.renderForErasure()}
        <p data-key="records">
          Other contacts may be the same person, and would still get email. Search for
          <bdi>${email ?? 'the name'}</bdi> under “Find a guest”, and erase those too.
        </p>`,
      buttons: html`
        <button class="main" data-do="eraseContact" ${blockedIf(action.busy)}>Yes, erase them</button>
        <button class="quiet" data-do="keepContact" ${blockedIf(commitments.busy)} autofocus>Go back</button>`,
    })];
  }
}
