// The incidents of the cluster, in words.

import {html} from '../common/markup.js';
import {isByOperator, isByVoters, stepOf} from './story.js';
import {clock, count} from '../common/words.js';

const storiesShown = 8;
const dateFormat = new Intl.DateTimeFormat('en-GB', {dateStyle: 'medium'});

/** @typedef {import('./story.js').Story} Story */

/** @param {Story[]} stories */
export function incidentList(stories) {
  if (stories.length === 0) {
    return html`<p class="soft">None so far.</p>`;
  }
  return html`<ol class="inc">${stories.slice(0, storiesShown).map(item)}</ol>`;
}

/** @param {Story} story */
function item(story) {
  const {key, incidents, times} = story;
  const [{time, kind: first, by: author}] = incidents;
  const date = dateFormat.format(new Date(time));
  const records = incidents.map(({sequence, kind, by, detail}) => html`
    <span>${sequence} ${kind}${by && ` by ${by}`}: ${detail}</span>`);

  return html`
    <li data-key="${key}">
      <time datetime="${time}">${clock(time)}${date !== dateFormat.format() && html`<br>${date}`}</time>
      <div class="${times[stepOf.convicted] && 'was'}">
        <p>${sentence(story)}</p>
        ${first === 'change' && author && html`<p class="id">by ${author}</p>`}
        ${records.length > 1 && html`
          <details><summary>${count(records.length, 'record')}</summary><div class="raw">${records}</div></details>`}
      </div>
    </li>`;
}

/** @param {Story} story */
function sentence({node, incarnation, times, end, incidents}) {
  if (!times[stepOf.convicted]) {
    const [{kind, detail}] = incidents;
    return {
      'leader-change': `${node} ${detail}.`,
      'suspicion': `${node} is not responding.`,
      'no-majority': 'The nodes did not agree, so no result was returned.',
      'bug': 'A request failed because of a bug in DEMS. It changed nothing.',
    }[kind] ?? [node, detail].filter(Boolean).join(': ');
  }

  // A conviction from which the node has recovered doesn't explain a later replacement.
  const sinceRecovery = incidents.slice(incidents.map(({kind}) => kind).lastIndexOf('recovery') + 1);
  const cause = causeOf(sinceRecovery.find(({kind}) => kind === 'conviction'));
  // end is the story's last step: convicted if the node recovered, emptied if it was quarantined, and otherwise back.
  const ending = {
    [stepOf.convicted]: 'It was later found to be correct again.',
    [stepOf.emptied]: 'It is excluded until you replace it manually.',
    [stepOf.back]: `It was wiped, and has rejoined as incarnation ${incarnation + 1}.`,
  }[end];
  return `${node} was ${cause}. ${times[end] ? ending : ''}`;
}

/**
 * causeOf says why a node was convicted.
 * @param {import('../common/types.js').Incident} [conviction] undefined if the node has recovered
 */
function causeOf(conviction) {
  if (!conviction || isByVoters(conviction)) {
    return 'convicted of returning wrong results';
  }
  return isByOperator(conviction) ? 'replaced manually' : `marked for replacement, because ${conviction.detail}`;
}
