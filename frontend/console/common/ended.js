// Whether an event has finished. The programme doesn't offer such an event, whatever the cluster's settings.

import {lastZone} from './localtime.js';
import {endOf} from './showend.js';

/**
 * hasEnded assumes lastZone if zone is unknown. Using the device's zone could turn away a visitor who books from
 * abroad.
 * @param {import('./types.js').Captioned} event
 * @param {string | undefined} zone of its city, if that is known
 * @param {number} now milliseconds since 1970
 */
export function hasEnded(event, zone, now) {
  const isKeptOnSale = now < Date.parse(event.closes ?? ''); // for example at a venue in another zone than its city
  return !isKeptOnSale && endOf(event, zone ?? lastZone) <= now;
}

/**
 * zonesIn returns the time zones by city that a page of events has for a visitor without a token.
 * @param {Response} response
 * @returns {Record<string, string | undefined>}
 */
export function zonesIn({headers}) {
  const pairs = headers.get('Dems-Zones')?.split(', ') ?? [];
  return Object.fromEntries(pairs.map((pair) => pair.split('=')));
}
