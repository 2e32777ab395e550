// The address of one event, which visitors send to each other.

import {html} from '../common/markup.js';
import {keyOf} from '../common/words.js';

/** @param {import('../common/types.js').EventKey} event */
export function linkTo(event) {
  return `#events/${keyOf(event)}`;
}

/** linkedEvent returns the event that the page's address names. A mail program may have escaped its colon. */
export function linkedEvent() {
  const [view, eventType, eventID] = location.hash.replace(/%3A/gi, ':').split('/');
  return view === '#events' && eventID ? {eventType, eventID} : undefined;
}

/** Sharing hands the page's address to another app, or to the clipboard. */
export class Sharing {
  #last = {address: '', outcome: ''};

  async share() {
    const address = location.href;
    try {
      if (navigator.share) {
        await navigator.share({url: address});
      } else {
        await navigator.clipboard.writeText(address);
        this.#last = {address, outcome: 'Link copied.'};
      }
    } catch {
      this.#last = {address, outcome: `Copy this link: ${address}`};
    }
  }

  render() {
    return html`
      <p class="row sharing" data-key="sharing">
        <a href="#events">All events</a>
        <button data-do="share">Share this event</button>
        <span role="status">${this.#last.address === location.href && this.#last.outcome}</span>
      </p>`;
  }
}
