// The changes to scans that the database hasn't taken, which a page leaves to the next one in localStorage. A browser
// aborts the IndexedDB transactions that are still waiting when a page closes, and iOS can end the database's process.

import {device} from '../common/storage.js';

/** @typedef {[string, unknown]} Change the ID of a scan and its record, which is missing if the scan was deleted */

/** @param {string} user */
const keyOf = (user) => `dems-unstored-scans ${location.pathname} ${user}`;

/** usersWithHandover returns the users for whom changes may have been left. */
export function usersWithHandover() {
  const prefix = keyOf('');
  return device.keys().filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
}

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
 * handOver adds changes to those that other pages have left, and reports whether they survive this page.
 * @param {string} user
 * @param {Change[]} changes
 */
export function handOver(user, changes) {
  const all = [...new Map([...handedOver(user), ...changes])];
  return device.set(keyOf(user), all.length > 0 ? all : undefined);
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
