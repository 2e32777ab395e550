// What a user has to know whatever view is shown: trouble with the servers, and a sign-in that ends soon.

import {moment} from './common/captions.js';
import {t} from './common/language.js';
import {Load} from './common/load.js';
import {changed, html} from './common/markup.js';
import {note} from './common/parts.js';
import {paces, watchClock} from './common/polling.js';

const week = 7 * 24 * 60 * 60 * 1000;

export class Notices {
  /** @param {import('./common/session.js').Session} session */
  constructor(session) {
    this.session = session;
    /** @type {Load<true, {trouble: string}>} Operators have the details in the view of the cluster. */
    this.servers = new Load(() => session.role === 'manager' || undefined, () => session.api.get('/v1/trouble'));
  }

  start() {
    const {ended} = this.session.api;
    this.servers.watch(paces.staff, ended);
    watchClock(ended, () => this.#endOfSignIn(), changed); // a page may stay open into the last week
  }

  render() {
    const trouble = this.servers.value?.trouble;
    const end = this.#endOfSignIn()?.toISOString();
    const advice = t(this.session.isAccount ? 'session.signInAgain' : 'session.askForLink');
    return html`
      ${trouble && note({key: 'trouble', title: trouble, text: '', refused: true})}
      ${end && note({key: 'sign-in', title: t('session.expiresOn', {time: moment(end)}), text: advice})}`;
  }

  /** @returns {Date | undefined} when a sign-in ends that the user cannot renew, if that is within a week */
  #endOfSignIn() {
    const {identity, credentials, api} = this.session;
    const end = new Date(identity.value?.expires ?? NaN);
    return end.getTime() - api.clock.now() < week && !credentials.areFromProvider ? end : undefined;
  }
}
