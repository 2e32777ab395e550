// The sign-in links that "Sign out" ends in this browser. The server accepts a link repeatedly, and a page can't remove
// one from the browser's history. So the device remembers fingerprints of them for as long as they could work.
//
// A guest who types the code leaves a link that the browser has never seen, and links don't reveal when they were sent.
// The address then stands for all of its links, until another message is requested in this browser.

import {shortHash} from '../common/ids.js';
import {device} from '../common/storage.js';

/** storageKey includes the page's path, because one host may serve several clusters. */
const storageKey = `dems-used-links ${location.pathname}`;

/** linkLifetime is the number of milliseconds after which a link has certainly expired. */
export const linkLifetime = 35 * 60_000;

/** @typedef {{fingerprint: number, at: number, isEnded: boolean}} Use */

/**
 * noteUse remembers a proof, so that the next sign-out ends it. It replaces what was known of that proof.
 * @param {string} proof the secret of a link, or the address whose code was typed
 */
export function noteUse(proof, isEnded = false) {
  const fingerprint = fingerprintOf(proof);
  const others = recentUses().filter((use) => use.fingerprint !== fingerprint);
  store([...others, {fingerprint, at: Date.now(), isEnded}]);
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

/** endUsedLinks ends the links of all guests, because they share the browser's history. */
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
  return uses.filter(({at}) => Date.now() - at < linkLifetime);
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
