// The sign-in links that "Sign out" ends in this browser. A page can't remove a link from the browser's history, so the
// device remembers fingerprints of them for as long as they could work.
//
// A link with a token works until the token expires. The server spends an emailed link, but only a minute after its
// use, and not at all at feature level 10. A guest who types the code leaves such a link that the browser has never
// seen. The address then stands for all of its links, until a newer message is known.

import {bearer} from '../common/credentials.js';
import {shortHash} from '../common/ids.js';
import {device} from '../common/storage.js';

/** storageKey includes the page's path, because one host may serve several clusters. */
const storageKey = `dems-used-links ${location.pathname}`;

/** linkLifetime is the number of milliseconds after which an emailed link has certainly expired. */
export const linkLifetime = 35 * 60_000;

/** tokenLifetime is the same for a link with a token, which lasts at most 90 days. */
const tokenLifetime = 91 * 86_400_000;

/** @typedef {{fingerprint: number, at: number, isEnded: boolean, lifetime?: number}} Use */

/**
 * noteUse remembers a proof, so that the next sign-out ends it. It replaces what was known of that proof.
 * @param {string} proof the secret or token of a link, or the address whose code was typed
 */
export function noteUse(proof, isEnded = false, lifetime = linkLifetime) {
  const fingerprint = fingerprintOf(proof);
  const others = recentUses().filter((use) => use.fingerprint !== fingerprint);
  store([...others, {fingerprint, at: Date.now(), isEnded, lifetime}]);
}

/**
 * noteTokenLink remembers a link that is now in the browser's history.
 * @param {string} token
 */
export function noteTokenLink(token) {
  noteUse(token, wasSignedOut(token), tokenLifetime);
}

/**
 * endLinkOf ends the link with the token of credentials, however that got here. It goes by the whole header, so a token
 * that was only ever pasted can be pasted again.
 * @param {import('../common/credentials.js').Credentials} credentials
 */
export function endLinkOf({headers, areFromProvider}) {
  if (headers.Authorization && !areFromProvider) {
    noteUse(headers.Authorization, true, tokenLifetime);
  }
}

/** @param {string} token */
export function hasTokenLinkEnded(token) {
  return wasSignedOut(token) || wasSignedOut(bearer(token).Authorization);
}

/**
 * allowAgain lets the links of address work until the next sign-out, except those that have ended individually.
 * @param {string} address
 */
export function allowAgain(address) {
  if (wasSignedOut(address)) {
    noteUse(address);
  }
}

/** @param {string} proof */
export function wasSignedOut(proof) {
  return recentUses().some(({fingerprint, isEnded}) => isEnded && fingerprint === fingerprintOf(proof));
}

/** endUsedLinks ends the links of all users, because they share the browser's history. */
export function endUsedLinks() {
  store(recentUses().map((use) => ({...use, isEnded: true})));
}

export function forgetExpiredLinks() {
  store(recentUses());
}

/** @returns {Use[]} */
function recentUses() {
  /** @type {Use[]} */
  const uses = device.get(storageKey) ?? [];
  return uses.filter(({at, lifetime = linkLifetime}) => Date.now() - at < lifetime);
}

/** @param {Use[]} uses */
function store(uses) {
  device.set(storageKey, uses.length > 0 ? uses : undefined);
}

/**
 * fingerprintOf has only 32 bits, which are too few to recover proof. It ignores case, as addresses do.
 * @param {string} proof
 */
function fingerprintOf(proof) {
  return shortHash(proof.toLowerCase());
}
