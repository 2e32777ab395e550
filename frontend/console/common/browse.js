// Finding an event in the list of events, which may have several pages.

import {Failure, asFailure} from './failure.js';

/** pageAge is how many milliseconds a page of events can lag behind a change. */
export const pageAge = 1000;

/** searchPageSize is small, because a search usually finds one of the first events. */
const searchPageSize = 100;

/** @typedef {import('./types.js').EventPage} EventPage */
/** @typedef {import('./types.js').Listed} Listed */
/** @typedef {Record<string, string | undefined>} Query The parameters of GET /v1/events. */

/**
 * findEvent returns the first event that matches query and for which fits returns true.
 * @param {import('./api.js').Api} api
 * @param {Query} query
 * @param {(event: Listed) => boolean} fits
 * @param {AbortSignal} signal
 */
export async function findEvent(api, query, fits, signal) {
  let next;
  do {
    /** @type {EventPage} */
    const page = await api.get('/v1/events', {...query, limit: searchPageSize, after: next}, signal);
    const found = page.events.find(fits);
    if (found) {
      return found;
    }
    next = page.next;
  } while (next);
  return undefined;
}

/**
 * withRevision looks an event up, because a schedule has no revisions. It returns nothing if that fails.
 * @param {import('./api.js').Api} api
 * @param {import('./types.js').EventKey} event
 */
export async function withRevision(api, {eventType, eventID}) {
  /** @type {EventPage | Failure} */
  const page = await api.get('/v1/events', {eventType, eventID}).catch(asFailure);
  return page instanceof Failure ? undefined : page.events.at(0);
}
