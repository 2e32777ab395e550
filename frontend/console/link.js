// Links that sign in. They have a token in their fragment, which no browser sends to a server.

import {Api} from './common/api.js';
import {moment} from './common/captions.js';
import {Credentials, bearer} from './common/credentials.js';
import {Failure, asFailure} from './common/failure.js';
import {emailLinkKey} from './visitor/intent.js';
import {t} from './common/language.js';
import {Load, always} from './common/load.js';
import {html} from './common/markup.js';
import {loaded, note, sentences} from './common/parts.js';
import {tab} from './common/storage.js';
import {hasTokenLinkEnded, noteTokenLink, noteUse, wasSignedOut} from './visitor/usedlinks.js';
import {staffAdvice, stayField} from './who.js';

const prefix = '#token=';

/** takeToken removes a link's token from the address and from the tab's history, and returns it. */
export function takeToken() {
  if (!location.hash.startsWith(prefix)) {
    return undefined;
  }

  // A mail program may have appended tracking parameters, or the punctuation of a sentence.
  const [token = ''] = /^[^?&]*[\w-]/.exec(location.hash.slice(prefix.length)) ?? [];
  noteTokenLink(token);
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
  /** @type {import('./common/types.js').Handlers} */
  handlers = {
    accept: (form) => {
      if (hasTokenLinkEnded(this.token)) { // another tab has signed out meanwhile
        return;
      }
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

  get title() {
    return t('session.signIn');
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.identity.once(signal);
  }

  render() {
    const {identity, user, userName} = this.session;
    const offer = () => hasTokenLinkEnded(this.token) ?
      note({key: 'link', title: t('link.unusable'), text: t('link.signedOut'), refused: true}) :
      loaded(this.identity, t('load.link'), (named) => this.#offer(named));
    return html`
      <h1>${t('link.heading')}</h1>
      <div class="ways">
        <div>
          ${loaded(identity, t('load.console'), offer)}
          <p data-key="decline">
            <button data-do="decline">${user ? t('link.stayAs', {user: userName}) : t('link.decline')}</button>
          </p>
        </div>
      </div>`;
  }

  /** @param {import('./common/types.js').Identity | {refusal: string}} named */
  #offer(named) {
    if ('refusal' in named || !named.role) {
      const invalid = sentences(t('link.invalid'), this.credentials.seemToBeOfStaff && staffAdvice(this.session));
      const text = 'refusal' in named ? invalid : t('link.needless');
      return html`
        ${note({key: 'link', title: t('link.unusable'), text, refused: true})}
        ${'refusal' in named && html`
          <details><summary>${t('session.forStaff')}</summary><p>${named.refusal}</p></details>`}`;
    }

    const {user, userName} = this.session;
    const name = named.user ?? named.name;
    const replaces = user !== '' && user !== name;
    return html`
      <form class="opts" data-submit="accept" data-key="offer" data-user="${name}">
        <h2>${t(named.role === 'customer' ? 'link.asCustomer' : 'link.asStaff', {name, role: named.role})}</h2>
        ${named.expires && html`<p class="soft">${t('link.validUntil', {time: moment(named.expires)})}</p>`}
        ${replaces && html`<p><b>${t('link.replaces', {user: userName})}</b></p>`}
        ${(replaces || !this.session.credentials.stays) && stayField()}
        <p><button class="main" ${!replaces && html`autofocus`}>${t('link.accept', {name})}</button></p>
      </form>`;
  }
}
