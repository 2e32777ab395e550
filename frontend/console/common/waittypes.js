// The ticket types that were chosen when joining a waiting list. Below feature level 11, the cluster stores only the
// number of seats, so the browser remembers the types.

import {hasFeature} from './features.js';
import {keyOf} from './keys.js';
import {device} from './storage.js';

/** joinTime is for how many milliseconds an entry is kept while its request may still be on its way. */
const joinTime = 900_000;

/** @typedef {import('./types.js').EventKey} EventKey */
/** @typedef {import('./session.js').Session} Session */
/** @typedef {Record<string, {types: (string | null)[], at: number} | undefined>} Remembered by the event's key */

/**
 * storageKey includes the page's path, because one host may serve several clusters.
 * @param {string} customer
 */
const storageKey = (customer) => `dems-wait-types ${location.pathname} ${customer}`;

/**
 * typesToJoinWith returns the ticketTypes for a request that joins a waiting list. If the cluster can't store them, it
 * remembers them instead. That happens before the request is sent, so that a reload can't lose them.
 * @param {Session} session
 * @param {string} customer
 * @param {EventKey} event
 * @param {(string | null)[]} [types] one for each seat
 */
export async function typesToJoinWith(session, customer, event, types) {
  if (types && !hasFeature(session, 'waitingTypes')) {
    // The level is not known yet after a sign-in, or may have been raised.
    await session.registry.refresh();
  }

  const isStored = hasFeature(session, 'waitingTypes');
  const entry = types && !isStored ? {types, at: Date.now()} : undefined;
  store(customer, {...device.get(storageKey(customer)), [keyOf(event)]: entry});
  return isStored ? types : undefined;
}

/**
 * @param {string} customer
 * @param {EventKey} event
 * @returns {(string | null)[] | undefined}
 */
export function rememberedTypes(customer, event) {
  return device.get(storageKey(customer))?.[keyOf(event)]?.types;
}

/**
 * forgetOtherTypes removes the types for events that the customer no longer waits for.
 * @param {string} customer
 * @param {EventKey[]} claims the customer's waiting-list entries and holds
 */
export function forgetOtherTypes(customer, claims) {
  /** @type {Remembered} */
  const all = device.get(storageKey(customer)) ?? {};
  const keys = claims.map(keyOf);
  const kept = Object.entries(all).filter(([key, {at = 0} = {}]) => keys.includes(key) || Date.now() - at < joinTime);
  if (kept.length < Object.keys(all).length) {
    store(customer, Object.fromEntries(kept));
  }
}

/**
 * @param {string} customer
 * @param {Remembered} all
 */
function store(customer, all) {
  device.set(storageKey(customer), Object.values(all).some(Boolean) ? all : undefined);
}
