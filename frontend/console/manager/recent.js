// The recent changes of an event as its manager sees them.

import {isolated} from '../common/bidi.js';
import {appointment, moment} from '../common/captions.js';
import {eventsOf, isOfOrder} from '../common/changes.js';
import {readChanges} from '../common/feed.js';
import {namedIn} from './fields.js';
import {listedOrder} from '../common/guestline.js';
import {placeWords} from '../common/hall.js';
import {roleOf} from '../common/ids.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {aSeat, byCustomer, partyOf, seatsIn, tally} from '../common/seats.js';
import {count, eventOf, keyOf, list} from '../common/words.js';
import {whoIs} from '../common/names.js';
import {nameOf} from './eventnames.js';

const changesShown = 20;

/** namesShown is how many customers with the same fate are named. More are counted. */
const namesShown = 3;

/** @type {Record<string, (change: Change) => string>} by operation */
const deeds = {
  bookEvent: (change) => `booked${aside(change)}`,
  cancelEvent: (change) => `cancelled${aside(change)}`,
  holdSeat: ({seats, category}) => `held ${aSeat(seats)}${aside({category})}`,
  releaseHold: ({seats, category}) => `released ${aSeat(seats)}${aside({category})}`,
  joinWaitlist: (change) => `joined the waiting list${aside(change)}`,
  leaveWaitlist: () => 'left the waiting list',
  cancelTicket: ({ticket}) => `cancelled ticket ${ticket}`,
  checkIn: ({ticket}) => `checked in ticket ${ticket}`,
  checkOut: ({ticket}) => ticket ? `checked out ticket ${ticket}` : 'checked everyone out',
  replaceTicket: ({ticket, replaced}) => `replaced ticket ${replaced?.ticket} with ticket ${ticket}`,
  reseatTicket: ({ticket, place, exchanged}) => {
    return `moved ticket ${ticket} to ${placeWords([place])}${exchanged ? `, swapping with ` +
      `ticket ${exchanged.ticket}` : ''}`;
  },
  setTicketType: ({ticket, ticketType}) => {
    return ticketType ? `changed ticket ${ticket} to ${isolated(ticketType)}` : `removed the type of ticket ${ticket}`;
  },
  undoCheckIn: ({ticket}) => `undid the check-in of ticket ${ticket}`,
};

/** @type {Record<string, string>} by the outcome and reason of an effect */
const fates = {
  'booked waitlist': 'Booked from the waiting list',
  'held waitlist': 'Offered a seat from the waiting list',
  'released expired': 'Hold expired',
  'released event_removed': 'Hold released',
  'left monthly_limit': 'Removed from the waiting list (monthly limit reached)',
  'left sales_closed': 'Removed from the waiting list (sales closed)',
  'left event_removed': 'Removed from the waiting list',
  'released order': 'Hold moved into the order',
  'left order': 'No longer waiting',
  'left too_many_seats': 'Removed from the waiting list (too many seats requested)',
  'left unknown_category': 'Removed from the waiting list (categories changed)',
};

/** @typedef {import('../common/types.js').Change} Change */
/** @typedef {{id: string, time: string, text?: string, change?: Change}} Line It has either text or change. */
/** @typedef {{lines: Line[], cursor?: import('../common/feed.js').Cursor}} Lines The newest is first. */

