// What the forms for guests share.

import {Failure, asFailure} from '../common/failure.js';
import {locale, t} from '../common/language.js';
import {changed, html} from '../common/markup.js';
import {note} from '../common/parts.js';

/**
 * Sender sends one request at a time. It replaces an Action here, whose journal would store names and codes. All these
 * requests can safely be sent again, so the guest simply retries.
 */
export class Sender {
  busy = false;
  /** @type {Failure | undefined} of the last request */
  failure = undefined;

  /** @param {import('../common/api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * send returns the response, or nothing if the request has failed or another is under way.
   * @param {string} method
   * @param {string} path
   * @param {object} [body]
   */
  async send(method, path, body) {
    if (this.busy) {
      return undefined;
    }

    this.busy = true;
    this.failure = undefined;
    changed();
    const headers = {'Accept-Language': locale()}; // a sign-in message follows the page, which the browser may not
    const answer = await this.api.ask(method, path, {body, headers}).catch(asFailure);
    this.busy = false;
    this.failure = answer instanceof Failure ? answer : undefined;
    return this.failure || this.api.ended.aborted ? undefined : answer;
  }

  render() {
    const {failure} = this;
    if (!failure) {
      return false;
    }
    const isDown = failure.isOutage && failure.status !== 429;
    const text = isDown ? t('error.trouble') : failure.message;
    return note({key: 'failure', title: t('signIn.failed'), text, refused: true});
  }
}

/** @param {import('../common/session.js').Session} session */
export function privacyLink({identity}) {
  const address = identity.value?.privacyURL;
  return address && html`<a href="${address}" target="_blank" rel="noopener">${t('signIn.privacy')}</a>`;
}

/**
 * @param {string} name
 * @param {boolean} takesFocus
 */
export function nameField(name, takesFocus) {
  return html`
    <div data-key="name">
      <label class="lab" for="name">${t('signIn.name')}</label>
      <input id="name" name="name" value="${name}" autocomplete="name" dir="auto" maxlength="200" pattern=".*\\S.*"
        required ${takesFocus && html`autofocus`}>
    </div>`;
}
