// The notices that a change brings to one customer.

import {eventsOf, isOfOrder, movesIn} from '../common/changes.js';
import {dateOf} from '../common/dates.js';
import {groupBy} from '../common/groups.js';
import {placeWords} from '../common/hall.js';
import {aSeat, byCustomer, merged} from '../common/seats.js';
import {eventOf, keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Captioned} Captioned */
/** @typedef {import('../common/types.js').Change} Change */

/**
 * @typedef {object} Notice Something that happened to a customer's seat, and that the customer has not asked for.
 * @property {string} key
 * @property {string} time
 * @property {string} kind a key of sentences
 * @property {Captioned} event
 * @property {Captioned[]} [others] the other events of an order that has expired
 * @property {Captioned} [target] where a booking has moved
 * @property {Captioned} [former] the event before it got another time or venue
 * @property {string} [expires] when a held seat has to be booked
 * @property {string} [by]
 * @property {number} [seats]
 * @property {string} [orderID]
 * @property {(string | undefined)[]} [places] the new ones
 * @property {boolean} [keepsTickets] a move has left the tickets valid
 */

/** times are the details that say when an event is, beside its date. */
const times = /** @type {const} */ (['endDate', 'startTime', 'endTime']);

const dropped = 'You are no longer on the waiting list.';
const kept = 'You keep your seat.';

/**
 * sentences has a headline and a cause for each kind of notice: an operation of somebody else, the fate of a booking
 * in a removal, what is new about an event, or the outcome and reason of an effect.
 * @type {Record<string, (notice: Notice) => [string, string]>}
 */
export const sentences = {
  'bookEvent': ({by, seats}) => [`${subject(seats, 'was', 'were')} booked for you.`, `${by} booked it.`],
  'cancelEvent': ({by}) => ['Your booking was cancelled.', `${by} cancelled it.`],
  'swapEvent': ({by}) => ['Your booking was moved.', `${by} moved it.`],
  'holdSeat': ({by, seats}) => [`${subject(seats, 'is', 'are')} held for you.`, `${by} placed the hold.`],
  'releaseHold': ({by}) => ['Your hold was released.', `${by} released it.`],
  'joinWaitlist': ({by}) => ['You are on a waiting list.', `${by} added you.`],
  'leaveWaitlist': ({by}) => [dropped, `${by} removed you.`],
  'order held': ({by, seats, orderID}) => {
    return [`${subject(seats, 'is', 'are')} held for you.`, `${by} put order ${orderID} on hold.`];
  },
  'order booked': ({by, seats, orderID}) => [`You have ${aSeat(seats)}.`, `${by} booked order ${orderID}.`],
  'order changed': ({by, orderID}) => ['An event was removed from your order.', `${by} changed order ${orderID}.`],
  'order released': ({by, orderID}) => ['Your hold was released.', `${by} released order ${orderID}.`],
  'order cancelled': ({by, orderID}) => ['Your order was cancelled.', `${by} cancelled order ${orderID}.`],
  'cancelTicket': ({by}) => ['One of your tickets was cancelled.', `${by} cancelled it.`],
  'replaceTicket': ({by}) => [
    'You have a new ticket.',
    `${by} issued it. The old ticket for this seat is no longer valid.`,
  ],
  'reseated': ({places}) => {
    return [
      `You now have ${placeWords(places) || 'no numbered seat'}.`,
      'If you printed your ticket, it still shows the old seat.',
    ];
  },
  'passed on': ({by}) => ['One of your tickets was transferred.', `${by} transferred it to someone else.`],
  'rebooked': () => ['Your booking was moved.', 'The event was removed.'],
  'cancelled': () => ['Your booking was cancelled.', 'The event was removed.'],
  'new time': () => ['Your event has a new time.', kept],
  'new place': () => ['Your event has a new venue.', kept],
  'new time and place': () => ['Your event has a new time and venue.', kept],
  'booked waitlist': ({seats}) => {
    return [`You have ${aSeat(seats)}.`, 'You reached the top of the waiting list, and your booking is confirmed.'];
  },
  'held waitlist': ({seats}) => {
    return [`${subject(seats, 'is', 'are')} offered to you.`, 'You have reached the top of the waiting list.'];
  },
  'released expired': () => ['Your hold has expired.', 'The seat was not booked in time.'],
  'order expired': () => ['Your order has expired.', 'It was not booked in time, so its seats went back on sale.'],
  'released event_removed': () => ['Your hold was released.', 'The event was removed.'],
  'released with order': () => ['Your hold was released.', 'Another event in your order or bookings was removed.'],
  'left monthly_limit': () => [dropped,
    'When your turn came, you had reached the monthly limit for events outside your city.'],
  'left sales_closed': () => [dropped, 'Sales have closed.'],
  'left event_removed': () => [dropped, 'The event was removed.'],
  'left too_many_seats': () => [dropped, 'You asked for more seats than the event now allows per customer.'],
  'left unknown_category': () => [dropped, 'The seat categories for the event have changed.'],
};

/**
 * subject begins a sentence about seats: A seat is, 2 seats are.
 * @param {number | undefined} seats
 * @param {string} singular
 * @param {string} plural
 */
function subject(seats, singular, plural) {
  return (seats ?? 1) === 1 ? `A seat ${singular}` : `${seats} seats ${plural}`;
}

/**
 * isOffer reports whether a notice tells of a held seat.
 * @param {Notice} notice
 */
export function isOffer({kind}) {
  return ['held waitlist', 'holdSeat', 'order held'].includes(kind);
}

