// The names and addresses that an import would store or change.

import {placeOf} from './importwords.js';
import {html} from '../common/markup.js';
import {count} from '../common/words.js';

/**
 * @typedef {import('./importfile.js').Place & {customerID: string, outcome: string, name?: string, email?: string,
 *   previousName?: string, previousEmail?: string, conflict?: string}} ContactChange
 */
/**
 * @typedef {{created: number, updated: number, kept: number, unconfirmed: number, changes?: ContactChange[]}} Contacts
 */

/** @type {Record<string, string>} */
const conflicts = {
  differs: 'DEMS has other details for this customer. Check that it is the same person.',
  other_bookings: 'This customer has other bookings. The address would get email about those, too.',
  similar_guest: 'This looks like a correction for a guest who has already booked.',
};

/**
 * writtenContacts returns how many contacts are stored or changed.
 * @param {{contacts?: Contacts}} summary
 */
export function writtenContacts({contacts}) {
  return contacts ? contacts.created + contacts.updated : 0;
}

/**
 * contactChanges lists the first contacts. The front end puts those first that need the manager's confirmation.
 * @param {{contacts?: Contacts}} preview
 */
export function contactChanges(preview) {
  const changes = preview.contacts?.changes ?? [];
  const unconfirmed = preview.contacts?.unconfirmed ?? 0;
  const unlisted = writtenContacts(preview) + unconfirmed - changes.length;
  return changes.length > 0 && html`
    <section class="contacts" data-key="contacts">
      <h3>Names and email addresses</h3>
      <ul class="changes" tabindex="0" aria-label="Names and email addresses">${changes.map(contactRow)}</ul>
      ${unlisted > 0 && html`<p class="more soft">And ${count(unlisted, 'more contact')}.</p>`}
    </section>`;
}

/** @param {ContactChange} change */
function contactRow(change) {
  const {outcome, name, email, previousName, previousEmail, conflict} = change;
  return html`
    <li class="${conflict && 'updated'}">
      <p class="origin soft small">${placeOf(change)}</p>
      <p class="verb"><small class="tag">${outcome === 'created' ? 'New' : 'Changed'}</small></p>
      <p class="subject"><b>${difference(previousName, name)}</b></p>
      <div class="how">
        <p>${difference(previousEmail, email)}</p>
        ${conflict && html`<p class="small soft">${conflicts[conflict]}</p>`}
      </div>
    </li>`;
}

/**
 * @param {string} [before]
 * @param {string} [after]
 */
function difference(before, after) {
  const isChanged = before && before !== after;
  return isChanged ? html`<del><bdi>${before}</bdi></del> → <ins><bdi>${after ?? 'none'}</bdi></ins>` :
    html`<bdi>${after}</bdi>`;
}
