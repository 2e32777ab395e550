// A city's day by venue and time: a table, or a list of hours where the screen is narrow.

import {dayInFull, timeOf} from '../common/dates.js';
import {byName, entry, inOrder} from './entry.js';
import {groupBy} from '../common/groups.js';
import {html} from '../common/markup.js';
import {count} from '../common/words.js';

/** narrow matches the screens that have no room for a table. */
export const narrow = matchMedia('(max-width: 780px)');

const begunEarlier = 'Started earlier';
const allDay = 'All day';

/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {import('./entry.js').Context} Context */

/**
 * @param {string} date
 * @param {import('./programme.js').Programme} programme
 * @param {string} venue the only one to show, if the day has it
 * @param {Context} context
 */
export function timetable(date, {events, hasMore}, venue, context) {
  const venues = venuesOf(events);
  const named = venues.filter(Boolean);
  const only = named.includes(venue) ? venue : '';
  const shown = only ? events.filter((event) => event.venue === only) : events;

  const hourOf = (/** @type {Listed} */ event) => hourOn(date, event);
  const precedence = (/** @type {Listed} */ event) => [allDay, begunEarlier].indexOf(hourOf(event));
  const hours = groupBy(inOrder(shown).sort((one, other) => precedence(other) - precedence(one)), hourOf)
    .map((group) => ({name: hourOf(group[0]), events: group}));

  const isTable = venues.length > 1 && !only && !narrow.matches;
  const places = named.length > 1 && ` in ${count(named.length, 'venue')}`;
  return html`
    <section class="timetable" data-key="day ${date}">
      <div class="head">
        <h2 tabindex="-1">${hasMore && 'The first '}${count(events.length, 'event')}${places}</h2>
        ${named.length > 1 && venueChoice(named, only)}
      </div>
      ${events.length === 0 && html`<p class="soft">There are no events on ${dayInFull(date)}.</p>`}
      ${isTable ? table(venues, hours, context) : groups(hours, context)}
      ${hasMore && html`<p class="later" data-key="later"><button data-do="later">Show later events</button></p>`}
    </section>`;
}

/**
 * venuesOf returns the venues by name. An empty one at the end stands for the events without any.
 * @param {Listed[]} events
 */
function venuesOf(events) {
  const named = [...new Set(events.flatMap(({venue}) => venue ? [venue] : []))].sort(byName);
  return events.every(({venue}) => venue) ? named : [...named, ''];
}

/**
 * hourOn names the column of an event: the hour in which it begins, or else its slot.
 * @param {string} date
 * @param {Listed} event
 */
function hourOn(date, event) {
  if (event.date < date) {
    return begunEarlier;
  }
  return event.startTime ? `${event.startTime.slice(0, 2)}:00` : timeOf(event) || allDay;
}

/**
 * @param {string[]} venues
 * @param {string} chosen
 */
function venueChoice(venues, chosen) {
  const options = venues.map((venue) => html`
    <option data-key="${venue}" value="${venue}" ${venue === chosen && html`selected`}>${venue}</option>`);
  return html`
    <select id="venueShown" data-change="venue" aria-label="Venue">
      <option value="" ${!chosen && html`selected`}>All venues</option>${options}
    </select>`;
}

/** @typedef {{name: string, events: Listed[]}} Group */

/**
 * table has a row for each venue, because a day has fewer hours than a convention has rooms.
 * @param {string[]} venues
 * @param {Group[]} hours
 * @param {Context} context
 */
function table(venues, hours, context) {
  const inRow = {...context, hidesVenue: true};
  const rows = venues.map((venue) => {
    const cells = hours.map(({name, events}) => {
      const here = events.filter((event) => (event.venue ?? '') === venue);
      return html`<td data-key="${name}"><div>${here.map((one) => entry(one, inRow))}</div></td>`;
    });
    return html`<tr data-key="at ${venue}"><th scope="row" dir="auto">${venue || 'No venue'}</th>${cells}</tr>`;
  });

  return html`
    <div class="sheet" data-key="table">
      <table aria-label="Events by venue and time">
        <thead><tr><th scope="col">Venue</th>${hours.map(({name}) => html`<th scope="col">${name}</th>`)}</tr></thead>
        <tbody>${rows}</tbody>
      </table>
    </div>`;
}

/**
 * groups lists events under headings.
 * @param {Group[]} all
 * @param {Context} context
 */
export function groups(all, context) {
  return all.map(({name, events}) => html`
    <div class="group" data-key="${name}">
      <h3>${name}</h3>
      <div>${events.map((event) => entry(event, context))}</div>
    </div>`);
}
