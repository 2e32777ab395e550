// What stands in place of the bookings for somebody who can't book yet.

import {howToBuy} from '../common/buying.js';
import {linkedEvent} from './eventlink.js';
import {rich, t} from '../common/language.js';
import {html} from '../common/markup.js';

/** @param {import('../common/session.js').Session} session */
export function invitationFor(session) {
  if (session.role === 'door') {
    return html`<p>Door staff can browse events here. To scan tickets, go to <a href="#door">Door</a>.</p>`;
  }
  if (!session.isStranger) {
    const link = session.isBelieved ? 'role.choose' : 'invitation.asCustomer';
    return html`<p>${withSignIn('invitation.toBook', link)}</p>`;
  }

  // An event's page already has the button for that event.
  const buying = session.identity.value?.howToBuy && !linkedEvent() && howToBuy(session);
  return html`
    <section class="invitation">
      ${buying && html`<p data-key="buying">${buying}</p>`}
      ${waysToSignIn(session)}
    </section>`;
}

/** @param {import('../common/session.js').Session} session */
function waysToSignIn({hasEmailSignIn, hasOpenSignIn}) {
  if (!hasOpenSignIn) {
    return html`<p>${t('invitation.onlyByLink')}</p>`;
  }
  if (hasEmailSignIn || linkedEvent()) {
    return html`<p>${withSignIn('invitation.alreadyBooked', 'invitation.seeTickets')}</p>`;
  }
  return html`
    <p>${t('invitation.signIn')}</p>
    <p><button class="main" data-do="signIn">${t('session.signIn')}</button></p>`;
}

/**
 * withSignIn returns sentence with a link to the sign-in page.
 * @param {TextKey} sentence
 * @param {TextKey} link
 */
export function withSignIn(sentence, link) {
  return rich(sentence, {link: html`<a href="#who">${t(link)}</a>`});
}
