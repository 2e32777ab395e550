// The words that tell a guest how to get tickets that they can't book in the console.

import {t} from './language.js';
import {firstLinkIn, hostOf, withLinks} from './links.js';
import {html} from './markup.js';

/** @typedef {import('./session.js').Session} Session */

/**
 * howToBuy links to the first https address in an event's description. That may be a shop, but also a map or a review.
 * The button therefore offers tickets only if it leads into the shop that the site's howToBuy text links to. Otherwise,
 * that text is shown too.
 * @param {Session} session
 * @param {{description?: string}} event
 */
export function howToBuy(session, {description = ''} = {}) {
  const link = firstLinkIn(description);
  const advice = siteAdvice(session) ?? '';
  if (!link) {
    return directions(advice || t('buying.soldAtBoxOffice'), t('buying.buyOnline'));
  }

  const shop = firstLinkIn(advice);
  if (shop && link.startsWith(shop) && hostOf(link) === hostOf(shop)) {
    return directions(link, t('buying.buyOnline'));
  }
  return html`${directions(link, t('buying.visitWebsite'))} ${advice && directions(advice, t('buying.buyOnline'))}`;
}

/**
 * howToBook is for a free event, where the visitor has no way to sign in.
 * @param {Session} session
 */
export function howToBook(session) {
  return directions(siteAdvice(session) || t('buying.bookAtBoxOffice'), t('buying.bookOnline'));
}

/** @param {Session} session */
function siteAdvice({identity}) {
  return identity.value?.howToBuy?.trim();
}

/**
 * directions shows words, as a button if they are nothing but an address.
 * @param {string} words
 * @param {string} label of the button
 */
function directions(words, label) {
  return firstLinkIn(words) === words ?
    html`<a class="button outward" href="${words}"
      >${label} <small>${t('buying.at', {host: hostOf(words)})}</small></a>` :
    html`<bdi class="buying">${withLinks(words)}</bdi>`;
}
