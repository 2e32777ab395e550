// The page of one event, which its link opens.

import {bookingAt} from './bookings.js';
import {placeOf, salesWindow, timesOf} from '../common/captions.js';
import {choicesFor} from './choices.js';
import {daysSpelledOut} from '../common/dates.js';
import {description} from './description.js';
import {isLinked, linkedEvent} from './eventlink.js';
import {unfinishedKey} from './intent.js';
import {t} from '../common/language.js';
import {withSignIn} from './invitation.js';
import {html} from '../common/markup.js';
import {loaded, note, outcome, pastTag} from '../common/parts.js';
import {seatsLeft} from './row.js';
import {freeIn, seatsIn} from '../common/seats.js';
import {tab} from '../common/storage.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Captioned} Captioned */

/**
 * @typedef {object} Parts What the view has rendered for either kind of page.
 * @property {unknown} chooser
 * @property {unknown} refusal
 * @property {unknown} invitation for somebody who can't book yet
 * @property {boolean} isEvident a list of the customer's seats makes the outcome of the last request clear
 */

/** EventPage has one prominent button, which does the next thing that the guest can do about the event. */
export class EventPage {
  #shared = {address: '', outcome: ''};

  /** @type {import('../common/types.js').Handlers} */
  handlers = {share: () => this.#share()};

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
    this.session = view.session;
  }

  /**
   * linked returns the event. Until that has loaded, the guest's own seats supply its details, so that a busy server
   * can't keep her from her tickets.
   * @returns {Captioned | undefined}
   */
  get #linked() {
    const page = this.view.listing.events.value;
    return linkedEvent() && (page ? page.events[0] : this.view.ownEvents.find(isLinked));
  }

  /** @returns {string | undefined} nothing unless the page shows an event */
  get heading() {
    const event = this.#linked;
    return event && (event.title ?? this.session.typeLabel(event.eventType));
  }

  /** share hands the page's address to another app, or to the clipboard. */
  async #share() {
    const address = plainAddress();
    try {
      if (navigator.share) {
        await navigator.share({url: address});
      } else {
        await navigator.clipboard.writeText(address);
        this.#shared = {address, outcome: t('event.copied')};
      }
    } catch {
      this.#shared = {address, outcome: t('event.copy', {address})};
    }
  }

  /** @param {Parts} parts */
  render(parts) {
    const {view} = this;
    const event = this.#linked;
    const {events} = view.listing;
    const hasOthers = !view.ownEvents.every(isLinked);
    const notFound = () => !event && html`
      <h1 tabindex="-1">${t('event.notFound')}</h1><p>${t('event.notFoundCause')}</p>`;

    return html`
      <article class="event" data-key="event">
        <p class="back"><a href="#events">${t(hasOthers ? 'event.allAndOwn' : 'event.all')}</a></p>
        ${(!event || events.failure) && loaded(events, t('load.event'), notFound)}
        ${event ? this.#event(event, parts) : [view.news.render(), parts.refusal || outcome(view.action)]}
      </article>`;
  }

  /**
   * @param {Captioned} event
   * @param {Parts} parts
   */
  #event(event, {chooser, refusal, invitation, isEvident}) {
    const {view, session} = this;
    const times = timesOf(event) && html`<span class="times">${timesOf(event)}</span>`;
    const place = placeOf(session, event);
    const sales = salesWindow(session, event);
    // After a cancellation, or a booking of another event, the page has no seats that could show the outcome.
    const needsNoWords = isEvident && (view.action.state === 'sending' || this.#isInvolvedIn(event));

    return html`
      <header data-key="header">
        <h1 tabindex="-1"><bdi>${this.heading}</bdi></h1>
        <p class="when"><b>${daysSpelledOut(event)}</b> ${times} ${pastTag(session, event)}</p>
        ${place && html`<p>${place}</p>`}
        ${session.showsIDOf(event) && html`<p class="id">${event.eventID}</p>`}
      </header>
      <div class="booking" data-key="booking">
        ${this.#ownSeats(event)}
        ${this.#offer(event)}
        ${chooser}${refusal}
        ${view.action.state !== 'refused' && html`
          <div class="result ${needsNoWords && 'gone'}" data-key="result">${outcome(view.action)}</div>`}
        ${sales && html`<p class="small soft" data-key="sales">${sales}</p>`}
      </div>
      ${view.news.render()}
      ${event.description && html`<div class="prose" data-key="description">${description(event.description)}</div>`}
      <footer data-key="footer">
        <p class="row sharing">
          <button class="quiet" data-do="share">${t('event.share')}</button>
          <span role="status">${this.#shared.address === plainAddress() && this.#shared.outcome}</span>
        </p>
        ${invitation}
      </footer>`;
  }

  /** @param {Captioned} event */
  #isInvolvedIn(event) {
    const {view} = this;
    return Boolean(view.bookingOf(event) ?? view.claims.holdOn(event) ?? view.claims.waitOn(event));
  }

  /** @param {Captioned} event */
  #ownSeats(event) {
    const {view} = this;
    const booking = view.bookingOf(event);
    const failure = view.schedule.failure && loaded(view.schedule, t('load.bookings'), () => false);
    const order = view.order.seatsOf(event) > 0 ? view.order.render() : this.#otherOrder();
    return [failure, booking && bookingAt(view, booking), order, view.claims.renderHolds(), view.claims.renderWaits()];
  }

  /** otherOrder points to an open order with other events, whose own button would book those. */
  #otherOrder() {
    const {order: {holds}, claims} = this.view;
    return holds.length > 0 && html`
      <p data-key="other order">
        <b>${t('seats.held', {count: seatsIn(holds)})}</b>, ${claims.timeLeft(holds[0])}.
        <a href="#events">${t('order.goTo')}</a>
      </p>`;
  }

  /**
   * offer shows the seats that are left, and the way to them. A guest who has seats or waits for some has her own
   * buttons instead.
   * @param {Captioned} event
   */
  #offer(event) {
    const {view} = this;
    const isInvolved = this.#isInvolvedIn(event);
    if (isInvolved) {
      tab.set(unfinishedKey, undefined);
    }
    const listed = view.listing.events.value?.events[0];
    if (!listed || (isInvolved && !view.swapping)) {
      return false;
    }

    const isUnfinished = view.schedule.value && tab.get(unfinishedKey) === keyOf(event);
    // The button in the message with an offer leads here, often in a browser where the guest isn't signed in.
    const isHeldOut = Boolean(listed.held) && freeIn(listed) === 0;
    const mayHaveOffer = this.session.isStranger && this.session.hasOpenSignIn && isHeldOut;
    return html`
      ${mayHaveOffer && html`<p data-key="offered">${withSignIn('event.offered', 'event.signInToConfirm')}</p>`}
      ${isUnfinished && note({key: 'unfinished', title: t('event.unfinished'), text: t('event.unfinishedAdvice')})}
      <div class="ev" data-key="${keyOf(event)}">
        ${seatsLeft(listed, false)}
        ${!view.chooser.event && choicesFor(view, listed)}
      </div>`;
  }
}

/** plainAddress returns the page's address without its query, which can have a newsletter's tracking parameters. */
function plainAddress() {
  return location.origin + location.pathname + location.hash;
}
