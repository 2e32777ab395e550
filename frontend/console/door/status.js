// The state of a door in words: its network, the age of its list, and whether it is ready for an outage.

import {headingOf} from '../common/captions.js';
import {html} from '../common/markup.js';
import {note} from '../common/parts.js';
import {count, keyOf} from '../common/words.js';
import {sinceOf} from './answers.js';
import {decoder} from './decoder.js';

/** @typedef {import('./station.js').Station} Station */

const [second, minute, hour] = [1000, 60_000, 3_600_000];

/** currentFor is for how many milliseconds a list counts as up to date. */
const currentFor = 10_000;

/** wrongClock is the offset in milliseconds from which the door points out the device's clock. */
const wrongClock = 5 * minute;

/** @type {Record<import('./lists.js').Problem, string>} */
const listProblems = {
  disabled: 'Offline scanning is turned off. An administrator can turn on the setting offlineDoors.',
  tooLarge: 'There is no ticket list, because the event has more than 100,000 tickets.',
  removed: 'There is no ticket list, because the event has been removed.',
  forbidden: 'You may not check tickets for this event. Sign in with a door or manager ID of the event’s city.',
  damaged: 'The ticket list was damaged. The door will download it again.',
};

/** @type {Record<import('./install.js').Installation, string>} */
const installationProblems = {
  done: '',
  insecure: 'This page doesn’t use HTTPS, so it has no camera and can’t be reloaded without a network. Keep it open.',
  unsupported: 'This browser can’t reload the page without a network. Keep it open.',
  outdated: 'DEMS has been upgraded. Reload the page now, so that it can later open without a network.',
  failed: 'The page could not be stored on this device, so it can’t be reloaded without a network. Keep it open.',
};

/** @type {Record<typeof decoder.state, string>} */
const decoderProblems = {
  preparing: '',
  ready: '',
  missing: 'The QR decoder has not been downloaded yet, so the camera needs a network. The door keeps trying.',
  unsupported: 'This browser can’t run the QR decoder, so the camera needs a network. You can still type codes or ' +
    'use a handheld scanner.',
};

/**
 * statusLine is always on the screen.
 * @param {Station} station
 */
export function statusLine(station) {
  const {network, journal} = station;
  const waiting = journal.inState('due').length;
  const conflicts = journal.inState('conflict').length;
  const outage = outageOf(network);
  const connection = network.canSend ? 'Online' : 'Connecting…';
  const facts = [
    listAge(station),
    waiting > 0 && `${count(waiting, 'scan')} waiting`,
    waiting > 0 && !journal.canStore && !journal.isHandedOver && 'not stored: keep this page open',
    journal.isHandedOver && 'storage has failed: see below',
    !outage && !isTurnedOff(station) && lacksOf(station).length > 0 && 'not ready for an outage',
  ];

  return html`
    <div class="status ${outage && 'is-offline'}" data-key="status">
      <b role="status">${outage || connection}</b>
      <span>${facts.filter(Boolean).join(' · ')}</span>
      ${conflicts > 0 && html`
        <button data-do="attend">${conflicts} ${conflicts === 1 ? 'needs' : 'need'} attention</button>`}
    </div>`;
}

/** @param {import('./network.js').Network} network */
function outageOf({isSignedOut, isDown, isServerFailing}) {
  if (isSignedOut) {
    return 'Signed out. Scans are not uploaded.';
  }
  return isDown ? 'This device is offline.' : isServerFailing && 'The server is unavailable.';
}

/** @param {Station} station */
function listAge({lists, clock, hasList}) {
  if (!hasList) {
    return 'No ticket list';
  }

  const time = Math.min(...[...lists.values()].map(({list}) => list?.time ?? Infinity));
  const age = clock.now() - time;
  return `List of ${sinceOf(time, clock.now())}, ${age <= currentFor ? 'up to date' : `${spanOf(age)} old`}`;
}

/** @param {number} milliseconds */
function spanOf(milliseconds) {
  if (milliseconds < minute) {
    return `${Math.floor(milliseconds / (10 * second)) * 10} s`;
  }
  if (milliseconds < 2 * hour) {
    return `${Math.round(milliseconds / minute)} min`;
  }
  const hours = Math.round(milliseconds / hour);
  return hours < 48 ? `${hours} h` : count(Math.round(hours / 24), 'day');
}

/**
 * readiness says whether the door would keep admitting guests in an outage, and otherwise what it lacks.
 * @param {Station} station
 */
