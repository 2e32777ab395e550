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
/** @typedef {{event: import('../common/types.js').Event, totals: Total[], time: string}} Totals */

/** TotalsPanel reads the whole guest list, and shows when it did. */
export class TotalsPanel {
  /** @type {Load<boolean, Totals>} */
  totals = new Load(always, async (_, signal) => {
    const {api} = this.former.view.session;
    const {event, seats} = await readGuests(api, this.former.path, signal);
    return {event, totals: totalsOf(seats), time: new Date(api.clock.now()).toISOString()};
  });

  /** @type {Sheet} */
  sheet = new Sheet(() => this.former.view.session, 'the totals', {
    report: () => this.totals.value && this.#report(this.totals.value),
    refresh: () => this.totals.refresh(),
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
    this.totals.keep(signal);
  }

  render() {
    const {view} = this.former;
    const shown = this.totals.value?.event ?? this.former.shown;
    return html`
      <div class="panel broad printed" data-key="totals">
        <div class="head">
          <h2 tabindex="-1">Ticket totals: <bdi>${headingOf(view.session, shown)}</bdi></h2>
          <button class="quiet" data-do="back">Back</button>
        </div>
        <p class="fact"><span>${appointment(shown)}</span></p>
        ${loaded(this.totals, 'the totals', ({time}) => html`
          <p>As of ${moment(time, view.session.homeZone)}. Held seats and cancelled tickets are not counted.</p>
          ${this.sheet.render()}`)}
      </div>`;
  }

  /**
   * @param {Totals} totals
   * @returns {import('./sheet.js').Report<Total>}
   */
  #report({event, totals}) {
    return {
      name: `totals-${event.eventID}`,
      rows: totals,
      columns: {
        'Ticket type': ({ticketType}) => ticketType,
        'Category': ({category}) => this.former.view.session.halls.nameOf(event, category),
        'Booked': ({booked}) => booked,
        'Checked in': ({checkedIn}) => checkedIn,
      },
    };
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
