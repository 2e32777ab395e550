// The place in the programme at which a stranger goes to sign in. It outlasts the session, and the visit to an identity
// provider, in the tab's storage.

const storageKey = 'dems-place';

/**
 * @typedef {object} Place
 * @property {import('./listing.js').Position} position
 * @property {string} row the key of the event that was asked for, if any
 */

/** @param {Place} place */
export function keepPlace(place) {
  sessionStorage.setItem(storageKey, JSON.stringify(place));
}

/**
 * takePlace returns the place that was kept, once.
 * @returns {Place | undefined}
 */
export function takePlace() {
  const kept = sessionStorage.getItem(storageKey);
  sessionStorage.removeItem(storageKey);
  return kept ? JSON.parse(kept) : undefined;
}