export class Recent {
  /** @type {Load<boolean, Lines>} */
  changes = new Load(always, (_, signal, previous) => this.#load(signal, previous));

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /**
   * @param {AbortSignal} signal
   * @param {Lines} [previous]
   * @returns {Promise<Lines>}
   */
  async #load(signal, previous) {
    const {key, view} = this.panel;
    const query = {filter: eventOf(key), last: changesShown, cursor: previous?.cursor};
    const {changes, cursor, hasMore, isFresh} = await readChanges(view.session.api, query, signal);

    // Only the text of a change is kept, because a change can be very large. One with a category is small, and is kept
    // whole, because the category's label may not have loaded yet.
    const added = changes.slice(-changesShown).reverse().map((change) => {
      return {id: change.id, time: change.time, ...(change.category ? {change} : {text: this.#textOf(change)})};
    });
    const lines = [...added, ...(isFresh ? [] : previous?.lines ?? [])].slice(0, changesShown);

    // In a rush the next load skips to the newest changes.
    return {lines, cursor: hasMore ? undefined : cursor};
  }

  /** @param {Change} change */
  #textOf(change) {
    const {key, shown, view: {session}} = this.panel;
    const labelled = {...change, category: session.halls.labelOf(shown, change.category)};
    return [deedOf(session, labelled, key), ...effectsOf(change, key)].join(' ');
  }

  render() {
    const show = (/** @type {Lines} */ {lines}) =>
      lines.length === 0 ? html`<p class="soft">No recent changes.</p>` : html`
      <ol>${lines.map(({id, time, text, change}) => html`
        <li data-key="${id}"
          >${change ? this.#textOf(change) : text} <time class="soft" datetime="${time}"
          >${moment(time, this.panel.view.session.homeZone)}</time></li>`)}
      </ol>`;

    return html`
      <section class="recent" data-key="recent">
        <div class="head"><h2>Recent changes</h2></div>
        ${loaded(this.changes, 'the recent changes', show)}
      </section>`;
  }
}

/**
 * deedOf says what the operation of a change did to an event.
 * @param {import('../common/session.js').Session} session
 * @param {Change} change
 * @param {string} key of the event
 */
function deedOf(session, change, key) {
  const {op, by, customerID, outcome, before, title, date, capacity = 0, affected = []} = change;
  const actor = by && roleOf(by) === 'customer' ? whoIs(by) : by;
  const who = by === customerID || !customerID ? actor : `${by}, for ${whoIs(customerID)},`;
  if (isOfOrder(change)) {
    return orderDeed(who, change, key);
  }

  const [event, target] = eventsOf(change);
  const isHere = keyOf(event) === key;
  const name = (/** @type {import('../common/types.js').Captioned} */ other) => nameOf(session, other);

  switch (op) {
    case 'addEvent': {
      const details = namedIn(change).join(', ');
      const verb = outcome === 'created' ? 'added' : 'saved';
      const former = before ? ` Previously: ${appointment({...event, ...before})}.` : '';
      return `${by} ${verb} it with ${count(capacity, 'seat')}.${details && ` Fields set: ${details}.`}${former}`;
    }
    case 'removeEvent': {
      if (change.archived) {
        return `${by} archived it with ${count(change.archived.tickets, 'ticket')}.`;
      }

      const bookings = byCustomer(affected);
      const moved = bookings.filter((booking) => keyOf({eventType: event.eventType, ...booking}) === key);
      const arrivals = moved.length > 0 ? `, which moved ${tally(moved, 'booking')} here` : '';
      return isHere ?
        `${by} removed it with ${tally(bookings, 'booking')}.` :
        `${by} removed ${name({...event, title, date})}${arrivals}.`;
    }
    case 'swapEvent':
      return `${who} swapped ${isHere ? `to ${name(target)}` : `here from ${name(event)}`}${aside(change)}.`;
    case 'extendOffer':
      return 'An offer got a new deadline, because its email is late.';
    case 'openSales':
      return 'Sales opened.';
    case 'closeSales':
      return 'Sales closed.';
    default:
      return isHere && op in deeds ? `${who} ${deeds[op](change)}.` : '';
  }
}

/**
 * orderDeed says what an order has of an event after a change, and what it has given up.
 * @param {string | undefined} who
 * @param {Change} change
 * @param {string} key of the event
 */
function orderDeed(who, {op, outcome, orderID, order, dropped = []}, key) {
  const [has, lost] = [order?.items ?? [], dropped].map((items) => seatsIn(items.filter((one) => keyOf(one) === key)));
  const which = listedOrder(orderID) ? `order ${orderID}` : 'an order';
  if (op === 'cancelOrder') {
    return `${who} ${outcome} ${which} with ${aSeat(lost)} for this event.`;
  }

  const givenUp = lost > 0 ? `, and gave up ${aSeat(lost)}` : '';
  return `${who} ${outcome} ${which} with ${has > 0 ? aSeat(has) : 'no seats'} for this event${givenUp}.`;
}

/**
 * aside names seats in brackets, unless they are one plain seat.
 * @param {import('../common/types.js').Party} party
 */
function aside(party) {
  const words = partyOf(party);
  return words && ` (${words})`;
}

/**
 * effectsOf returns a sentence for each kind of effect that a change had on an event's holds and waiting list.
 * @param {Change} change
 * @param {string} key of the event
 */
function effectsOf({effects = []}, key) {
  const here = effects.filter((effect) => keyOf(effect) === key);
  return Object.entries(fates).flatMap(([kind, words]) => {
    const parties = byCustomer(here.filter(({outcome, reason}) => `${outcome} ${reason}` === kind));
    const names = parties.map(({customerID, seats}) => whoIs(customerID) + aside({seats}));
    const who = names.length > namesShown ? tally(parties, 'customer') : list(names);
    return names.length > 0 ? [`${words}: ${who}.`] : [];
  });
}
