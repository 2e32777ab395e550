// A guest's own name and address.

import {Sender, nameField, privacyLink} from './guestform.js';
import {customerPath} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded, note} from '../common/parts.js';

/** Profile lets a guest change the name, and erase the contact. */
export class Profile {
  /** @type {'' | 'saved' | 'erasing'} erasing while the guest is asked to confirm that */
  #state = '';

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    rename: async (form) => {
      this.#state = '';
      if (await this.sender.send('PUT', this.#path, {name: form.elements.name.value})) {
        await this.session.contact.refresh();
        this.#state = 'saved';
      }
    },
    askToErase: () => {
      this.#state = 'erasing';
    },
    keepContact: () => {
      this.#state = '';
      focusOn('[data-do=askToErase]');
    },
    erase: async () => {
      const isErased = await this.sender.send('DELETE', this.#path);
      if (isErased || this.sender.failure?.code === 'contact_not_found') { // an earlier response may have been lost
        this.signOut('Your name and email address have been erased. Your tickets are still valid.');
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
              <button class="main" ${blockedIf(this.sender.busy)}>Save the name</button>
              <span role="status">${this.#state === 'saved' && 'Saved.'}</span>
            </p>
          </form>`)}
        ${this.sender.render()}
        ${this.#state === 'erasing' ? this.#question() :
          html`<p data-key="erase"><button data-do="askToErase">Erase my details</button></p>`}
      </section>`;
  }

  #question() {
    return note({
      key: 'erase',
      title: 'Erase your name and email address?',
      text: 'Your tickets stay valid, but news about them won’t arrive, even if an event is cancelled. You will no ' +
        'longer be able to see or cancel them here, so save or print them first.',
      buttons: html`
        <button class="main" data-do="erase" ${blockedIf(this.sender.busy)}>Yes, erase them</button>
        <button class="quiet" data-do="keepContact" autofocus>Keep my details</button>`,
    });
  }
}
