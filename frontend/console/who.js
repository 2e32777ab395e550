// The view in which people say who they are.

import {isolated} from './common/bidi.js';
import {howToBuy} from './common/buying.js';
import {moment} from './common/captions.js';
import {Credentials, bearer, signOuts} from './common/credentials.js';
import {asFailure} from './common/failure.js';
import {completeUserID, patterns} from './common/ids.js';
import {focusOn} from './common/input.js';
import {emailLinkKey, forgetIntent} from './visitor/intent.js';
import {rich, t} from './common/language.js';
import {loadAccount} from './loadaccount.js';
import {changed, html} from './common/markup.js';
import {choices, loaded, note, sentences, signOutQuestion} from './common/parts.js';
import {beginSignIn, demandLogin} from './common/provider.js';
import {tab} from './common/storage.js';
import {endLinkOf, endUsedLinks, wasSignedOut} from './visitor/usedlinks.js';

/** @type {Record<string, string>} default names for doors and shops, which have no short IDs */
const sampleNames = {D: 'gate-1', S: 'webshop'};

/** staffExpired stands in for the text of a problem, which depends on the ways in which staff can sign in. */
export const staffExpired = 'staff expired';

/** erased stands in for a problem after a guest has erased her details, which is not a failure. */
const erased = 'erased';

/** stayField is the choice to keep a token beyond the tab. */
export function stayField() {
  return html`<label class="row tick"><input type="checkbox" name="stay">${t('session.stay')}</label>`;
}

/**
 * staffAdvice says how staff sign in. The form for guests would give a manager a customer's account.
 * @param {import('./common/session.js').Session} session
 */
export function staffAdvice({identity, hasEmailSignIn}) {
  const way = t(identity.value?.signIns?.length ? 'session.staffByProvider' : 'session.staffByLink');
  return sentences(way, hasEmailSignIn && t('session.emailIsForGuests'));
}

export class WhoView {
  /** @type {Record<string, string>} */
  chosen = {role: 'C', city: ''};
  /** #risks says what signing out would cost, while the user is asked to confirm it. */
  #risks = '';
  /** @type {{signIn: import('./account.js').SignIn, profile: import('./account.js').Profile} | undefined} */
  #guestForms = undefined;
  #isLoadingGuestForms = false;
  /** @type {string | undefined} */
  #emailLink = undefined;

