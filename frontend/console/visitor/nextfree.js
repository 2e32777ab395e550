// The event that a customer is offered in place of one that cannot be had.

import {findEvent} from '../common/browse.js';
import {haveSameTitle, nounOf} from '../common/captions.js';
import {firstDayFrom, startOf, whenBeside} from '../common/dates.js';
import {cityOf} from '../common/ids.js';
import {rich, t} from '../common/language.js';
import {limitRefusal} from './limit.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, note} from '../common/parts.js';
import {fits} from '../common/seats.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Captioned} Captioned */
/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {{event: Captioned, code: string, city: string}} Miss An unavailable event, and the city to search. */

/** NextFree proposes the same title first, and names the title of whatever it proposes. */
export class NextFree {
  /** @type {Miss | undefined} */
  miss = undefined;

  /** @type {Load<Miss, {next?: Listed}>} */
  offer = new Load(() => this.miss, (miss, signal) => this.#find(miss, signal));

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
  }

  /**
   * @param {Captioned} event
   * @param {string} code why it cannot be had
   */
  lookBeyond(event, code) {
    this.miss = {event, code, city: cityOf(code === 'monthly_limit' ? this.view.customer : event.eventID)};
  }

  /**
   * find looks for the next event of the same type that is still to come, and that the user can book here.
   * @param {Miss} miss
   * @param {AbortSignal} signal
   * @returns {Promise<{next?: Listed}>}
   */
  async #find({event, city}, signal) {
    const {view} = this;
    const from = firstDayFrom(event, view.session.firstCurrentDay());
    const query = {eventType: event.eventType, city, from, available: 'true'};
    const isOpen = (/** @type {Listed} */ one) => {
      const isNew = keyOf(one) !== keyOf(event) && !view.bookingOf(one) && !view.claims.holdOn(one)?.orderID;
      return isNew && view.salesOf(one) === 'open' && fits(one, view.seatsWanted) && !view.needsShop(one);
    };

    // The same title may run in another room at the same time.
    const isRepeat = (/** @type {Listed} */ one) => {
      return haveSameTitle(one, event) && startOf(one) >= startOf(event) && isOpen(one);
    };
    const repeat = event.title && await findEvent(view.session.api, {...query, q: event.title}, isRepeat, signal);
    if (repeat) {
      return {next: repeat};
    }

    const isLater = (/** @type {Listed} */ one) => startOf(one) > startOf(event) && isOpen(one);
    return {next: await findEvent(view.session.api, query, isLater, signal)};
  }

  /** @param {Miss} miss */
  render(miss) {
    const {askedAt, swapping, action, order} = this.view;
    const take = order.isOpen ? 'next.add' : 'next.book';
    const {title, advice} = this.#refusal(miss);
    const next = this.offer.value?.next;
    const name = next && [next.title, whenBeside(next, miss.event)].filter(Boolean).join(', ');

    const buttons = html`
      ${next && html`
        <button class="main" data-key="offer" data-do="book" data-from="${askedAt}" value="${keyOf(next)}"
          ${blockedIf(action.busy)}>${t(swapping ? 'next.swap' : take, {event: name})}</button>`}
      <button class="quiet" data-do="dismiss" value="${askedAt}" autofocus>${t('page.close')}</button>`;
    return note({key: keyOf(miss.event), title, text: [advice, ' ', this.#finding(miss)], refused: true, buttons});
  }

  /** @param {Miss} miss */
  #refusal({event, code}) {
    const {session, customer, seatsWanted} = this.view;
    const type = nounOf(session, event);
    const title = {
      event_full: t('next.full', {type, count: seatsWanted}),
      event_not_found: t('next.gone', {type}),
      sales_closed: t('next.closed', {type}),
    }[code];
    return title ? {title, advice: t('next.unchanged')} : limitRefusal(session, customer);
  }

  /** @param {Miss} miss */
  #finding({event, city}) {
    const type = nounOf(this.view.session, event);
    const where = this.view.session.hasOneCity ? '' : ` ${t('next.inCity', {city: this.view.session.cityName(city)})}`;
    const next = this.offer.value?.next;
    if (!next) {
      const isPlain = !event.paid && this.view.seatsWanted === 1;
      return {
        loading: t('next.looking'),
        loaded: t(isPlain ? 'next.noneFree' : 'next.noneBookable', {type, where}),
        failed: t('next.failed'),
      }[this.offer.state];
    }

    const time = whenBeside(next, event);
    if (haveSameTitle(next, event)) {
      return rich(next.title ? 'next.sameTitle' : 'next.sameType', {title: quoted(next), type, where, time});
    }
    const none = event.title && [rich('next.noRepeat', {title: quoted(event), where}), ' '];
    return [none, rich('next.other', {type, where, title: quoted(next) || t('next.untitled'), time})];
  }
}

/** @param {Captioned} event */
function quoted({title}) {
  return title && rich('next.quoted', {title: html`<bdi>${title}</bdi>`});
}
