// The address of one event, which visitors send to each other.

import {keyOf} from '../common/words.js';

/** bookingsHeading selects what gets the focus after a change to the customer's seats, on either kind of page. */
export const bookingsHeading = '.event h1, .bookings h2';

/** linkedEvent returns the event that the page's address names. It is the reverse of linkTo. */
export function linkedEvent() {
  const [view, eventType, eventID] = location.hash.replace(/%(2E|2D|5F)$/, decodeURIComponent).split('/');
  return view === '#events' && eventID ? {eventType, eventID} : undefined;
}

/**
 * isLinked reports whether the page is that of event. IDs ignore case.
 * @param {import('../common/types.js').EventKey} event
 */
export function isLinked(event) {
  const linked = linkedEvent();
  return linked !== undefined && keyOf(linked).toLowerCase() === keyOf(event).toLowerCase();
}
