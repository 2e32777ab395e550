// The words that tell a guest how to get tickets of a paid event.

import {html} from './markup.js';

const address = /(https:\/\/[^\s<>"]*[^\s<>".,;:!?)])/;

/**
 * howToBuy links to the first https address in an event's description. Without one, it shows the site's howToBuy text.
 * @param {import('./session.js').Session} session
 * @param {{description?: string}} event
 */
export function howToBuy(session, {description = ''} = {}) {
  const words = address.exec(description)?.[0] || session.identity.value?.howToBuy?.trim() || 'Sold at the box office';
  if (address.exec(words)?.[0] === words) {
    return html`<a class="button" href="${words}">Buy online</a>`;
  }

  const parts = words.split(address).map((part, index) => {
    return index % 2 === 1 ? html`<a href="${part}">${part.slice('https://'.length)}</a>` : part;
  });
  return html`<bdi class="buying">${parts}</bdi>`;
}
