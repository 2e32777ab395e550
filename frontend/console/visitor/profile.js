// A guest's own name and address.

import {Commitments} from '../common/commitments.js';
import {Sender, nameField, privacyLink} from './guestform.js';
import {customerPath} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {rich, t} from '../common/language.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded, note} from '../common/parts.js';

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
      if (!await this.#commitments?.prepareErasure(this.#commitments.isCancellingTicked)) {
        return;
      }

      const isErased = await this.sender.send('DELETE', this.#path);
      if (isErased || this.sender.failure?.code === 'contact_not_found') { // an earlier response may have been lost
        this.signOut();
      }
    },
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {() => void} signOut is called once the contact is erased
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
        <h2>${t('profile.heading')}</h2>
        ${loaded(this.session.contact, t('load.details'), ({name = '', email}) => html`
          <form data-submit="rename" data-key="rename">
            <p>${rich('profile.address', {address: html`<b><bdi>${email}</bdi></b>`})} ${privacyLink(this.session)}</p>
            ${nameField(name, false)}
            <p class="row">
              <button class="main" ${blockedIf(this.#isBusy)}>${t('profile.save')}</button>
              <span role="status">${this.#isSaved && t('profile.saved')}</span>
            </p>
          </form>`)}
        ${this.sender.render()}
        ${this.#commitments?.renderProblem(t('erase.notDone'))}
        ${this.#commitments ? this.#question(this.#commitments) :
          html`<p data-key="erase"><button data-do="askToErase">${t('erase.button')}</button></p>`}
      </section>`;
  }

  /**
   * question warns every guest of other records. Saying whether there are any would reveal other customers' data.
   * @param {Commitments} commitments
   */
  #question(commitments) {
    return note({
      key: 'erase',
      title: t('erase.question'),
      text: t('erase.warning'),
      details: html`${commitments.renderForErasure()}<p data-key="records">${t('erase.otherRecords')}</p>`,
      buttons: html`
        <button class="main" data-do="erase" ${blockedIf(this.#isBusy)}>${t('erase.yes')}</button>
        <button class="quiet" data-do="keepContact" ${blockedIf(this.#isBusy)} autofocus
          >${t('erase.no')}</button>`,
    });
  }
}
