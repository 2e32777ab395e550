// Links that sign in. They have a token in their fragment, which no browser sends to a server.

import {Api} from './common/api.js';
import {moment} from './common/captions.js';
import {Credentials, bearer} from './common/credentials.js';
import {Failure, asFailure} from './common/failure.js';
import {emailLinkKey} from './visitor/intent.js';
import {Load, always} from './common/load.js';
import {html} from './common/markup.js';
import {loaded, note} from './common/parts.js';
import {tab} from './common/storage.js';
import {noteUse, wasSignedOut} from './visitor/usedlinks.js';
import {stayField} from './who.js';

const prefix = '#token=';

/** takeToken removes a link's token from the address and from the tab's history, and returns it. */
export function takeToken() {
  if (!location.hash.startsWith(prefix)) {
    return undefined;
  }

  const token = location.hash.slice(prefix.length);
  history.replaceState(null, '', location.pathname);
  return token;
}

/** takeEmailLink moves the secret of a link from a sign-in message out of the address, and shows WhoView for it. */
export function takeEmailLink() {
  const [, secret] = /^#sign-in(?:=|%3D)([\w-]+)/i.exec(location.hash) ?? [];
  if (secret) {
    noteUse(secret, wasSignedOut(secret));
    tab.set(emailLinkKey, secret);
    history.replaceState(null, '', `${location.pathname}#who`);
  }
}

/** LinkView says whom a link signs in, and asks first: anybody can send such a link. */
export class LinkView {
  title = 'Sign in';

  /** @type {import('./common/types.js').Handlers} */
  handlers = {
    accept: (form) => {
      this.credentials.stays = Boolean(form.elements.stay?.checked);
      this.decide(this.credentials, form.dataset.user);
    },
    decline: () => this.decide(undefined),
  };

  /**
   * @param {import('./common/session.js').Session} session of the user so far
   * @param {string} token
   * @param {(accepted: Credentials | undefined, user?: string) => void} decide
   */
  constructor(session, token, decide) {
    this.session = session;
    this.token = token;
    this.credentials = new Credentials(bearer(token));
    this.decide = decide;

    /** @type {Load<boolean, import('./common/types.js').Identity | {refusal: string}>} */
    this.identity = new Load(always, async (_, signal) => {
      const answer = await new Api(this.credentials, signal, () => {}).get('/v1/identity').catch(asFailure);
      if (answer instanceof Failure && answer.isOutage) {
        throw answer;
      }
      return answer instanceof Failure ? {refusal: answer.message} : answer;
    });
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.identity.once(signal);
  }

  render() {
    const {identity, user} = this.session;
    return html`
      <h1>Sign in with a link</h1>
      <div class="ways">
        <div>
          ${loaded(identity, 'the console', () => loaded(this.identity, 'the link', (named) => this.#offer(named)))}
          <p data-key="decline">
            <button data-do="decline">${user ? `Stay signed in as ${user}` : 'Continue without signing in'}</button>
          </p>
        </div>
      </div>`;
  }

  /** @param {import('./common/types.js').Identity | {refusal: string}} named */
  #offer(named) {
    if ('refusal' in named || !named.role) {
      const text = 'refusal' in named ? 'It is incomplete, has expired or has been revoked. ' +
        'Ask for a new one.' : 'You do not need a sign-in link for this site.';
      return html`
        ${note({key: 'link', title: 'This sign-in link cannot be used.', text, refused: true})}
        ${'refusal' in named && html`<details><summary>For staff</summary><p>${named.refusal}</p></details>`}`;
    }

    const {user} = this.session;
    const name = named.user ?? named.name;
    const replaces = user !== '' && user !== name;
    return html`
      <form class="opts" data-submit="accept" data-key="offer" data-user="${name}">
        <h2>This link signs you in as ${name}, with the ${named.role} role.</h2>
        ${named.expires && html`<p class="soft">It is valid until ${moment(named.expires)}.</p>`}
        ${replaces && html`<p><b>This will sign you out as ${user}.</b></p>`}
        ${(replaces || !this.session.credentials.stays) && stayField}
        <p><button class="main" ${!replaces && html`autofocus`}>Sign in as ${name}</button></p>
      </form>`;
  }
}