export function readiness(station) {
  const lists = [...station.lists.values()];
  const outlook = (/** @type {string} */ text) => html`<p class="outlook" data-key="outlook">${text}</p>`;

  // A site that has chosen to do without offline doors needs no alarm every night.
  if (isTurnedOff(station)) {
    return outlook(`Not ready for an outage. ${listProblems.disabled}`);
  }

  const lacks = lacksOf(station);
  if (lacks.length > 0) {
    return note({key: 'outlook', title: 'Not ready for an outage.', text: lacks.join(' '), refused: true});
  }
  const isPrepared = station.installation !== undefined && station.hasDecoder && lists.every(({list}) => list);
  return outlook(isPrepared ? 'This door also works without a network.' : 'Preparing to work without a network…');
}

/** @param {Station} station */
function isTurnedOff({lists}) {
  return [...lists.values()].some(({problem}) => problem === 'disabled');
}

/**
 * lacksOf returns a sentence for each thing that the door would miss in an outage.
 * @param {Station} station
 */
function lacksOf(station) {
  const lists = [...station.lists.values()];
  const storageProblem = station.journal.isHandedOver ?
    'This device’s storage has failed.' :
    'This device’s storage is full or blocked, so a reload would lose the ticket list and waiting scans.';
  return [...new Set([
    ...station.events.map((event) => listProblem(station, event)),
    (!station.journal.canStore || !station.canStoreProfile || lists.some(({canStore}) => !canStore)) && storageProblem,
    station.installation && installationProblems[station.installation],
    decoderProblems[decoder.state],
  ])].filter(Boolean);
}

/**
 * listProblem says why the door has no list for an event. It says nothing while the first download is under way.
 * @param {Station} station
 * @param {import('../common/types.js').Listed} event
 */
function listProblem({lists, events, network, setup}, event) {
  const kept = lists.get(keyOf(event));
  const prefix = events.length > 1 ? `${headingOf(setup, event)}: ` : '';
  if (!kept) {
    return lists.size === 0 && 'There is no ticket list, because the event is over.';
  }
  if (kept.problem) {
    return prefix + listProblems[kept.problem];
  }
  return !kept.list && (kept.hasFailed || network.isDown) && `${prefix}The ticket list has not been downloaded yet.`;
}

/**
 * warnings are what staff have to know even while a result is on the screen.
 * @param {Station} station
 */
export function warnings(station) {
  const {network, journal, clock, user, hasList} = station;
  const signedOut = network.isSignedOut && note({
    key: 'signed-out',
    title: 'You are no longer signed in.',
    text: `${hasList ? 'You can keep scanning, but scans' : 'Scans'} are not uploaded and the list is not updated ` +
      `until you sign in as ${user} again.`,
    refused: true,
    buttons: html`<a class="button main" href="#who">Sign in again</a><button data-do="signOut">Sign out</button>`,
  });
  const storage = !journal.canStore && note({
    key: 'storage',
    title: 'This device can’t store scans.',
    text: storageAdvice(station),
    refused: true,
  });
  const unread = journal.isUnread && journal.canStore && note({
    key: 'unread',
    title: 'This device can’t read its earlier scans.',
    text: 'While it is offline, it may admit a ticket a second time. It keeps trying to read them.',
    refused: true,
  });
  const damage = journal.damaged > 0 && note({
    key: 'damage',
    title: `${count(journal.damaged, 'stored scan')} could not be read.`,
    text: 'The storage of this device is damaged. Those guests may be missing from the check-ins.',
    refused: true,
  });
  const time = Math.abs(clock.offset) >= wrongClock && html`
    <p class="soft small" data-key="clock">
      This device’s clock is ${spanOf(Math.abs(clock.offset))} ${clock.offset < 0 ? 'ahead' : 'behind'}. Scans use the
      server’s time.
    </p>`;
  return [signedOut, storage, unread, damage, time];
}

/**
 * storageAdvice recommends a reload where that is safe. Nothing else brings back a database that iOS has ended.
 * @param {Station} station
 */
function storageAdvice({journal, network, installation, lists}) {
  if (!journal.isHandedOver) {
    return 'Its storage is full or blocked. Don’t close or reload this page while scans are waiting.';
  }
  const opensOffline = installation === 'done' && [...lists.values()].every(({isOnDevice}) => isOnDevice);
  const when = network.isDown && !opensOffline ? 'once the network is back' : 'now';
  return `It keeps an emergency copy of them. Reload this page ${when}. If that doesn’t help, free some space.`;
}

/**
 * signOutRisks says what signing out would cost at the moment, which is usually nothing.
 * @param {Station} station
 */
export async function signOutRisks(station) {
  await station.loaded;
  const isCutOff = station.events.length > 0 && !await station.network.probe();
  const waiting = station.journal.inState('due').length;
  return [
    isCutOff && 'This door is offline. If you sign out, it can’t scan until it has a network and you sign in again.',
    waiting > 0 && `${count(waiting, 'scan')} will not be uploaded until ${station.user} signs in here again.`,
  ].filter(Boolean).join(' ');
}