  /** @type {import('./common/types.js').Handlers} */
  handlers = {
    choose: (input) => {
      this.chosen[input.name] = input.value;
    },
    pick: (form) => {
      const given = new FormData(form);
      const user = completeUserID(`${given.get('city')}${given.get('role')}`, String(given.get('number')));
      this.enter(new Credentials({'Dems-User': user}));
    },
    token: (form) => this.#useToken(String(new FormData(form).get('token')), form.elements.stay.checked),
    signIn: (button) => beginSignIn(this.#signIns()[button.value]).catch((error) => {
      this.problem = asFailure(error).message;
    }),
    leave: async () => {
      this.#risks = await this.signOutRisks() ?? '';
      if (!this.#risks && !this.session.api.ended.aborted) { // another session may have begun meanwhile
        this.#signOut();
      }
    },
    confirm: () => this.#signOut(),
    keep: () => {
      this.#risks = '';
      focusOn('[data-do=leave]');
    },
  };

  /**
   * @param {import('./common/session.js').Session} session
   * @param {(credentials: Credentials, problem?: string, user?: string) => void} enter begins the next session
   * @param {string} problem why nobody is signed in
   * @param {() => Promise<string> | undefined} signOutRisks says what signing out would cost a door, if anything
   */
  constructor(session, enter, problem, signOutRisks) {
    this.session = session;
    this.enter = enter;
    this.problem = problem;
    this.signOutRisks = signOutRisks;
  }

  /** title offers a choice of roles only where authentication is off. */
  get title() {
    if (this.session.isBelieved) {
      return t('role.choose');
    }
    if (this.session.isAccount) {
      return t('session.account');
    }
    return t(this.session.role ? 'session.own' : 'session.signIn');
  }

  start() {
    this.#risks = '';
    this.#guestForms?.profile.close();
  }

  #signOut(reason = '') {
    dispatchEvent(new Event('signout')); // a door deletes its lists
    const {credentials, isAccount} = this.session;
    endUsedLinks();
    endLinkOf(credentials);
    credentials.leaveDevice();
    if (credentials.areFromProvider && !isAccount) {
      demandLogin();
    }
    forgetIntent();
    if (this.session.user) {
      signOuts.postMessage(this.session.user);
    }
    this.enter(new Credentials(), reason);
  }

  /** @param {'signIn' | 'profile'} name */
  #guestForm(name) {
    if (!this.#guestForms) {
      this.#loadGuestForms();
      return html`<div data-key="loading">${loaded({}, t('load.form'), () => '')}</div>`;
    }

    const link = tab.get(emailLinkKey);
    if (link && link !== this.#emailLink) {
      this.#guestForms.signIn.openLink(link);
    }
    this.#emailLink = link;
    const {signIn, profile} = this.#guestForms;
    return name === 'profile' ? profile.render() : signIn.render(this.problem !== erased);
  }

  async #loadGuestForms() {
    if (this.#isLoadingGuestForms) {
      return;
    }

    this.#isLoadingGuestForms = true;
    const forms = await loadAccount();
    if (!forms) {
      return;
    }

    const signIn = new forms.SignIn(this.session, this.enter);
    const profile = new forms.Profile(this.session, () => this.#signOut(erased));
    this.#guestForms = {signIn, profile};
    Object.assign(this.handlers, signIn.handlers, profile.handlers);
    changed();
  }

  #whySignedOut() {
    const {problem, session} = this;
    if (problem === erased) {
      return note({key: 'erased', title: t('erase.done'), text: t('erase.otherRecords')});
    }
    const text = problem === staffExpired ? sentences(t('session.ended'), staffAdvice(session)) : problem;
    return note({key: 'problem', title: t('session.none'), text, refused: true});
  }

  #signOutButton() {
    return html`
      <p><button data-do="leave">${t('session.signOut')}</button></p>
      ${this.#risks && signOutQuestion(this.#risks)}`;
  }

  render() {
    const {identity, credentials, isBelieved, role, isAccount, isStranger, hasEmailSignIn} = this.session;
    const signsInByEmail = Boolean(tab.get(emailLinkKey)) || (hasEmailSignIn && !role);
    const isForStaff = this.problem === staffExpired && !tab.get(emailLinkKey);
    const byEmail = () => isForStaff ? html`
      <details data-key="guests"><summary>${t('session.forGuests')}</summary>${this.#guestForm('signIn')}</details>` :
      this.#guestForm('signIn');
    return html`
      <h1>${identity.value ? this.title : 'DEMS'}</h1>
      ${loaded(identity, t('load.console'), () => html`
        ${this.problem && !role && this.#whySignedOut()}
        ${(isStranger || isAccount) && html`<p class="back"><a href="#events">${t('page.backToEvents')}</a></p>`}
        <div class="ways">
          ${isBelieved && [this.#pick(), runCluster()]}
          ${isForStaff && [this.#providers(t('session.forStaff')), pasteToken()]}
          ${signsInByEmail ? byEmail() : isAccount && this.#guestForm('profile')}
          ${role && this.#known()}
          ${!isBelieved && !isForStaff && this.#waysWithToken()}
        </div>`)}
      ${identity.failure && !credentials.areEmpty && this.#signOutButton()}`;
  }

  /**
   * @param {string} pasted may come with quotes, its scheme, or the line breaks of a terminal, or be a whole link
   * @param {boolean} stays
   */
  #useToken(pasted, stays) {
    const token = pasted.replace(/["']/g, '').replace(/^\s*Bearer\s|^.*#token=/i, '').replace(/\s/g, '');
    if (wasSignedOut(token)) { // it may have been copied from the browser's history
      this.enter(new Credentials(), t('link.signedOut'));
    } else if (/^[!-~]+$/.test(token)) {
      this.enter(new Credentials(bearer(token), undefined, stays));
    } else {
      this.enter(new Credentials(), t('token.invalid'));
    }
  }

  #signIns() {
    return this.session.identity.value?.signIns ?? [];
  }

  #pick() {
    const {cities, registry} = this.session;
    const roles = {C: t('role.customer'), M: t('role.manager'), D: t('role.door'), S: t('role.shop')};
    const sampleName = sampleNames[this.chosen.role];
    const label = t(sampleName ? 'role.withName' : 'role.withNumberOrName');
    const city = this.chosen.city || (Object.keys(cities).at(-1) ?? '');
    return loaded(registry, t('load.cities'), () => html`
      <form data-submit="pick" data-key="pick">
        <h2>${t('role.heading')}</h2>
        <p class="soft">${t('role.development')}</p>
        <fieldset>
          <legend>${t('role.wish')}</legend>
          <span class="pick wide">${choices('role', roles, this.chosen.role, 'choose')}</span>
        </fieldset>
        <fieldset>
          <legend>${t('role.city')}</legend>
          <span class="pick wide">${choices('city', cities, city, 'choose')}</span>
        </fieldset>
        <div>
          <label class="lab" for="number">${label}</label>
          <input id="number" name="number" data-default pattern="${patterns.userName}" required
            value="${sampleName ?? '0001'}" autocapitalize="off" spellcheck="false" aria-describedby="names">
          <p class="small soft" id="names">
            ${!sampleName && t('role.digits')}
            ${!sampleName && t('role.customID')}
            ${t('role.caseSensitive')}
          </p>
        </div>
        <p><button class="main">${t('page.continue')}</button></p>
      </form>`);
  }

  /**
   * waysWithToken renders the ways to sign in. It collapses the token field for customers, who have no token to paste.
   */
  #waysWithToken() {
    const {isStranger, siteName, role, identity, hasEmailSignIn} = this.session;
    const isGuest = role ? role === 'customer' : isStranger || hasEmailSignIn || siteName !== '';
    if (!isGuest) {
      return [pasteToken(), this.#providers(t('provider.heading'))];
    }

    const byLink = !role && !hasEmailSignIn && html`
      <section>
        <h2>${t('link.yours')}</h2>
        <p>${siteName ? t('link.fromSite', {site: isolated(siteName)}) : t('link.fromBoxOffice')}</p>
        <p>${t('link.noAccounts')}</p>
        ${identity.value?.howToBuy && html`<p>${howToBuy(this.session)}</p>`}
      </section>`;
    const forStaff = html`<details><summary>${t('session.forStaff')}</summary>${pasteToken()}</details>`;
    return [this.#providers(t(hasEmailSignIn ? 'provider.besideEmail' : 'session.signIn')) || byLink, forStaff];
  }

  /** @param {string} heading */
  #providers(heading) {
    const buttons = this.#signIns().map(({issuer}, index) => html`
      <p><button data-do="signIn" value="${index}">${t('provider.button', {host: new URL(issuer).host})}</button></p>`);
    return buttons.length > 0 && html`<section><h2>${heading}</h2>${buttons}</section>`;
  }

  #known() {
    const {userName, identity, credentials} = this.session;
    const expires = identity.value?.expires;
    const until = expires && t('session.validUntil', {time: moment(expires)});
    const name = html`<bdi>${userName}</bdi>`;
    return html`
      <section>
        <h2>${rich('session.signedInAs', {name})}</h2>
        <p class="soft">
          ${credentials.areRenewable ? t('session.renewed') : until}
        </p>
        <p class="soft">${credentials.whereKept}</p>
        ${this.#signOutButton()}
      </section>`;
  }
}

function runCluster() {
  return html`
    <section>
      <h2>${t('role.explore')}</h2>
      <p class="soft">
        ${t('role.aboutCluster')}
      </p>
      <p><a class="button" href="#cluster">${t('role.showCluster')}</a></p>
    </section>`;
}

function pasteToken() {
  return html`
    <form data-submit="token">
      <h2>${t('token.heading')}</h2>
      <p class="soft">${rich('token.advice', {command: html`<code>demsctl token</code>`})}</p>
      <div>
        <label class="lab" for="token">${t('token.label')}</label>
        <textarea id="token" name="token" spellcheck="false" autocomplete="off" required></textarea>
      </div>
      ${stayField()}
      <p><button class="main">${t('token.use')}</button></p>
    </form>`;
}
