// A customer's claims to seats that are not booked yet: holds, offers, and places on waiting lists.

import {caption, duration, kindOf} from './captions.js';
import {daysInFull} from './dates.js';
import {catchFocus, focusOn} from './input.js';
import {html} from './markup.js';
import {blockedIf, confirmation} from './parts.js';
import {eventOf, keyOf} from './words.js';

/** @typedef {import('./types.js').EventKey} EventKey */
/** @typedef {import('./types.js').Hold} Hold */
/** @typedef {import('./types.js').Wait} Wait */
/** @typedef {'row' | 'ticket'} Place Where a button stands. */

/** Claims is the part of the customer's view that joins and leaves lists, and books and releases holds. */
export class Claims {
  /** @type {{key: string, place: Place} | undefined} the list that is to be left, once that is confirmed */
  leaving = undefined;

  /** @type {import('./types.js').Handlers} */
  handlers = {
    join: (button) => this.#join(eventOf(button.value)),
    leave: (button) => {
      this.view.dropIntentions();
      this.leaving = {key: button.value, place: button.dataset.place};
    },
    confirm: () => this.leaving && this.#leave(this.leaving),
    take: (button) => this.#sendFromSide('Booking', 'POST', 'bookings', eventOf(button.value)),
    release: (button) => this.#sendFromSide('Releasing', 'DELETE', `holds/${button.value}`, eventOf(button.value)),
  };

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
  }

  /** @returns {Hold[]} */
  get holds() {
    return this.view.schedule.value?.holds ?? [];
  }

  /** @returns {Wait[]} */
  get waits() {
    return this.view.schedule.value?.waits ?? [];
  }

  /** @param {EventKey} event */
  holdOn(event) {
    return this.holds.find((hold) => keyOf(hold) === keyOf(event));
  }

  /** @param {EventKey} event */
  waitOn(event) {
    return this.waits.find((wait) => keyOf(wait) === keyOf(event));
  }

  /** stay withdraws the question about leaving, and returns the focus to the button that raised it. */
  stay() {
    const {leaving} = this;
    this.leaving = undefined;
    if (leaving) {
      focusOn(`[data-do=leave][data-place=${leaving.place}][value="${leaving.key}"]`);
    }
  }

  /** @param {EventKey} event */
  #join(event) {
    this.view.askedAt = keyOf(event);
    return this.view.send(`Joining the waiting list of ${this.view.label(event)}`, 'POST', 'waits', event);
  }

  /** @param {{key: string, place: Place}} leaving */
  async #leave({key, place}) {
    if (place === 'ticket') {
      await this.#sendFromSide('Leaving the waiting list of', 'DELETE', `waits/${key}`, eventOf(key));
      return;
    }

    this.view.askedAt = key;
    await this.view.send(`Leaving the waiting list of ${this.view.label(eventOf(key))}`, 'DELETE', `waits/${key}`);
    catchFocus(`.ev button[value="${key}"]`);
  }

  /**
   * @param {string} doing
   * @param {string} method
   * @param {string} path below the customer's
   * @param {EventKey} event
   */
  async #sendFromSide(doing, method, path, event) {
    this.view.askedAt = '';
    await this.view.send(`${doing} ${this.view.label(event)}`, method, path, method === 'POST' ? event : undefined);
    catchFocus('.bookings h2');
  }

  /** @param {EventKey} event */
  joinButton(event) {
    return this.#button('join', 'Join the waiting list', event);
  }

  /**
   * @param {EventKey} event
   * @param {Place} place
   */
  leaveButton(event, place) {
    const style = place === 'ticket' && html`class="quiet"`;
    return this.#button('leave', 'Leave the waiting list', event, html`${style} data-place="${place}"`);
  }

  /**
   * @param {string} name
   * @param {string} words
   * @param {EventKey} event
   * @param {unknown} [attributes]
   */
  #button(name, words, event, attributes) {
    return html`
      <button data-do="${name}" value="${keyOf(event)}" ${attributes} ${blockedIf(this.view.action.busy)}
        aria-label="${words}: ${this.view.label(event)}">${words}</button>`;
  }

  /**
   * standing says in a row of the listing what the customer has of the event.
   * @param {EventKey} event
   */
  standing(event) {
    const hold = this.holdOn(event);
    const wait = this.waitOn(event);
    if (hold) {
      return html`<span class="claim">${hold.offer ? 'Offered' : 'Held'}: ${this.#timeLeft(hold)}</span>`;
    }
    return wait && html`<span class="claim">${placeOf(wait)}</span>`;
  }

  /**
   * question asks before a place is given up, beside the button that was pressed.
   * @param {EventKey} event
   * @param {Place} place
   */
  question(event, place) {
    const wait = this.leaving?.key === keyOf(event) && this.leaving.place === place && this.waitOn(event);
    return wait && confirmation({
      title: `Give up position ${wait.position.toLocaleString('en')} on the waiting list?`,
      text: 'Joining again puts you at its end.',
      yes: 'Leave the list',
      blocked: this.view.action.busy,
    });
  }

  /**
   * timeLeft counts down. A hold is live until the cluster ends it, so its buttons stay when the time is over.
   * @param {Hold} hold
   */
  #timeLeft({expires}) {
    const seconds = (Date.parse(expires) - this.view.session.api.clock.now()) / 1000;
    const words = seconds >= 1 ? `${duration(seconds)} left` : 'ending now';
    return html`<time role="timer" datetime="${expires}">${words}</time>`;
  }

  renderHolds() {
    return this.#section('holds', 'Held seats', this.holds, (hold) => html`
      <p class="claim">${hold.offer ? 'Offered from the waiting list' : 'Held'}: ${this.#timeLeft(hold)}</p>
      <p class="row">
        ${this.#button('take', 'Book it', hold, html`class="main"`)}
        ${this.#button('release', 'Release it', hold, html`class="quiet"`)}
      </p>`);
  }

  renderWaits() {
    return this.#section('waits', 'Waiting lists', this.waits, (wait) => html`
      <p class="claim">${placeOf(wait)}</p>
      ${this.question(wait, 'ticket') || html`<p class="do">${this.leaveButton(wait, 'ticket')}</p>`}`);
  }

  /**
   * @template {import('./types.js').Captioned} T
   * @param {string} name
   * @param {string} heading
   * @param {T[]} claims
   * @param {(claim: T) => unknown} rest
   */
  #section(name, heading, claims, rest) {
    return claims.length > 0 && html`
      <section class="${name}" data-key="${name}">
        <div class="head"><h2>${heading}</h2><span class="soft">${claims.length}</span></div>
        <ul class="claims">${claims.map((claim) => html`
          <li data-key="${keyOf(claim)}">
            <p><b>${daysInFull(claim)}</b></p>
            ${caption(claim)}
            <p>${kindOf(this.view.session, claim)} <span class="id">${claim.eventID}</span></p>
            ${rest(claim)}
          </li>`)}
        </ul>
      </section>`;
  }
}

/** @param {Wait} wait */
function placeOf({position}) {
  return `Position ${position.toLocaleString('en')} on the waiting list`;
}
