// "Needs attention": the scans that let a guest pass and that the server has then rejected, and those that still wait.

import {placeWords} from '../common/hall.js';
import {groupBy} from '../common/groups.js';
import {html} from '../common/markup.js';
import {note} from '../common/parts.js';
import {count} from '../common/words.js';
import {factsOf, sinceOf} from './answers.js';
import {needsCode, ticketOf} from './scan.js';

/** @typedef {import('./scan.js').Scan} Scan */
/** @typedef {import('./station.js').Station} Station */

const deeds = {in: 'Admitted', out: 'Checked out', undo: 'Check-in undone'};

/** @param {Station} station */
export function attention(station) {
  const conflicts = station.journal.inState('conflict').reverse();
  return html`
    ${conflicts.length > 0 && html`
      <section class="attention" data-key="attention">
        <div class="head"><h2 id="attention" tabindex="-1">Needs attention</h2></div>
        ${conflicts.map((scan) => conflict(station, scan))}
      </section>`}
    ${waiting(station)}
    ${groupBy(station.journal.ofOthers, ({user}) => user).map(ofOtherUser)}`;
}

/**
 * @param {Station} station
 * @param {Scan} scan
 */
function conflict(station, scan) {
  const {place, ticketType, category, event = ''} = ticketOf(scan);
  const seat = [ticketType, place && placeWords([place]), category && station.labelOf(event, category)];
  const [title, cause] = causeOf(station, scan);
  const text = html`
    ${deeds[scan.kind]} here at ${sinceOf(scan.time, station.clock.now())}. ${cause}<br>
    <small>${[...seat, factsOf(station, scan)].filter(Boolean).join(' · ')}</small>`;

  const buttons = needsCode(scan) ? html`
    <button class="main" data-do="uploadAgain" value="${scan.id}">Upload again</button>
    <button data-do="dismiss" value="${scan.id}">Delete without uploading</button>` : html`
    <button data-do="dismiss" value="${scan.id}" aria-label="Dismiss scan ${scan.number}">Dismiss</button>`;
  return note({key: scan.id, title, text, buttons, refused: true});
}

/**
 * causeOf returns a title, and what the server knows.
 * @param {Station} station
 * @param {Scan} scan
 * @returns {[string, string | undefined]}
 */
function causeOf({clock}, {result}) {
  const {checkedIn = '', by} = result?.ticket ?? {};
  const other = () => `at ${sinceOf(checkedIn, clock.now())} by ${by}`;
  switch (result?.outcome) {
    case 'already_checked_in':
      return ['This ticket was used twice.', `It was also checked in ${other()}.`];
    case 'other_check_in':
      return ['This ticket has another check-in.', `The check-in ${other()} was left unchanged.`];
    case 'unknown_ticket':
      return ['This ticket is not valid.', 'It was cancelled, replaced or transferred, or the code is wrong.'];
    case 'wrong_event':
      return ['This ticket is for another event.', result.rightEvent?.title ?? result.rightEvent?.eventID];
    case 'event_not_found':
      return ['The event has been removed.', 'The scan could not be recorded.'];
    default:
      return ['This scan could not be uploaded.', result?.message];
  }
}

/** @param {Station} station */
function waiting({journal, scans}) {
  const {length} = journal.inState('due');
  return length > 0 && html`
    <details data-key="waiting">
      <summary>About the ${count(length, 'waiting scan')}</summary>
      <p>
        Waiting scans are uploaded automatically while this page is open and you are signed in.
        ${scans.uploads.failure && `The last attempt failed: ${scans.uploads.failure.message}`}
      </p>
      <p>If you delete them, DEMS never learns of these guests, and their tickets can be used again.</p>
      <p class="buttons"><button data-do="discardWaiting">Delete ${count(length, 'scan')} without uploading</button></p>
    </details>`;
}

/** @param {Scan[]} scans of one user */
function ofOtherUser(scans) {
  const [{user}] = scans;
  return note({
    key: `of ${user}`,
    title: `This device has ${count(scans.length, 'unfinished scan')} of ${user}.`,
    text: `Sign in as ${user} to upload or review them.`,
  });
}
