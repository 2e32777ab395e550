// The view in which people say who they are.

import {howToBuy} from './common/buying.js';
import {moment} from './common/captions.js';
import {Credentials, bearer, signOuts} from './common/credentials.js';
import {asFailure} from './common/failure.js';
import {completeUserID, patterns} from './common/ids.js';
import {focusOn} from './common/input.js';
import {emailLinkKey} from './visitor/intent.js';
import {changed, html} from './common/markup.js';
import {choices, loaded, note, signOutQuestion} from './common/parts.js';
import {beginSignIn} from './common/provider.js';
import {tab} from './common/storage.js';
import {endUsedLinks} from './visitor/usedlinks.js';

/** @type {Record<string, string>} default names for doors and shops, which have no short IDs */
const sampleNames = {D: 'gate-1', S: 'webshop'};

/** stayField is the choice to keep a token beyond the tab. */
export const stayField = html`
  <label class="row tick"><input type="checkbox" name="stay">Stay signed in on this device</label>`;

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
      return 'Choose a role';
    }
    if (this.session.isAccount) {
      return 'Your account';
    }
    return this.session.role ? 'Your sign-in' : 'Sign in';
  }

  start() {
    this.#risks = '';
    this.#guestForms?.profile.close();
  }

  #signOut(reason = '') {
    dispatchEvent(new Event('signout')); // a door deletes its lists
    endUsedLinks();
    tab.set(emailLinkKey, undefined);
    if (this.session.user) {
      signOuts.postMessage(this.session.user);
    }
    this.enter(new Credentials(), reason);
  }

  /** @param {'signIn' | 'profile'} name */
  #guestForm(name) {
    if (!this.#guestForms) {
      this.#loadGuestForms();
      return html`<div data-key="loading">${loaded({}, 'the form', () => '')}</div>`;
    }

    const link = tab.get(emailLinkKey);
    if (link && link !== this.#emailLink) {
      this.#guestForms.signIn.openLink(link);
    }
    this.#emailLink = link;
    return this.#guestForms[name].render();
  }

  async #loadGuestForms() {
    if (this.#isLoadingGuestForms) {
      return;
    }

    this.#isLoadingGuestForms = true;
    const forms = await import('./account.js').catch(() => undefined);
    if (!forms) {
      dispatchEvent(new Event('filemissing')); // see recovery.js
      return;
    }

    const signIn = new forms.SignIn(this.session, this.enter);
    const profile = new forms.Profile(this.session, (reason) => this.#signOut(reason));
    this.#guestForms = {signIn, profile};
    Object.assign(this.handlers, signIn.handlers, profile.handlers);
    changed();
  }

  #signOutButton() {
    return html`<p><button data-do="leave">Sign out</button></p>${this.#risks && signOutQuestion(this.#risks)}`;
  }

  render() {
    const {identity, credentials, isBelieved, role, isAccount, isStranger, hasEmailSignIn} = this.session;
    const signsInByEmail = Boolean(tab.get(emailLinkKey)) || (hasEmailSignIn && !role);
    const refusal = {key: 'problem', title: 'You are not signed in.', text: this.problem, refused: true};
    return html`
      <h1>${identity.value ? this.title : 'DEMS'}</h1>
      ${loaded(identity, 'the console', () => html`
        ${this.problem && !role && note(refusal)}
        ${(isStranger || isAccount) && html`<p class="back"><a href="#events">Back to the events</a></p>`}
        <div class="ways">
          ${isBelieved && [this.#pick(), runCluster()]}
          ${signsInByEmail ? this.#guestForm('signIn') : isAccount && this.#guestForm('profile')}
          ${role && this.#known()}
          ${!isBelieved && this.#waysWithToken()}
        </div>`)}
      ${identity.failure && !credentials.areEmpty && this.#signOutButton()}`;
  }

  /**
   * @param {string} pasted may come with quotes, its scheme, or the line breaks of a terminal, or be a whole link
   * @param {boolean} stays
   */
  #useToken(pasted, stays) {
    const token = pasted.replace(/["']/g, '').replace(/^\s*Bearer\s|^.*#token=/i, '').replace(/\s/g, '');
    if (/^[!-~]+$/.test(token)) {
      this.enter(new Credentials(bearer(token), undefined, stays));
    } else {
      this.enter(new Credentials(), 'That token contains invalid characters. Copy it again.');
    }
  }

  #signIns() {
    return this.session.identity.value?.signIns ?? [];
  }

  #pick() {
    const {cities, registry, hasCatalogue} = this.session;
    const laterRoles = {D: 'Scan tickets', S: 'Act as an online shop'};
    const roles = {C: 'Book events', M: 'Manage a city', ...(hasCatalogue && laterRoles)};
    const sampleName = sampleNames[this.chosen.role];
    const label = sampleName ? 'with the name' : `with the number${hasCatalogue ? ' or name' : ''}`;
    const city = this.chosen.city || (Object.keys(cities).at(-1) ?? '');
    return loaded(registry, 'the cities', () => html`
      <form data-submit="pick" data-key="pick">
        <h2>Try the console</h2>
        <p class="soft">Development mode: no sign-in needed.</p>
        <fieldset>
          <legend>I want to</legend><span class="pick wide">${choices('role', roles, this.chosen.role, 'choose')}</span>
        </fieldset>
        <fieldset>
          <legend>in</legend><span class="pick wide">${choices('city', cities, city, 'choose')}</span>
        </fieldset>
        <div>
          <label class="lab" for="number">${label}</label>
          <input id="number" name="number" data-default
            pattern="${hasCatalogue ? patterns.userName : '[0-9]{1,4}'}" required
            value="${sampleName ?? '0001'}" autocapitalize="off" spellcheck="false" aria-describedby="names">
          <p class="small soft" id="names">
            ${!sampleName && 'A number can have up to four digits.'}
            ${!sampleName && hasCatalogue && 'Anything else is treated as a custom ID, such as 48213, alice or TORC:7.'}
            ${hasCatalogue && 'Names are case-sensitive.'}
          </p>
        </div>
        <p><button class="main">Continue</button></p>
      </form>`);
  }

  /**
   * waysWithToken renders the ways to sign in. It collapses the token field for customers, who have no token to paste.
   */
  #waysWithToken() {
    const {isStranger, siteName, role, identity, hasEmailSignIn} = this.session;
    const isGuest = role ? role === 'customer' : isStranger || hasEmailSignIn || siteName !== '';
    if (!isGuest) {
      return [pasteToken(), this.#providers('Or sign in')];
    }

    const byLink = !role && !hasEmailSignIn && html`
      <section>
        <h2>Sign in with your link</h2>
        <p>Open the sign-in link, or scan the QR code, that you got from <bdi>${siteName || 'the box office'}</bdi>.</p>
        <p>You can’t create an account here. If you have no link, ask the box office to book for you.</p>
        ${identity.value?.howToBuy && html`<p>${howToBuy(this.session)}</p>`}
      </section>`;
    return [this.#providers('Sign in') || byLink, html`<details><summary>For staff</summary>${pasteToken()}</details>`];
  }

  /** @param {string} heading */
  #providers(heading) {
    const buttons = this.#signIns().map(({issuer}, index) => html`
      <p><button data-do="signIn" value="${index}">Sign in with ${new URL(issuer).host}</button></p>`);
    return buttons.length > 0 && html`<section><h2>${heading}</h2>${buttons}</section>`;
  }

  #known() {
    const {user, identity, credentials, isAccount, ownName} = this.session;
    const expires = identity.value?.expires;
    const until = expires && `Your sign-in is valid until ${moment(expires)}.`;
    return html`
      <section>
        <h2>You are signed in as <bdi>${isAccount ? ownName || 'a guest' : user}</bdi></h2>
        <p class="soft">
          ${credentials.areRenewable ? 'Your sign-in is renewed automatically while this page is open.' : until}
        </p>
        <p class="soft">${credentials.whereKept}</p>
        ${this.#signOutButton()}
      </section>`;
  }
}

function runCluster() {
  return html`
    <section>
      <h2>Or explore the cluster</h2>
      <p class="soft">
        Every node processes every request, and a majority must agree on the result. Make one node return wrong
        results, and see what happens.
      </p>
      <p><a class="button" href="#cluster">Show the cluster</a></p>
    </section>`;
}

function pasteToken() {
  return html`
    <form data-submit="token">
      <h2>Paste a token</h2>
      <p class="soft">
        Get a token from your organisation, or create one with <code>demsctl token</code>. If you have a sign-in link
        or a QR code, open that instead.
      </p>
      <div>
        <label class="lab" for="token">Token</label>
        <textarea id="token" name="token" spellcheck="false" autocomplete="off" required></textarea>
      </div>
      ${stayField}
      <p><button class="main">Use this token</button></p>
    </form>`;
}
