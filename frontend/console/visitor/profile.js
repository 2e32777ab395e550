// A guest's own name and address.

import {Commitments} from '../common/commitments.js';
import {Sender, nameField, privacyLink} from './guestform.js';
import {customerPath} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded, note} from '../common/parts.js';

/** otherRecords is shown to every guest. Saying whether there are any would reveal other customers' data. */
const otherRecords = 'Other records may also have your address, for example from a guest list or the box office, and ' +
  'you would still get email about their tickets. To have those erased too, ask the organiser.';

/** Profile lets a guest change the name, and erase the contact. */
export class Profile {
  #isSaved = false;
  /** @type {Commitments | undefined} while the guest is asked to confirm the erasure */
  #commitments = undefined;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    rename: async (form) => {
      this.close();
      if (await this.sender.send('PUT', this.#path, {name: form.elements.name.value})) {
        await this.session.contact.refresh();
        this.#isSaved = true;
      }
    },
    askToErase: async () => {
      const commitments = new Commitments(this.session, this.session.user);
      await commitments.load();
      this.close();
      this.#commitments = commitments;
    },
    keepContact: () => {
      this.close();
      focusOn('[data-do=askToErase]');
    },
    erase: async () => {
      if (!await this.#commitments?.end(this.#commitments.isCancellingTicked)) {
        return;
      }

      const isErased = await this.sender.send('DELETE', this.#path);
      if (isErased || this.sender.failure?.code === 'contact_not_found') { // an earlier response may have been lost
        this.signOut('Your name and email address have been erased from this account. Any tickets that you have ' +
          `kept are still valid. ${otherRecords}`);
      }
    },
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {(reason: string) => void} signOut
   */
  constructor(session, signOut) {
    this.session = session;
    this.signOut = signOut;
    this.sender = new Sender(session.api);
  }

  /** close withdraws the question, unless the erasure is under way. */
  close() {
    this.#isSaved = false;
    if (!this.#isBusy) {
      this.#commitments = undefined;
    }
  }

  get #isBusy() {
    return this.sender.busy || Boolean(this.#commitments?.busy);
  }

  get #path() {
    return `${customerPath(this.session.user)}/contact`;
  }

  render() {
    return html`
      <section class="account" data-key="profile">
        <h2>Your details</h2>
        ${loaded(this.session.contact, 'your details', ({name = '', email}) => html`
          <form data-submit="rename" data-key="rename">
            <p>Tickets and news about them go to <b><bdi>${email}</bdi></b>. ${privacyLink(this.session)}</p>
            ${nameField(name, false)}
            <p class="row">
              <button class="main" ${blockedIf(this.#isBusy)}>Save the name</button>
              <span role="status">${this.#isSaved && 'Saved.'}</span>
            </p>
          </form>`)}
        ${this.sender.render()}
        ${this.#commitments?.renderProblem('Your details have not been erased.')}
        ${this.#commitments ? this.#question(this.#commitments) :
          html`<p data-key="erase"><button data-do="askToErase">Erase my details</button></p>`}
      </section>`;
  }

  /** @param {Commitments} commitments */
  #question(commitments) {
    return note({
      key: 'erase',
      title: 'Erase your name and email address?',
      text: 'Your tickets stay valid unless you cancel them, but news about them won’t arrive, even if an event is ' +
        'cancelled. You will no longer be able to see or cancel them here, so save or print them first.',
      details: html`${commitments.renderForErasure()}<p data-key="records">${otherRecords}</p>`,
      buttons: html`
        <button class="main" data-do="erase" ${blockedIf(this.#isBusy)}>Yes, erase them</button>
        <button class="quiet" data-do="keepContact" ${blockedIf(this.#isBusy)} autofocus>Keep my details</button>`,
    });
  }
}
