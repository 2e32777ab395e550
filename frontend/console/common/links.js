// The web addresses in texts that managers write.

import {html} from './markup.js';

/** address leaves out the punctuation of the sentence around it. Only https can become a link, so no script can. */
const address = /(https:\/\/[^\s<>"]*[^\s<>".,;:!?)])/;

/**
 * hostOf returns the site to which link really leads, or nothing if it is malformed.
 * @param {string} link
 */
export function hostOf(link) {
  try {
    return new URL(link).hostname.replace(/^www\./, '');
  } catch {
    return undefined;
  }
}

/** @param {string} text */
export function firstLinkIn(text) {
  return text.split(address).find(isLink);
}

/**
 * withLinks returns text with clickable addresses. They open in a new tab, so that nobody loses a selection or a form.
 * @param {string} text
 */
export function withLinks(text) {
  return text.split(address).map((part, index) => {
    return isLink(part, index) ?
      html`<a href="${part}" target="_blank" rel="noopener">${part.slice('https://'.length)}</a>` :
      part;
  });
}

/**
 * isLink reports whether a part of a text that was split at its addresses is a usable one.
 * @param {string} part
 * @param {number} index
 */
function isLink(part, index) {
  return index % 2 === 1 && hostOf(part) !== undefined;
}
