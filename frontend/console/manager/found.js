// The events that a manager's search has found.

import {dayInFull} from '../common/dates.js';
import {inOrder} from './entry.js';
import {groupBy} from '../common/groups.js';
import {html} from '../common/markup.js';
import {groups} from './timetable.js';
import {count, monthName} from '../common/words.js';

/**
 * @param {string} month where the search begins
 * @param {import('./programme.js').Programme} programme
 * @param {import('./entry.js').Context} context
 */
export function found(month, {events, hasMore}, context) {
  const days = groupBy(inOrder(events), ({date}) => date).map((all) => ({name: dayInFull(all[0].date), events: all}));
  return html`
    <section class="timetable" data-key="found">
      <div class="head">
        <h2>${hasMore && 'The first '}${count(events.length, 'event')} from ${monthName(month)} onwards</h2>
      </div>
      ${events.length === 0 && html`<p class="soft">No events match your search.</p>`}
      ${groups(days, context)}
      ${hasMore && html`
        <p class="later soft" data-key="later">There are more results. Type more of the title to narrow them.</p>`}
    </section>`;
}
