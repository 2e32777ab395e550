// The precondition for a request that replaces a whole order. Another tab or a shop may have changed that order.

import {Failure} from '../common/failure.js';
import {orderPath} from '../common/ids.js';
import {t} from '../common/language.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Item} Item */

/**
 * ifUnchanged returns the steps that send a request only while the order is as the page shows it. The cluster also
 * rejects the request if the order changes between the check and the request.
 * @param {import('./events.js').EventsView} view
 * @param {string | undefined} id of the order; none for a new one
 * @param {Item[]} shown its items
 */
export function ifUnchanged({session, customer, schedule, updates}, id, shown, shownState = 'held') {
  /** @type {Record<string, string>} */
  const headers = {};

  // A new order has a fresh ID, so it overwrites nothing. It waits for a read, which a full server rejects first, only
  // if the user may be ordering seats that they already have.
  const wasStale = Boolean(schedule.failure) && (id !== undefined || updates.mayLackSeats);

  // A poll can refresh the schedule between two runs of check, so remember the one that the user saw when deciding.
  const before = schedule.value;

  const check = async () => {
    if (wasStale) { // the next poll may be far off
      const failure = await schedule.refresh();
      if (failure) {
        throw failure;
      }
      if (before && seatsOf(before) !== seatsOf(schedule.value)) { // the user has decided without seeing a booking
        throw new Failure(t('order.outdated'), 412);
      }
    }
    if (!id) {
      return true;
    }

    const {order: {state, items, revision}} = await session.api.get(orderPath(customer, id));
    if (state !== shownState || contentOf(items) !== contentOf(shown)) {
      await schedule.refresh();
      throw new Failure(t('order.outdated'), 412);
    }
    headers['If-Match'] = `"${revision}"`;
    return true;
  };
  return {check, headers};
}

/**
 * seatsOf describes the booked and held seats. Other fields can differ between a schedule into which the page has
 * merged a response and the same schedule from the server.
 * @param {Partial<import('../common/types.js').Schedule>} schedule
 */
function seatsOf({bookings = [], holds = []} = {}) {
  const booked = bookings.map(({eventType, eventID, seats, places}) => ({eventType, eventID, seats, places}));
  return JSON.stringify([contentOf(booked), contentOf(holds)]);
}

/** @param {Item[]} items */
function contentOf(items) {
  return items.map((item) => {
    const {category, seats, places, ticketTypes = []} = item;
    const typed = places?.map((place, index) => [place, ticketTypes[index]]).sort() ?? ticketTypes;
    return [keyOf(item), category, seats, typed];
  }).sort().join('|');
}
