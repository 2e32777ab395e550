// The changes to scans that a closing page leaves to the next one. A browser aborts the IndexedDB transactions that are
// still waiting when a page closes, but it completes a write to localStorage.

import {device} from '../common/storage.js';

/** @typedef {[string, unknown]} Change the ID of a scan and its record, which is missing if the scan was deleted */

/** @param {string} user */
const keyOf = (user) => `dems-unstored-scans ${location.pathname} ${user}`;

/**
 * handedOver returns the changes that earlier pages have left.
 * @param {string} user
 * @returns {Change[]}
 */
export function handedOver(user) {
  const stored = device.get(keyOf(user));
  return Array.isArray(stored) ? stored.filter((change) => Array.isArray(change) && typeof change[0] === 'string') : [];
}

/**
 * handOver adds changes to those that other pages have left.
 * @param {string} user
 * @param {Change[]} changes
 */
export function handOver(user, changes) {
  if (changes.length > 0) {
    device.set(keyOf(user), [...new Map([...handedOver(user), ...changes])]);
  }
}

/**
 * dropHandedOver deletes the changes to scans that are now up to date in the database.
 * @param {string} user
 * @param {string[]} ids
 */
export function dropHandedOver(user, ids) {
  const all = handedOver(user);
  const left = all.filter(([id]) => !ids.includes(id));
  if (left.length < all.length) {
    device.set(keyOf(user), left.length > 0 ? left : undefined);
  }
}
