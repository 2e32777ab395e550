// The table of the nodes side by side, with their results for recent requests (see tape.js).

import {html} from '../common/markup.js';
import {differs} from './tape.js';
import {operations} from './operations.js';

/** @typedef {import('./compare.js').Column} Column */

/**
 * @param {Column[]} columns
 * @param {string} leader
 * @param {import('./tape.js').Tape} tape
 */
export function loom(columns, leader, {rows, state}) {
  const agreeing = columns.filter(({look}) => look === 'ok');
  const members = columns.filter(({isJoining}) => !isJoining);
  const answer = agreeing.length * 2 > members.length ? agreeing.find(({pattern}) => pattern) : undefined;
  const remark = {
    loading: 'Connecting to the live results…',
    loaded: rows.length === 0 && 'No requests right now. When one arrives, the result from each node will appear here.',
    failed: 'Could not load the live results. Retrying…',
  }[state];

  return html`
    <div class="loom ${columns.length > 3 && 'many'}" role="table" aria-label="Results from each node">
      <div role="row" class="heads">
        <div class="legend" role="columnheader">
          <span>
            Each pattern is a fingerprint of a node's data and results. Nodes that agree show the same pattern.
          </span>
          <b>Request</b>
        </div>
        ${columns.map((column) => head(column, leader))}
        <div class="answer" role="columnheader">
          <p class="name"><b>Client gets</b></p>
          ${bars(answer?.pattern)}
          <p class="verdict">${agreeing.length} of ${members.length} agree</p>
        </div>
      </div>
      <div class="tape" role="rowgroup">${rows.map((vote) => row(vote, columns))}</div>
    </div>
    ${remark && html`<p class="soft">${remark}</p>`}`;
}

/**
 * bars draws 16 hexadecimal digits as bars, so that equal digests have the same pattern.
 * @param {string | undefined} digits
 */
function bars(digits, isOdd = false) {
  const rectangles = Array.from({length: 16}, (_, index) => {
    const height = digits ? 4 + parseInt(digits[index], 16) * 4 : 2;
    const x = index * 10 + (index > 7 ? 8 : 0);
    return html`<rect x="${x}" y="${64 - height}" width="8" height="${height}" class="${isOdd && 'odd'}"/>`;
  });
  return html`<svg class="bars" viewBox="0 0 168 64" preserveAspectRatio="none" aria-hidden="true">${rectangles}</svg>`;
}

/**
 * @param {Column} column
 * @param {string} leader
 */
function head({id, look, verdict, pattern, incarnation, facts}, leader) {
  return html`
    <div class="node ${look}" data-key="${id}" role="columnheader">
      <p class="name"><b>${id}</b>${id === leader && html`<span class="lead">leader</span>`}</p>
      ${bars(pattern, look === 'odd' || look === 'guilty')}
      <p class="verdict">${verdict}</p>
      <dl>
        <div><dt>inc<span>arnation</span></dt><dd>${incarnation}</dd></div>
        ${facts && html`
          <div><dt>entry</dt><dd>${facts.entry}</dd></div>
          <div class="dg"><dt>${facts.of}</dt><dd>${facts.digest.slice(0, 8)}</dd></div>`}
      </dl>
    </div>`;
}

/**
 * @param {import('./tape.js').Row} vote
 * @param {Column[]} columns
 */
function row(vote, columns) {
  const cells = columns.map(({id}) => {
    const own = vote.nodes[id];
    const isOdd = differs(vote, id);
    const answer = isOdd ? html`<b><span>${own.answer}</span> <i aria-label="differs">≠</i></b>` : own?.answer;
    return html`<span class="v ${isOdd && 'odd'} ${!own && 'none'}" role="cell">${answer}</span>`;
  });
  return html`
    <div role="row" data-key="${vote.key}">
      <span class="ask" role="cell">
        <span class="by" title="${vote.by}">${vote.by}</span> ${operations[vote.op] ?? vote.op}
      </span>
      ${cells}
      <span class="got" role="cell">${vote.answer}</span>
    </div>`;
}
