// The totals of an event by ticket type, for counting the till.

import {appointment, headingOf, moment} from '../common/captions.js';
import {readGuests} from './doorlist.js';
import {byName} from './entry.js';
import {groupBy} from '../common/groups.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {Sheet} from './sheet.js';

/** @typedef {{ticketType: string, category?: string, booked: number, checkedIn: number}} Total */
/** @typedef {{totals: Total[], time: string}} Totals */

/** TotalsPanel reads the whole guest list once, and shows when it did. */
export class TotalsPanel {
  /** @type {Sheet} */
  sheet = new Sheet(() => this.former.view.session.addressBook);

  /** @type {Load<boolean, Totals>} */
  totals = new Load(always, async (_, signal) => {
    const {api} = this.former.view.session;
    const {seats} = await readGuests(api, this.former.path, signal);
    return {totals: totalsOf(seats), time: new Date(api.clock.now()).toISOString()};
  });

  /** @type {import('../common/types.js').Handlers} */
  handlers = {...this.sheet.handlers, back: () => this.former.comeBack()};

  /** @param {import('./eventpanel.js').EventPanel} former */
  constructor(former) {
    this.former = former;
    this.key = former.key;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.totals.once(signal);
  }

  render() {
    const {shown, view} = this.former;
    return html`
      <div class="panel broad printed" data-key="totals">
        <div class="head">
          <h2 tabindex="-1">Ticket totals: <bdi>${headingOf(view.session, shown)}</bdi></h2>
          <button class="quiet" data-do="back">Back</button>
        </div>
        <p class="fact"><span>${appointment(shown)}</span></p>
        ${loaded(this.totals, 'the totals', (totals) => this.#table(totals))}
      </div>`;
  }

  /** @param {Totals} totals */
  #table({totals, time}) {
    const {shown, view} = this.former;
    const table = this.sheet.render(`totals-${shown.eventID}`, totals, {
      'Ticket type': ({ticketType}) => ticketType,
      'Category': ({category}) => view.session.halls.nameOf(shown, category),
      'Booked': ({booked}) => String(booked), // as text, so that a column of zeros is not left out
      'Checked in': ({checkedIn}) => String(checkedIn),
    });
    return html`<p>As of ${moment(time)}. Held seats and cancelled tickets are not counted.</p>${table}`;
  }
}

/**
 * totalsOf has a row for each category and ticket type, and a last one for all seats.
 * @param {import('../common/types.js').Guest[]} seats
 * @returns {Total[]}
 */
function totalsOf(seats) {
  const countsOf = (/** @type {typeof seats} */ some) => {
    return {booked: some.length, checkedIn: some.filter(({checkedIn}) => checkedIn).length};
  };
  const rows = groupBy(seats, ({category = '', ticketType = ''}) => `${category} ${ticketType}`).map((same) => {
    const [{category = '', ticketType = 'No type'}] = same;
    return {ticketType, category, ...countsOf(same)};
  });

  rows.sort((one, other) => byName(one.category, other.category) || byName(one.ticketType, other.ticketType));
  return [...rows, {ticketType: 'Total', ...countsOf(seats)}];
}
