// The notices that a change brings to one customer.

import {eventsOf, isOfOrder, movesIn} from '../common/changes.js';
import {dateOf} from '../common/dates.js';
import {groupBy} from '../common/groups.js';
import {noticeWords} from './noticewords.js';
import {byCustomer, merged} from '../common/seats.js';
import {eventOf, keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Captioned} Captioned */
/** @typedef {import('../common/types.js').Change} Change */

/**
 * @typedef {object} Notice Something that happened to a customer's seat, and that the customer has not asked for.
 * @property {string} key
 * @property {string} time
 * @property {string} kind a key of noticeWords
 * @property {Captioned} event
 * @property {Captioned[]} [others] the other events of an order that has expired
 * @property {Captioned} [target] where a booking has moved
 * @property {Captioned} [former] the event before it got another time or venue
 * @property {boolean} [isWaiting] at such a change, the customer had no seat, but was on the waiting list
 * @property {string} [expires] when a held seat has to be booked
 * @property {string} [by]
 * @property {number} [seats]
 * @property {string} [orderID]
 * @property {(string | undefined)[]} [places] the new ones
 * @property {boolean} [keepsTickets] a move has left the tickets valid, which an old change may not have
 */

/** times are the details that say when an event is, beside its date. */
const times = /** @type {const} */ (['endDate', 'startTime', 'endTime']);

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
  if (change.op === 'extendOffer' && change.customerID === customer) {
    const key = keyOf(eventsOf(change)[0]);
    const isExtended = (/** @type {Notice} */ notice) => isOffer(notice) && keyOf(notice.event) === key;
    return notices.map((notice) => isExtended(notice) ? {...notice, expires: change.expires} : notice);
  }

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
  const isWaiting = change.waitlist?.includes(customer);
  const moved = isWaiting || change.holders?.includes(customer) ? [{...moveOf(change, event), isWaiting}] : [];
  const reseated = groupBy(by === customer ? [] : movesIn(change).filter(isOwn), (move) => move.event).map((moves) => {
    return {kind: 'reseated', event: eventOf(moves[0].event), places: moves.map(({place}) => place)};
  });

  const all = [...asked, ...passed, ...fates, ...reseated, ...moved, ...expired, ...followed];
  const known = all.filter(({kind}) => kind in noticeWords);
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
