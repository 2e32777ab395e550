// Signing in with a code or a link that comes by email.

import {accountLabels} from './accountlabels.js';
import {Api} from '../common/api.js';
import {Credentials, bearer, signOuts} from '../common/credentials.js';
import {Failure} from '../common/failure.js';
import {Sender, nameField, privacyLink} from './guestform.js';
import {cityOf} from '../common/ids.js';
import {emailLinkKey, intentKey, intentLabel, unfinishedKey, wishKey} from './intent.js';
import {linkTo} from '../common/keys.js';
import {isEnglish, rich, t} from '../common/language.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, note} from '../common/parts.js';
import {device, tab} from '../common/storage.js';
import {allowAgain, linkLifetime, noteUse, wasSignedOut} from './usedlinks.js';
import {keyOf} from '../common/words.js';

/** sharedIntentKey has a copy of the visitor's choice for the link, which opens in another tab. */
const sharedIntentKey = `${intentKey} ${location.pathname}`;

/** @typedef {import('./intent.js').Intent} Intent */

/**
 * @typedef {object} Granted The response with a token.
 * @property {string} token may be missing until the guest has confirmed a link
 * @property {string} customerID
 * @property {string} email
 * @property {string} [name]
 * @property {string} [eventType]
 * @property {string} [eventID]
 */

/**
 * SignIn leads a visitor through these steps, and then begins the guest's session.
 *
 *     step      asks for                 next
 *     address   the address              code
 *     code      the code                 name, accounts or the session
 *     link      nothing                  name, accounts, confirm, or address if the link is not valid or was signed out
 *     name      a new guest's name       the session
 *     accounts  one of several accounts  the session
 *     confirm   consent                  the session; anybody can send a link for their own account
 */
export class SignIn {
  /** sentTo is the address that is waiting for its code. It survives a reload while the guest is in the mail app. */
  sentTo = '';
  /** mayNotArrive is true if the server has warned that its budget of messages may be spent. */
  mayNotArrive = false;
  /** @type {'address' | 'code' | 'link' | 'name' | 'accounts' | 'confirm'} */
  #step = 'address';
  #email = '';
  /** @type {{email?: string, code?: string, link?: string}} */
  #proof = {};
  /** @type {import('./accountlabels.js').Account[]} */
  #accounts = [];
  /** @type {Granted | undefined} */
  #granted = undefined;
  #stays = false;
  #isResent = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    sendCode: (form) => this.#request(form.elements.email.value.trim()),
    resendCode: () => this.#request(this.sentTo),
    useCode: (form) => {
      this.#proof = {email: this.sentTo, code: form.elements.code.value};
      return this.#exchange({});
    },
    useLink: () => this.#exchange({}),
    register: (form) => {
      const event = this.#proof.link ? undefined : this.#intent?.event; // a link has its own event
      return this.#exchange({name: form.elements.name.value, city: event && cityOf(event.eventID)});
    },
    useAccount: (button) => this.#exchange({customerID: button.value}),
    acceptLink: () => this.#exchange({customerID: this.#granted?.customerID}),
    stay: (input) => {
      this.#stays = input.checked;
    },
    startAgain: () => {
      tab.set(emailLinkKey, undefined);
      this.sender.failure = undefined;
      this.sentTo = '';
      this.#step = 'address';
    },
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {(credentials: Credentials, problem?: string, user?: string) => void} enter begins the next session
   */
  constructor(session, enter) {
    this.session = session;
    this.enter = enter;
    this.sender = new Sender(new Api(new Credentials(), session.api.ended, () => {})); // a wrong code signs nobody out
    session.keep('sign-in', this, ['sentTo', 'mayNotArrive']);
    signOuts.addEventListener('message', () => this.#forgetGuest(), {signal: session.api.ended});
    if (this.sentTo) {
      this.#email = this.sentTo;
      this.#step = 'code';
    }
  }

  /** @returns {Intent | undefined} */
  get #intent() {
    return tab.get(intentKey);
  }

