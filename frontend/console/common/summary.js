// An event in the lists of a customer's seats.

import {caption, isBilled, kindOf, placeOf, timesOf} from './captions.js';
import {daysInFull} from './dates.js';
import {html} from './markup.js';
import {pastTag} from './parts.js';

/**
 * summary says what, when and where.
 * @param {import('./session.js').Session} session
 * @param {import('./types.js').Captioned} event
 */
export function summary(session, event) {
  if (isBilled(event)) {
    const times = timesOf(event) && html`, <span class="times">${timesOf(event)}</span>`;
    return html`
      <p><b class="named"><bdi>${event.title}</bdi></b></p>
      <p>${daysInFull(event)}${times} ${pastTag(session, event)}</p>
      <p class="soft">${placeOf(session, event)}</p>`;
  }

  return html`
    <p><b>${daysInFull(event)}</b> ${pastTag(session, event)}</p>
    ${caption(event)}
    <p>${kindOf(session, event)} ${session.showsIDOf(event) && html`<span class="id">${event.eventID}</span>`}</p>`;
}
