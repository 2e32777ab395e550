// Reading lists of events that may have several pages.

import {keyOf} from '../common/words.js';

/** pageSize is the most that the REST interface allows. */
export const pageSize = 1000;

/** @typedef {import('../common/types.js').EventPage} EventPage */
/** @typedef {EventPage & {sequence: number}} IndexedPage The sequence is the log index at which it was read. */
/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {import('../common/browse.js').Query} Query */

/**
 * readEvents returns the first pages of a list as one. An event that has moved meanwhile is there once. The
 * sequence is that of the oldest page.
 * @param {import('../common/api.js').Api} api
 * @param {Query} query
 * @param {AbortSignal} signal
 * @returns {Promise<IndexedPage>}
 */
export async function readEvents(api, query, signal, pages = Infinity) {
  /** @type {Map<string, Listed>} */
  const events = new Map();
  let next;
  let read = 0;
  let sequence = Infinity;

  do {
    /** @type {IndexedPage} */
    const page = await api.get('/v1/events', {...query, limit: pageSize, after: next}, signal);
    for (const event of page.events) {
      events.delete(keyOf(event));
      events.set(keyOf(event), event);
    }
    next = page.next;
    sequence = Math.min(sequence, page.sequence);
    read++;
  } while (next && read < pages);
  return {events: [...events.values()], next, sequence};
}