  /** @returns {boolean} whether the guest has signed out of this browser since the proof was used */
  get #isSignedOut() {
    const {link, email = ''} = this.#proof;
    return link ? wasSignedOut(link) : this.#step !== 'code' && wasSignedOut(email);
  }

  /** forgetGuest clears what the next user of the browser must not find, also after a sign-out in another tab. */
  #forgetGuest() {
    tab.set(emailLinkKey, undefined);
    this.sentTo = '';
    this.#email = '';
    this.#proof = {};
    this.#accounts = [];
    this.#granted = undefined;
    this.#stays = false;
    this.#step = 'address';
    changed();
  }

  /** refuse asks for a new message in place of a proof from before a sign-out. */
  #refuse() {
    if (this.#proof.link) {
      noteUse(this.#proof.link, true); // it stays ended when a new request frees its address
    }
    this.sender.failure = new Failure(t('signIn.signedOut'), 403);
    this.#forgetGuest();
  }

  /**
   * openLink finds out whom a link signs in. That is a dry run, or a mail scanner would spend the link.
   * @param {string} link
   */
  openLink(link) {
    this.#proof = {link};
    this.#step = 'link';
    queueMicrotask(() => this.#exchange({}).then(changed)); // the caller is drawing the page
  }

  /** @param {string} email */
  async #request(email) {
    const intent = this.#intent;
    this.#email = email;
    this.#isResent = false;
    const accepted = await this.sender.send('POST', '/v1/sign-ins', {email, ...intent?.event});
    if (this.sender.failure?.code === 'malformed_request' && !isEnglish()) { // in English, the server names the mistake
      this.sender.failure.message = t('signIn.invalidAddress');
    }
    if (accepted) {
      allowAgain(email); // the new link must work
      this.mayNotArrive = Boolean(accepted.warning);
      device.set(sharedIntentKey, intent && {intent, at: Date.now()});
      if (!this.session.role) { // for somebody who is signed in, only the link keeps this form open
        tab.set(emailLinkKey, undefined); // or a reload would reopen the expired link, instead of asking for the code
      }
      this.#isResent = this.#step === 'code';
      this.sentTo = email;
      this.#step = 'code';
    }
  }

  /** @param {{name?: string, city?: string, customerID?: string}} choice */
  async #exchange(choice) {
    if (this.#isSignedOut) {
      this.#refuse();
      return;
    }

    const dryRun = this.#step === 'link' || undefined;
    const body = {...this.#proof, ...choice};
    let granted = await this.sender.send('POST', '/v1/account-tokens', {...body, dryRun});
    if (dryRun && this.sender.failure?.code === 'malformed_request') {
      // During an upgrade, a front end of 0.12.0 may respond. It has no dry runs, and at its level no link is spent.
      granted = await this.sender.send('POST', '/v1/account-tokens', body);
    }
    if (this.#step === 'address') {
      return; // another tab has signed out meanwhile
    }

    const {code, problem = {}} = this.sender.failure ?? {};
    const provenAddress = granted?.email ?? problem.email;
    if (provenAddress && !this.#proof.link) {
      noteUse(provenAddress);
    } else if ((granted ?? problem).afterLastSignIn) { // the message is newer than the one whose code was typed here
      allowAgain(provenAddress);
    }

    if (provenAddress && wasSignedOut(provenAddress)) {
      this.#refuse();
    } else if (granted && dryRun) {
      this.#granted = granted;
      this.#email = granted.email;
      this.#step = 'confirm';
    } else if (granted) {
      this.#finish(granted);
    } else if (code === 'name_required' || code === 'several_accounts') {
      this.sender.failure = undefined;
      this.#email = problem.email;
      this.#accounts = problem.accounts ?? [];
      this.#step = code === 'name_required' ? 'name' : 'accounts';
    } else if (code === 'invalid_sign_in_code' && this.#step !== 'code') {
      this.#step = 'address';
    }
  }

  /** @param {Granted} granted */
  #finish(granted) {
    const intent = this.#intentFor(granted);
    const {eventType, eventID} = intent?.event ?? granted;
    tab.set(intentKey, intent);
    tab.set(emailLinkKey, undefined);
    device.set(sharedIntentKey, undefined);
    if (eventType && eventID) {
      tab.set(wishKey, linkTo({eventType, eventID}));
      tab.set(unfinishedKey, intent ? undefined : keyOf({eventType, eventID}));
    }
    this.enter(new Credentials(bearer(granted.token), undefined, this.#stays), '', granted.customerID);
  }

  /**
   * intentFor returns what to book. A link continues only a choice that was just made on this device, for its event.
   * @param {Granted} granted
   * @returns {Intent | undefined}
   */
  #intentFor({eventType = '', eventID = ''}) {
    if (!this.#proof.link) {
      return this.#intent;
    }
    const {intent, at} = device.get(sharedIntentKey) ?? {};
    const isRecent = intent && Math.abs(Date.now() - at) < linkLifetime;
    return isRecent && keyOf(intent.event) === keyOf({eventType, eventID}) ? intent : undefined;
  }

  /** @param {boolean} takesFocus false if the field for the address must not scroll a message off the screen */
  render(takesFocus) {
    const intent = this.#step === 'confirm' && this.#granted ? this.#intentFor(this.#granted) : this.#intent;
    const mayGoBack = this.#step !== 'address' || this.session.role !== '';
    return html`
      <section class="account" data-key="email">
        ${intent && html`
          <p class="note" data-key="intent">
            <b>${intentLabel(this.session, intent)}</b>
            ${t(intent.waits ? 'signIn.toWait' : 'signIn.toBook')}
          </p>`}
        ${this.sender.render()}
        ${this.#form(takesFocus)}
        ${mayGoBack && html`
          <p data-key="again"><button class="quiet" data-do="startAgain" ${blockedIf(this.sender.busy)}
            >${t(this.session.role ? 'signIn.keepCurrent' : 'signIn.otherAddress')}</button></p>`}
      </section>`;
  }

  /** @param {boolean} takesFocus */
  #form(takesFocus) {
    switch (this.#step) {
      case 'address':
        return this.#addressForm(takesFocus);
      case 'code':
        return this.#codeForm();
      case 'name':
        return this.#nameForm();
      case 'accounts':
        return this.#accountsForm();
      case 'confirm':
        return this.#confirmForm();
      default:
        return this.sender.failure ?
          html`<p><button class="main" data-do="useLink">${t('signIn.retry')}</button></p>` :
          html`<p class="soft" role="status">${t('signIn.checking')}</p>`;
    }
  }

  /**
   * addressForm leaves the checks to the server, because browsers reject some valid addresses. With type="email", they
   * would also rewrite the domain, and turn ß into ss, which is somebody else's domain.
   * @param {boolean} takesFocus
   */
  #addressForm(takesFocus) {
    return html`
      <form data-submit="sendCode" data-key="address" novalidate>
        <h2>${t('signIn.askAddress')}</h2>
        <p class="soft">${t('signIn.noPassword')} ${privacyLink(this.session)}</p>
        <div>
          <label class="lab" for="email">${t('signIn.address')}</label>
          <input id="email" name="email" inputmode="email" value="${this.#email}" autocomplete="email" required
            autocapitalize="off" autocorrect="off" spellcheck="false" ${takesFocus && html`autofocus`}>
        </div>
        ${this.#submit(t('signIn.send'))}
      </form>`;
  }

  #codeForm() {
    return html`
      <form data-submit="useCode" data-key="code">
        <h2>${t(this.mayNotArrive ? 'signIn.mayNotArrive' : 'signIn.checkEmail')}</h2>
        ${this.mayNotArrive && note({
          key: 'budget',
          title: t('signIn.crowded'),
          text: t('signIn.crowdedAdvice'),
          refused: true,
        })}
        <p>${this.#withAddress('signIn.enterCode')}</p>
        <div>
          <label class="lab" for="code">${t('signIn.code')}</label>
          <input id="code" name="code" autocomplete="one-time-code" autocapitalize="characters" autocorrect="off"
            spellcheck="false" required autofocus>
        </div>
        ${this.#stayField()}
        ${this.#submit(t('page.continue'))}
        <p class="soft" role="status">${t(this.#isResent ? 'signIn.resent' : 'signIn.noMessage')}</p>
        <p><button type="button" data-do="resendCode" ${blockedIf(this.sender.busy)}>${t('signIn.resend')}</button></p>
      </form>`;
  }

  #nameForm() {
    return html`
      <form data-submit="register" data-key="register">
        <h2>${t('signIn.askName')}</h2>
        ${nameField('', true)}
        <p class="soft">${this.#withAddress('signIn.purpose')} ${privacyLink(this.session)}</p>
        ${this.#proof.link && this.#stayField()}
        ${this.#submit(t('page.continue'))}
      </form>`;
  }

  #accountsForm() {
    const buttons = accountLabels(this.session, this.#accounts).map(({number, name, facts}, index) => html`
      <p><button type="button" data-do="useAccount" value="${this.#accounts[index].customerID}"
        ${blockedIf(this.sender.busy)} ${index === 0 && html`autofocus`}
        ><span>${number}<bdi>${name}</bdi>${facts && html` <small>${facts}</small>`}</span></button></p>`);
    return html`
      <form data-key="accounts">
        <h2>${t('signIn.askWho')}</h2>
        <p class="soft">${this.#withAddress('signIn.several')}</p>
        ${this.#proof.link && this.#stayField()}
        ${buttons}
      </form>`;
  }

  #confirmForm() {
    return html`
      <form data-submit="acceptLink" data-key="confirm">
        <h2>${rich('signIn.confirm', {name: html`<bdi>${this.#granted?.name || this.#email}</bdi>`})}</h2>
        <p class="soft">${this.#withAddress('signIn.sentTo')}</p>
        ${this.#granted?.eventID && !this.#intentFor(this.#granted) && html`<p>${t('signIn.thenBook')}</p>`}
        ${this.#stayField()}
        ${this.#submit(t('page.continue'))}
      </form>`;
  }

  /** @param {TextKey} key */
  #withAddress(key) {
    return rich(key, {address: html`<b><bdi>${this.#email}</bdi></b>`});
  }

  #stayField() {
    return html`
      <label class="row tick">
        <input type="checkbox" data-change="stay" ${this.#stays && html`checked`}>${t('session.stay')}
      </label>`;
  }

  /** @param {string} words */
  #submit(words) {
    return html`<p><button class="main" ${blockedIf(this.sender.busy)}>${words}</button></p>`;
  }
}