/**
 * withChange returns the notices after a change. An offer is removed by the next notice about seats at its event. All
 * notices about an event are removed once the customer has acted on it.
 * @param {Notice[]} notices oldest first
 * @param {Change} change
 * @param {string} customer
 */
export function withChange(notices, change, customer) {
  const added = noticesOf(change, customer);
  const actedOn = change.by === customer ? eventsOf(change).map(keyOf) : [];
  const ofSeats = added.filter(({former}) => !former);
  const toldOf = ofSeats.flatMap(({event, target}) => [event, target ?? event]).map(keyOf);

  const isOutdated = (/** @type {Notice} */ notice) => {
    const key = keyOf(notice.event);
    return actedOn.includes(key) || (isOffer(notice) && toldOf.includes(key));
  };
  return [...notices.filter((notice) => !isOutdated(notice)), ...added];
}

/**
 * @param {Change} change
 * @param {string} customer
 * @returns {Notice[]}
 */
function noticesOf(change, customer) {
  const {id, time, op, by, expires, seats, affected = [], effects = []} = change;
  const isOwn = (/** @type {{customerID?: string}} */ part) => part.customerID === customer;
  const [event, target] = eventsOf(change);

  const deeds = isOfOrder(change) ? orderNews(change) : [{kind: op, event, target, expires, seats}];
  const asked = isOwn(change) && by !== customer ? deeds : [];
  const passed = change.replaced && isOwn(change.replaced) && !isOwn(change) ? [{kind: 'passed on', event}] : [];
  const removed = {...event, ...membersIn(change, ['title', 'date'])};
  const fates = byCustomer(affected.filter(isOwn)).map(({outcome, eventType = event.eventType, eventID, tickets}) => ({
    kind: outcome,
    keepsTickets: Boolean(tickets),
    event: removed,
    target: eventID ? {eventType, eventID} : undefined,
  }));
  const ofSeats = effects.filter((effect) => isOwn(effect) && !endsOrder(effect));
  const ownEffects = merged(ofSeats, (effect) => `${keyOf(effect)} ${effect.outcome} ${effect.reason}`);
  const followed = ownEffects.map((effect) => effectNews(effect, removed));
  const expired = groupBy(effects.filter(isOwn).filter(endsOrder), ({orderID = ''}) => orderID).map(expiryOf);
  const moved = change.holders?.includes(customer) ? [moveOf(change, event)] : [];
  const reseated = groupBy(by === customer ? [] : movesIn(change).filter(isOwn), (move) => move.event).map((moves) => {
    return {kind: 'reseated', event: eventOf(moves[0].event), places: moves.map(({place}) => place)};
  });

  const all = [...asked, ...passed, ...fates, ...reseated, ...moved, ...expired, ...followed];
  const known = all.filter(({kind}) => kind in sentences);
  return known.map((notice, index) => ({...notice, key: `${id} ${time} ${index}`, time, by}));
}

/** @param {import('../common/types.js').Effect} effect */
function endsOrder({orderID, reason}) {
  return Boolean(orderID) && reason === 'expired';
}

/**
 * expiryOf returns one notice for all events of an order.
 * @param {import('../common/types.js').Effect[]} effects
 */
function expiryOf(effects) {
  const [event, ...others] = [...new Set(effects.map(keyOf))].map(eventOf);
  return {kind: 'order expired', event, others};
}

/**
 * orderNews returns a notice for each event that an order has, and for each that it no longer has.
 * @param {Change} change
 */
function orderNews({op, outcome, orderID, order, dropped: lost = []}) {
  const items = merged(order?.items ?? [], keyOf);
  const gone = merged(lost, keyOf).filter((item) => !items.some((other) => keyOf(other) === keyOf(item)));
  const news = (/** @type {string | undefined} */ fate) => (/** @type {import('../common/types.js').Item} */ item) => {
    return {kind: `order ${fate}`, event: eventOf(keyOf(item)), seats: item.seats, orderID, expires: order?.expires};
  };
  return [...items.map(news(outcome)), ...gone.map(news(op === 'putOrder' ? 'changed' : outcome))];
}

/**
 * @param {import('../common/types.js').Effect} effect
 * @param {Captioned} removed the event of the change, in case that is a removal
 */
function effectNews(effect, removed) {
  const {outcome, reason, expires, seats} = effect;
  const notice = {kind: `${outcome} ${reason}`, event: eventOf(keyOf(effect)), expires, seats};
  if (reason !== 'event_removed') {
    return notice;
  }
  return keyOf(effect) === keyOf(removed) ? {...notice, event: removed} : {...notice, kind: 'released with order'};
}

/**
 * moveOf returns the notice of a new time or venue. The change names only what it sets, and null clears a value.
 * @param {Change} change
 * @param {import('../common/types.js').EventKey} key
 */
function moveOf(change, key) {
  const names = ['date', ...times, 'venue'];
  const former = {...key, ...change.before};
  const event = {...key, ...membersIn({...change.before, ...change}, names)};

  const isNew = {
    time: dateOf(event) !== dateOf(former) || times.some((name) => event[name] !== former[name]),
    place: event.venue !== former.venue,
  };
  const news = Object.entries(isNew).filter(([, is]) => is).map(([word]) => word);
  return {kind: `new ${news.join(' and ')}`, event, former};
}

/**
 * membersIn returns the fields of object that are listed in names and have a value.
 * @param {Record<string, any>} object
 * @param {string[]} names
 * @returns {import('../common/types.js').Details}
 */
function membersIn(object, names) {
  return Object.fromEntries(names.filter((name) => object[name]).map((name) => [name, object[name]]));
}
