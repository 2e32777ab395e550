// All that a manager can take from a customer, each with its request and its words.

import {labelOf} from '../common/captions.js';
import {groupBy} from '../common/groups.js';
import {customerPath, orderPath} from '../common/ids.js';
import {aSeat, merged, seatsIn} from '../common/seats.js';
import {keyOf, list} from '../common/words.js';

/** @typedef {import('../common/types.js').Captioned & import('../common/types.js').Party} Item */
/** @typedef {{orderID: string, items: Item[], expires?: string}} Order It is held if it expires. */

/**
 * @typedef {object} Cancellation
 * @property {string} path for DELETE. It also identifies the cancellation.
 * @property {string} verb the text of its button
 * @property {string} object as in "ticket 812"
 * @property {string} text what the customer loses
 * @property {string} [lost] replaces text once the cancellation is done
 * @property {string} done
 */

/**
 * ordersIn returns the orders of a schedule.
 * @param {import('../common/types.js').Schedule} schedule
 * @returns {Order[]}
 */
export function ordersIn({bookings, holds = []}) {
  const booked = bookings.flatMap((booking) => {
    const parties = merged(booking.tickets, ({orderID = '', category = ''}) => `${orderID} ${category}`);
    return parties.map(({orderID, category, seats}) => ({...booking, orderID, category, seats}));
  });

  /** @type {(Item & {expires?: string})[]} */
  const items = [...booked, ...holds].filter(({orderID}) => orderID);
  return groupBy(items, ({orderID = ''}) => orderID).map((all) => {
    return {orderID: all[0].orderID ?? '', expires: all[0].expires, items: all};
  });
}

/** Cancellations describes what can be cancelled for one customer. */
export class Cancellations {
  /**
   * @param {import('../common/session.js').Session} session
   * @param {string} customer
   */
  constructor(session, customer) {
    this.session = session;
    this.customer = customer;
    this.root = customerPath(customer);
  }

  /**
   * all returns every cancellation that a schedule allows.
   * @param {import('../common/types.js').Schedule} schedule
   */
  all(schedule) {
    const {bookings, holds = [], waits = []} = schedule;
    return [
      ...bookings.map((booking) => this.booking(booking)),
      ...bookings.flatMap((booking) => booking.tickets.map((ticket) => this.ticket(booking, ticket))),
      ...ordersIn(schedule).map((order) => this.order(order)),
      ...holds.filter(({orderID}) => !orderID).map((hold) => this.hold(hold)),
      ...waits.map((wait) => this.wait(wait)),
    ];
  }

  /**
   * @param {import('../common/types.js').Booking} booking
   * @returns {Cancellation}
   */
  booking(booking) {
    const {eventType, eventID, seats = 1, tickets} = booking;
    return {
      path: `${this.root}/bookings/${eventID}?eventType=${eventType}`,
      verb: 'Cancel',
      object: seats === 1 ? 'the booking' : `all ${seats} seats`,
      text: `${this.#label(booking)}.${checkIns(tickets)}`,
      done: 'Booking cancelled.',
    };
  }

  /**
   * @param {import('../common/types.js').Booking} booking
   * @param {import('../common/types.js').Ticket} ticket
   * @returns {Cancellation}
   */
  ticket(booking, ticket) {
    return {
      path: `/v1/tickets/${ticket.ticket}`,
      verb: 'Cancel',
      object: `ticket ${ticket.ticket}`,
      text: `This is one seat for ${this.#label(booking)}.${checkIns([ticket])}`,
      done: `Ticket ${ticket.ticket} cancelled.`,
    };
  }

  /**
   * order releases a held order only while it is held, because the customer may be paying for it.
   * @param {Order} order
   * @returns {Cancellation}
   */
  order({orderID, items, expires}) {
    const events = groupBy(items, keyOf).map((all) => `${aSeat(seatsIn(all))} for “${this.#label(all[0])}”`);
    return {
      path: `${orderPath(this.customer, orderID)}${expires ? '?state=held' : ''}`,
      verb: expires ? 'Release' : 'Cancel',
      object: `order ${orderID}`,
      text: `It contains ${list(events)}.`,
      lost: `It contained ${list(events)}.`,
      done: `Order ${orderID} ${expires ? 'released' : 'cancelled'}.`,
    };
  }

  /**
   * @param {import('../common/types.js').Hold} hold
   * @returns {Cancellation}
   */
  hold(hold) {
    const path = `${this.root}/holds/${keyOf(hold)}`;
    return {path, verb: 'Release', object: 'the hold', text: `${this.#label(hold)}.`, done: 'Hold released.'};
  }

  /**
   * @param {import('../common/types.js').Wait} wait
   * @returns {Cancellation}
   */
  wait(wait) {
    const path = `${this.root}/waits/${keyOf(wait)}`;
    return {
      path, verb: 'Remove', object: 'the waiting-list entry',
      text: `${this.#label(wait)}.`, done: 'Removed from the waiting list.',
    };
  }

  /** @param {import('../common/types.js').Captioned} event */
  #label(event) {
    return labelOf(this.session, event);
  }
}

/** @param {import('../common/types.js').Ticket[]} tickets */
function checkIns(tickets) {
  const inside = tickets.filter(({checkedIn}) => checkedIn).length;
  return inside > 0 ? ` ${inside === 1 ? 'One guest is' : `${inside} guests are`} already checked in.` : '';
}
