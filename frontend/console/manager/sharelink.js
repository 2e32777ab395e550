// The link to an event's page, which a manager passes on to guests.

import {focusOn} from '../common/input.js';
import {linkTo} from '../common/keys.js';
import {html} from '../common/markup.js';

export class ShareLink {
  /** #outcome says what the last click did. */
  #outcome = '';

  /** @type {import('../common/types.js').Handlers} */
  handlers = {copyLink: () => this.#copy()};

  /** @param {import('../common/types.js').EventKey} event */
  constructor(event) {
    // The query is left out, because it belongs to the manager's own visit.
    this.address = `${location.origin}${location.pathname}${linkTo(event)}`;
  }

  async #copy() {
    try {
      await navigator.clipboard.writeText(this.address);
      this.#outcome = 'Link copied.';
    } catch { // a page has no clipboard without HTTPS, and a browser may deny it
      this.#outcome = 'Your browser didn’t allow copying. The link is selected, so you can copy it yourself.';
      focusOn('#shareLink');
    }
  }

  /** render marks the field with data-default, so that entering it selects the whole link. */
  render() {
    return html`
      <div class="share" data-key="share">
        <label class="lab" for="shareLink">Link to share</label>
        <input id="shareLink" value="${this.address}" readonly data-default>
        <button data-do="copyLink">Copy link</button>
        <p class="small soft" role="status">${this.#outcome}</p>
      </div>`;
  }
}
