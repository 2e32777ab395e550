// The guest list of an event, for paper.

import {appointment, headingOf, moment} from '../common/captions.js';
import {readGuests} from './doorlist.js';
import {byName} from './entry.js';
import {seatingOf} from '../common/hall.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {Sheet, guestCell} from './sheet.js';
import {count} from '../common/words.js';
import {guestName} from '../common/names.js';

/** @typedef {{seats: import('../common/types.js').Guest[], time: string}} Guests */

/** GuestListPanel reads the list once, and shows when it did. It has no codes, so a lost sheet lets nobody in. */
export class GuestListPanel {
  sheet = new Sheet();

  /** @type {Load<boolean, Guests>} */
  guests = new Load(always, async (_, signal) => {
    const {api} = this.former.view.session;
    const {seats} = await readGuests(api, this.former.path, signal);
    const order = new Map(seats.map(({customerID}) => [customerID, `${guestName(customerID)} ${customerID}`.trim()]));
    seats.sort((one, other) => byName(order.get(one.customerID) ?? '', order.get(other.customerID) ?? ''));
    return {seats, time: new Date(api.clock.now()).toISOString()};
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
    this.guests.once(signal);
  }

  render() {
    const {shown, view} = this.former;
    return html`
      <div class="panel broad printed" data-key="guest list">
        <div class="head">
          <h2 tabindex="-1">Guest list: <bdi>${headingOf(view.session, shown)}</bdi></h2>
          <button class="quiet" data-do="back">Back</button>
        </div>
        <p class="fact"><span>${appointment(shown)}</span></p>
        ${loaded(this.guests, 'the guest list', (guests) => this.#table(guests))}
      </div>`;
  }

  /** @param {Guests} guests */
  #table({seats, time}) {
    const used = seats.filter(({checkedIn}) => checkedIn).length;
    const {shown, view} = this.former;
    const table = this.sheet.render(`guests-${shown.eventID}`, seats, {
      'Customer': ({customerID}) => guestCell(customerID),
      'Ticket': ({ticket}) => ticket,
      'Seat': ({place, split, category}) => {
        return seatingOf({places: [place], split}) || view.session.halls.nameOf(shown, category);
      },
      'Ticket type': ({ticketType}) => ticketType,
      'Order': ({orderID}) => orderID,
      'Checked in': ({checkedIn, outside}) => checkedIn ? checkInCell(moment(checkedIn), Boolean(outside)) : '☐',
    }, {Seat: 'Place'});
    return html`<p>${count(seats.length, 'seat')}, ${used} checked in, as of ${moment(time)}.</p>${table}`;
  }
}

/**
 * checkInCell has only a tick on paper, where the time would give every row a second line.
 * @param {string} time
 * @param {boolean} isOutside
 */
function checkInCell(time, isOutside) {
  const text = `${time}${isOutside ? ', checked out' : ''}`;
  const tick = isOutside ? '☑ out' : '☑';
  return {text, markup: html`<span class="on-screen">${text}</span><span class="on-paper">${tick}</span>`};
}
