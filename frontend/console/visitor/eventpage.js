// The page of one event, which its link opens.

import {bookingAt} from './bookings.js';
import {placeOf, salesWindow, timesOf} from '../common/captions.js';
import {choicesFor} from './choices.js';
import {daysSpelledOut} from '../common/dates.js';
import {description} from './description.js';
import {linkedEvent} from './eventlink.js';
import {unfinishedKey} from './intent.js';
import {t} from '../common/language.js';
import {html} from '../common/markup.js';
import {loaded, note, outcome, pastTag} from '../common/parts.js';
import {seatsLeft} from './row.js';
import {tab} from '../common/storage.js';
import {keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Listed} Listed */

/**
 * @typedef {object} Parts What the view has rendered for either kind of page.
 * @property {unknown} answer the choice of seats, or a rejection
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

  /** @returns {string | undefined} nothing unless the page shows an event */
  get heading() {
    const event = linkedEvent() && this.view.listing.events.value?.events[0];
    return event && (event.title ?? this.session.typeLabel(event.eventType));
  }

  /** share hands the page's address to another app, or to the clipboard. */
  async #share() {
    const address = location.href;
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
    const bookings = view.schedule.value?.bookings ?? [];
    const hasOthers = [...bookings, ...view.claims.holds, ...view.claims.waits].some((one) => !view.concerns(one));
    const show = (/** @type {import('../common/types.js').EventPage} */ {events: [event]}) => {
      return event ? this.#event(event, parts) : html`
        <h1 tabindex="-1">${t('event.notFound')}</h1>
        <p>${t('event.notFoundCause')}</p>
        ${view.news.render()}${parts.answer}${view.action.state !== 'refused' && outcome(view.action)}`;
    };

    return html`
      <article class="event" data-key="event">
        <p class="back"><a href="#events">${t(hasOthers ? 'event.allAndOwn' : 'event.all')}</a></p>
        ${loaded(view.listing.events, t('load.event'), show)}
      </article>`;
  }

  /**
   * @param {Listed} event
   * @param {Parts} parts
   */
  #event(event, {answer, invitation, isEvident}) {
    const {view, session} = this;
    const times = timesOf(event) && html`<span class="times">${timesOf(event)}</span>`;
    const place = placeOf(session, event);
    const sales = salesWindow(session.withClosing(event), session.api.clock.now());
    // After a cancellation, or a booking of another event, the page has no seats that could show the outcome.
    const needsNoWords = isEvident && (view.action.state === 'sending' || this.#isInvolvedIn(event));

    return html`
      <header data-key="header">
        <h1 tabindex="-1"><bdi>${this.heading}</bdi></h1>
        <p class="when"><b>${daysSpelledOut(event)}</b> ${times} ${pastTag(event)}</p>
        ${place && html`<p>${place}</p>`}
        ${session.showsIDOf(event) && html`<p class="id">${event.eventID}</p>`}
      </header>
      ${view.news.render()}
      <div class="booking" data-key="booking">
        ${this.#ownSeats(event)}
        ${this.#offer(event)}
        ${answer}
        ${view.action.state !== 'refused' && html`
          <div class="result ${needsNoWords && 'gone'}" data-key="result">${outcome(view.action)}</div>`}
        ${sales && html`<p class="small soft" data-key="sales">${sales}</p>`}
      </div>
      ${event.description && html`<div class="prose" data-key="description">${description(event.description)}</div>`}
      <footer data-key="footer">
        <p class="row sharing">
          <button class="quiet" data-do="share">${t('event.share')}</button>
          <span role="status">${this.#shared.address === location.href && this.#shared.outcome}</span>
        </p>
        ${invitation}
      </footer>`;
  }

  /** @param {Listed} event */
  #isInvolvedIn(event) {
    const {view} = this;
    return Boolean(view.bookingOf(event) ?? view.claims.holdOn(event) ?? view.claims.waitOn(event));
  }

  /** @param {Listed} event */
  #ownSeats(event) {
    const {view} = this;
    const booking = view.bookingOf(event);
    const failure = view.schedule.failure && loaded(view.schedule, t('load.bookings'), () => false);
    const order = view.order.isOpen && view.order.render();
    return [failure, booking && bookingAt(view, booking), order, view.claims.renderHolds(), view.claims.renderWaits()];
  }

  /**
   * offer shows the seats that are left, and the way to them. A guest who has seats or waits for some has her own
   * buttons instead.
   * @param {Listed} event
   */
  #offer(event) {
    const {view} = this;
    const isInvolved = this.#isInvolvedIn(event);
    if (isInvolved) {
      tab.set(unfinishedKey, undefined);
    }
    if (isInvolved && !view.swapping) {
      return false;
    }

    const isUnfinished = view.schedule.value && tab.get(unfinishedKey) === keyOf(event);
    return html`
      ${isUnfinished && note({key: 'unfinished', title: t('event.unfinished'), text: t('event.unfinishedAdvice')})}
      <div class="ev" data-key="${keyOf(event)}">
        ${seatsLeft(event, false)}
        ${!view.chooser.event && choicesFor(view, event)}
      </div>`;
  }
}
