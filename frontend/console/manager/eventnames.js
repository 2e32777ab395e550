// The names of events for the managers of their city, and the IDs that managers type.

import {isolated} from '../common/bidi.js';
import {titleOf} from '../common/captions.js';
import {whenInFull} from '../common/dates.js';
import {cityOf, isOwn} from '../common/ids.js';

/** @typedef {import('../common/types.js').Captioned} Captioned */

/**
 * nameOf names an event for the managers of its city: Night Sky, Seminar, Mon 10 May 2027, morning.
 * @param {import('../common/session.js').Session} session
 * @param {Captioned} event
 */
export function nameOf(session, event) {
  return [isolated(titleOf(event)), session.typeLabel(event.eventType), whenInFull(event)].filter(Boolean).join(', ');
}

/**
 * ownEventID returns the ID for a name that somebody has typed, with or without its city.
 * @param {string} city
 * @param {string} typed
 */
export function ownEventID(city, typed) {
  const id = isOwn(typed) ? typed.trim() : `${city}:${typed.trim()}`;
  return cityOf(id).toUpperCase() + id.slice(3).toLowerCase();
}
