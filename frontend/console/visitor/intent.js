// What a visitor has asked for before signing in by email. The page carries it out afterwards.

import {labelOf} from '../common/captions.js';
import {changed} from '../common/markup.js';
import {seatsIn} from '../common/seats.js';
import {tab} from '../common/storage.js';
import {either} from '../common/time.js';
import {keyOf} from '../common/words.js';

export const intentKey = 'dems-intent';

/** wishKey is the storage key for an event link that a visitor opened before signing in. */
export const wishKey = 'dems-wish';

/** unfinishedKey names the event of a sign-in link that was opened in a browser which lacks the visitor's choice. */
export const unfinishedKey = 'dems-unfinished';

/** emailLinkKey is the storage key for the secret of a link from a sign-in message, until it is used or declined. */
export const emailLinkKey = 'dems-email-link';

/**
 * @typedef {object} Intent
 * @property {import('../common/types.js').EventKey} event
 * @property {import('../common/types.js').Party[]} parties none if there was no choice
 * @property {boolean} waits the visitor wants to join the waiting list
 * @property {import('../common/types.js').Captioned} [listed] the event with its details
 */

/** forgetIntent removes what the next user of the tab would otherwise continue. */
export function forgetIntent() {
  for (const key of [intentKey, wishKey, unfinishedKey, emailLinkKey]) {
    tab.set(key, undefined);
  }
}

/**
 * signInFirst keeps a visitor's choice, and asks for an address.
 * @param {import('./events.js').EventsView} view
 * @param {Intent} choice
 */
export function signInFirst(view, {event: {eventType, eventID}, parties, waits}) {
  const event = {eventType, eventID};
  tab.set(intentKey, {event, parties, waits, listed: view.listed(event)});
  location.hash = 'who';
}

/**
 * intentLabel names the event and the seats. It isn't stored, because the visitor can still change the language.
 * @param {import('../common/session.js').Session} session
 * @param {Intent} intent
 */
export function intentLabel(session, {event, parties, listed = event}) {
  const party = parties.length === 1 ? parties[0] : {seats: seatsIn(parties)};
  return [labelOf(session, listed), session.halls.partyOf(listed, party)].filter(Boolean).join(', ');
}

/**
 * resumeIntent carries out the choice once the view knows the guest's bookings. A visitor who returns to the events
 * without having signed in has given it up.
 * @param {import('./events.js').EventsView} view
 * @param {AbortSignal} signal
 */
export function resumeIntent(view, signal) {
  if (!view.session.isAccount || !tab.get(intentKey)) {
    tab.set(intentKey, undefined);
    return;
  }

  const resumed = new AbortController();
  addEventListener('draw', async () => {
    if (view.listing.events.value && view.schedule.value && view.knowsChoices && !view.action.busy) {
      resumed.abort();
      await carryOut(view, tab.take(intentKey));
      changed();
    }
  }, {signal: either(signal, resumed.signal)});
}

/**
 * @param {import('./events.js').EventsView} view
 * @param {Intent} intent
 */
async function carryOut(view, {event, parties, waits}) {
  view.askedAt = keyOf(event);
  if (view.bookingOf(event)) {
    view.tickets.open([keyOf(event)]); // the guest could not see these seats when choosing, so none are added
  } else if (waits && view.forbidsHolding(view.listed(event) ?? event)) {
    return; // the event's row says whom to ask instead
  } else if (!view.claims.waitOn(event) && !view.claims.holdOn(event)) {
    await (waits ? view.claims.join(event, parties[0]) : view.book(event, parties));
  }
}
