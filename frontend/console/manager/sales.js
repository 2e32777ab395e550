// The sales of a month or a day: totals, and a bar for each day or event.

import {headingOf, timeAndPlace} from '../common/captions.js';
import {dayInFull, firstDayFrom} from '../common/dates.js';
import {inOrder} from './entry.js';
import {groupBy} from '../common/groups.js';
import {html} from '../common/markup.js';
import {freeIn} from '../common/seats.js';
import {count, day, keyOf, monthName} from '../common/words.js';

/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {ReturnType<typeof totalsOf>} Totals */

/**
 * totalsOf counts only seats that can be sold: categories and blocked seats may leave out some of a capacity.
 * @param {Listed[]} events
 */
function totalsOf(events) {
  const sum = (/** @type {'booked' | 'held' | 'waiting' | 'checkedIn'} */ name) => {
    return events.reduce((total, event) => total + (event[name] ?? 0), 0);
  };
  const [booked, held, free] = [sum('booked'), sum('held'), events.reduce((total, event) => total + freeIn(event), 0)];
  return {booked, held, free, seats: booked + held + free, waiting: sum('waiting'), checkedIn: sum('checkedIn')};
}

/**
 * shareOf rounds down, so that only a full house has 100 %.
 * @param {Totals} totals
 */
function shareOf({booked, seats}) {
  const percent = Math.floor(100 * booked / (seats || 1));
  return percent === 0 && booked > 0 ? '<1 %' : `${percent} %`;
}

/**
 * sales counts an event of several days once, on the first day that is shown. The view handles day and choose.
 * @param {{month: string, day: string, session: import('../common/session.js').Session}} view
 * @param {import('./programme.js').Programme} programme
 */
export function sales({month, day: date, session}, {events, hasMore}) {
  const dayOf = (/** @type {Listed} */ event) => firstDayFrom(event, `${month}-01`);
  const lines = groupBy(inOrder(events), date ? keyOf : dayOf).map((all) => {
    const [first] = all;
    const words = date ?
      {handler: 'choose', value: keyOf(first), name: headingOf(session, first), more: timeAndPlace(first)} :
      {handler: 'day', value: dayOf(first), name: day(dayOf(first)), more: count(all.length, 'event')};
    return {...words, totals: totalsOf(all)};
  });

  const longest = Math.max(1, ...lines.map(({totals}) => totals.seats));
  const rows = lines.map(({handler, value, name, more, totals}) => html`
    <li data-key="${value}">
      <p>
        <button class="guest" data-do="${handler}" value="${value}"><bdi>${name}</bdi></button>
        <span class="small soft">${more}</span>
      </p>
      ${bar(totals, longest)}
      <p class="sold">
        ${totals.booked.toLocaleString('en')} of ${totals.seats.toLocaleString('en')} <b>${shareOf(totals)}</b>
      </p>
    </li>`);

  return html`
    <section class="sales printed" data-key="sales">
      <div class="head">
        <h2>Sales for ${hasMore && 'the first '}${count(events.length, 'event')}</h2>
        <span class="soft">${date ? dayInFull(date) : monthName(month)}</span>
      </div>
      ${figures(totalsOf(events))}
      <ul>${rows}</ul>
      ${hasMore && html`<p class="soft">There are more events, which are not included in these totals.</p>`}
    </section>`;
}

/** @param {Totals} totals */
function figures(totals) {
  const {booked, held, free, waiting, checkedIn} = totals;
  const all = {'sold': shareOf(totals), booked, held, free, waiting, 'checked in': checkedIn};
  return html`
    <dl>${Object.entries(all).map(([name, value]) => html`
      <div>
        <dt>${['booked', 'held', 'free'].includes(name) && html`<i class="is-${name}"></i>`}${name}</dt>
        <dd>${value.toLocaleString('en')}</dd>
      </div>`)}
    </dl>`;
}

/**
 * @param {Totals} totals
 * @param {number} longest the seats of a bar that fills its line
 */
function bar({booked, held, free, seats}, longest) {
  const layers = Object.entries({free: seats, held: booked + held, booked}).map(([name, end]) => html`
    <rect class="is-${name}" width="${100 * end / longest}%" height="100%"/>`);
  return html`<svg role="img" aria-label="${booked} booked, ${held} held, ${free} available">${layers}</svg>`;
}
