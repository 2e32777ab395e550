// The guest list of an event, for paper.

import {appointment, headingOf, moment} from '../common/captions.js';
import {readGuests} from './doorlist.js';
import {byName} from './entry.js';
import {listedOrder} from '../common/guestline.js';
import {seatingOf} from '../common/hall.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {Sheet} from './sheet.js';
import {count} from '../common/words.js';
import {guestName} from '../common/names.js';

/** @typedef {import('../common/types.js').Guest} Guest */
/** @typedef {{event: import('../common/types.js').Event, seats: Guest[], time: string}} Guests */

/** @type {Record<string, {label: string, keyOf: (seat: Guest, name: string) => string}>} */
const orders = {
  name: {label: 'Name', keyOf: (_, name) => name},
  surname: {label: 'Last name', keyOf: (_, name) => `${name.split(',')[0].trim().split(' ').at(-1)} ${name}`},
  ticket: {label: 'Ticket number', keyOf: ({ticket}) => String(ticket)},
  seat: {label: 'Seat', keyOf: ({place, category}, name) => `${place ?? category ?? ''} ${name}`},
  checkIn: {label: 'Not checked in first', keyOf: ({checkedIn}, name) => `${checkedIn ? 1 : 0} ${name}`},
};

/** boxToTick is for a pen. The cell of a file stays empty, so that a spreadsheet can count and filter its column. */
const boxToTick = {text: '', markup: '☐'};

/** GuestListPanel shows when it has read the list. It has no codes, so a lost sheet lets nobody in. */
export class GuestListPanel {
  order = 'name';

  /** @type {Load<string, Guests>} */
  guests = new Load(() => this.order, (order, signal) => readSortedGuests(this.former, order, signal));

  /** @type {Sheet} */
  sheet = new Sheet(() => this.former.view.session, 'the guest list', {
    report: () => this.guests.value && guestReport(this.guests.value, this.sheet),
    refresh: () => this.guests.refresh(),
  });

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.sheet.handlers,
    sortGuests: (select) => {
      this.order = select.value;
      this.sheet.rewind();
    },
    back: () => this.former.comeBack(),
  };

  /** @param {import('./eventpanel.js').EventPanel} former */
  constructor(former) {
    this.former = former;
    this.key = former.key;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.guests.keep(signal);
  }

  render() {
    const {view} = this.former;
    const shown = this.guests.value?.event ?? this.former.shown;
    return html`
      <div class="panel broad printed" data-key="guest list">
        <div class="head">
          <h2 tabindex="-1">Guest list: <bdi>${headingOf(view.session, shown)}</bdi></h2>
          <button class="quiet" data-do="back">Back</button>
        </div>
        <p class="fact"><span>${appointment(shown)}</span></p>
        <p class="row sorting" data-key="sorting">
          <label class="lab" for="guestOrder">Sort by</label>
          <select id="guestOrder" data-change="sortGuests">${Object.entries(orders).map(([order, {label}]) => html`
            <option value="${order}" ${order === this.order && html`selected`}>${label}</option>`)}
          </select>
        </p>
        ${loaded(this.guests, 'the guest list', (guests) => this.#table(guests))}
      </div>`;
  }

  /** @param {Guests} guests */
  #table({seats, time}) {
    const used = seats.filter(({checkedIn}) => checkedIn).length;
    const table = this.sheet.render();
    const asOf = moment(time, this.former.view.session.homeZone);
    return html`<p>${count(seats.length, 'seat')}, ${used} checked in, as of ${asOf}.</p>${table}`;
  }
}

/**
 * readSortedGuests returns all booked seats of a panel's event.
 * @param {import('./eventpanel.js').EventPanel} panel
 * @param {string} order a key of orders
 * @param {AbortSignal} [signal]
 * @returns {Promise<Guests>}
 */
export async function readSortedGuests({view, path}, order, signal) {
  const {api, addressBook} = view.session;
  const {event, seats} = await readGuests(api, path, signal);
  const time = new Date(api.clock.now()).toISOString();
  const contacts = await addressBook.read(seats.map(({customerID}) => customerID), signal);

  const keyed = seats.map((seat) => {
    const {name, email} = contacts.get(seat.customerID) ?? {};
    return {seat, key: orders[order].keyOf(seat, name || email || guestName(seat.customerID) || seat.customerID)};
  });
  keyed.sort((one, other) => byName(one.key, other.key) || byName(one.seat.customerID, other.seat.customerID));
  return {event, seats: keyed.map(({seat}) => seat), time};
}

/**
 * @param {Guests} guests
 * @param {Sheet} sheet
 * @returns {import('./sheet.js').Report<Guest>}
 */
export function guestReport({event, seats}, sheet) {
  return {
    name: `guests-${event.eventID}`,
    rows: seats,
    fileHeadings: {Seat: 'Place'},
    columns: {
      'Customer': ({customerID}) => sheet.guestCell(customerID),
      'Ticket': ({ticket}) => ticket,
      'Seat': ({place, split, category}) => {
        return seatingOf({places: [place], split}) || sheet.session().halls.nameOf(event, category);
      },
      'Ticket type': ({ticketType}) => ticketType,
      'Order': ({orderID}) => orderID && orderCell(orderID),
      'Checked in': ({checkedIn, outside}) => {
        return checkedIn ? checkInCell(moment(checkedIn, sheet.session().homeZone), Boolean(outside)) : boxToTick;
      },
    },
  };
}

/**
 * orderCell shows only where an order was made if the console has made up its ID.
 * @param {string} id
 */
function orderCell(id) {
  const channel = id.startsWith('counter-') ? 'counter' : 'online';
  return {text: id, markup: listedOrder(id) ?? html`<span class="channel">${channel}</span>`};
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
