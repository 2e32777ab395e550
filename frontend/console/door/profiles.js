// What the device keeps so that a door opens without a network, and when it deletes that.

import {Credentials} from '../common/credentials.js';
import {roleOf} from '../common/ids.js';
import {Session} from '../common/session.js';
import {device, doorsKey, tab} from '../common/storage.js';
import {handedOver} from './handover.js';
import {uninstall} from './install.js';
import {isScan} from './journal.js';
import {deletionOf} from './lists.js';
import {isTurnedAway} from './scan.js';

/** tabKey is the storage key for the user who last scanned in this tab. Tabs can have different users. */
const tabKey = 'dems-door';

/**
 * @typedef {object} Profile
 * @property {string} user
 * @property {import('../common/types.js').Listed[]} events
 * @property {number} overAt when the last of the events is over
 * @property {Record<string, Record<string, string>>} labels of the categories, by the key of their event
 * @property {number} clockOffset
 * @property {Session['registry']['value']} registry
 * @property {Session['namedTypes']['value']} types
 */

/** @returns {Profile[]} the one that was saved last at the end */
function profiles() {
  const stored = device.get(doorsKey);
  return Array.isArray(stored) ? stored.filter((profile) => profile?.user && Array.isArray(profile.events)) : [];
}

/** @param {Profile[]} kept */
const keep = (kept) => device.set(doorsKey, kept.length > 0 ? kept : undefined);

/** @param {string} user */
export const profileOf = (user) => profiles().find((profile) => profile.user === user);

/** keptUser returns whose door to open while the server has not said who the user is. */
export const keptUser = () => (profileOf(tab.get(tabKey)) ?? profiles().at(-1))?.user;

/**
 * saveProfile reports whether the profile survives the page.
 * @param {Profile} profile
 */
export function saveProfile(profile) {
  tab.set(tabKey, profile.user);
  return keep([...profiles().filter(({user}) => user !== profile.user), profile]);
}

/** @param {string} user */
export function removeProfile(user) {
  if (profileOf(user)) {
    keep(profiles().filter((profile) => profile.user !== user));
  }
}

/**
 * replacedUser returns who was at this tab's door before user signed in, if that was somebody else.
 * @param {string} user
 * @returns {string | undefined}
 */
export function replacedUser(user) {
  return tab.get(tabKey) === user ? undefined : tab.take(tabKey);
}

/**
 * sessionOf returns a stand-in for a session that can't load its setup. It supplies names and labels, and never sends a
 * request.
 * @param {Profile} profile
 * @returns {Session}
 */
export function sessionOf({user, registry, types}) {
  return Object.assign(new Session(new Credentials(), () => {}), {
    identity: {value: {user, role: roleOf(user)}},
    registry: {value: registry},
    namedTypes: {value: types},
  });
}

/**
 * signOut deletes a user's profile, lists and finished scans. The other scans wait until the user signs in again.
 * @param {import('./store.js').Store} store
 * @param {string} user
 */
export async function signOut(store, user) {
  removeProfile(user);

  // The server may have checked in a guest who was turned away. Only this scan lets the door undo that later.
  const mayHaveEffect = (/** @type {import('./scan.js').Scan} */ scan) => {
    return isTurnedAway(scan) && scan.isSent && !scan.result;
  };
  const finished = (await storedScans(store)).filter((scan) => {
    return scan.user === user && scan.state === 'closed' && !mayHaveEffect(scan);
  });
  if (finished.length > 0) {
    await store.write(finished.map(({id}) => ['scans', id, undefined]));
  }
  await sweep(store);
}

/**
 * sweep deletes the lists of events that are over or of users without a profile, and the service worker after the last
 * profile.
 * @param {import('./store.js').Store} store
 */
export async function sweep(store) {
  const hasPassed = (/** @type {number} */ time, /** @type {string} */ user) => {
    return time <= Date.now() + (profileOf(user)?.clockOffset ?? Infinity);
  };

  // A door with waiting scans still has to open, or nobody would see them.
  for (const {user} of profiles().filter((profile) => hasPassed(profile.overAt, profile.user))) {
    const isHandedOver = handedOver(user).length > 0;
    if (!isHandedOver && !(await storedScans(store)).some((scan) => scan.user === user && scan.state === 'due')) {
      removeProfile(user);
    }
  }

  /** @type {import('./lists.js').Head[]} */
  const heads = await store.read('heads') ?? [];
  const outdated = heads.filter((head) => head?.key && hasPassed(head.overAt, head.user));
  if (outdated.length > 0) {
    await store.write(outdated.flatMap(({key}) => deletionOf(key)));
  }
  if (profiles().length === 0) {
    await uninstall();
  }
}

/** @param {import('./store.js').Store} store */
async function storedScans(store) {
  return /** @type {unknown[]} */ (await store.read('scans') ?? []).filter(isScan);
}
