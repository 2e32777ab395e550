// The notices for the signed-in customer, both live and since the last visit.

import {appointment, labelOf, moment, subjectOf} from '../common/captions.js';
import {isLinked, linkedEvent} from './eventlink.js';
import {Failure, asFailure} from '../common/failure.js';
import {readChanges} from '../common/feed.js';
import {shortHash} from '../common/ids.js';
import {rich, t} from '../common/language.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {isOffer, withChange} from './notices.js';
import {wordsOf} from './noticewords.js';
import {blockedIf, loaded, withStop} from '../common/parts.js';
import {keyOf} from '../common/words.js';

/** mostNotices is how many notices are kept, and how many changes a browser without a cursor looks back. */
const mostNotices = 100;

/** pagesAtOnce bounds the pages of one load. A page covers 100,000 changes of anybody; the next load continues. */
const pagesAtOnce = 20;

/** @typedef {import('../common/feed.js').Cursor} Cursor */
/** @typedef {import('./notices.js').Notice} Notice */
/** @typedef {import('../common/types.js').Captioned} Captioned */
/**
 * @typedef {object} Unread
 * @property {Cursor} cursor
 * @property {Notice[]} notices
 * @property {number} changes how many of the customer's changes have been read, with or without a notice
 * @property {boolean} hasMore the next load has to continue
 * @property {string} [gap] the cursor after which changes are missing, as JSON
 */

/**
 * News shows each notice until the customer has dismissed it. Between visits the browser keeps only a cursor for each
 * customer, before the first notice that is not dismissed. So its storage says nothing about anybody's seats.
 */
export class News {
  /** @type {Set<string | undefined>} keys of notices and gaps */
  #dismissed = new Set();
  /** @type {Map<string, Captioned>} by key; a removed event cannot be asked for its caption any more */
  #captions = new Map();

  /** @type {Load<string, Unread>} */
  unread = new Load(() => this.#customer(), (customer, signal, previous) => this.#load(customer, signal, previous));

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
    this.session = view.session;
  }

  /**
   * remember notes the captions of events that the customer has.
   * @param {Captioned[]} events
   */
  remember(events) {
    for (const event of events) {
      this.#captions.set(keyOf(event), event);
    }
  }

  dismiss() {
    const unread = this.unread.value;
    if (unread) {
      this.#dismissed = new Set([...this.#dismissed, unread.gap, ...unread.notices.map(({key}) => key)]);
      this.#store(unread.cursor);
    }
  }

  #customer() {
    const {role, user} = this.session;
    return role === 'customer' ? user : undefined;
  }

  /**
   * @param {string} customer
   * @param {AbortSignal} signal
   * @param {Unread} [previous]
   * @returns {Promise<Unread>}
   */
  async #load(customer, signal, previous) {
    const query = {filter: {customerID: customer}, last: mostNotices};
    let cursor = previous?.cursor ?? this.#stored();
    let {notices, gap} = this.#pending(previous);
    let count = previous?.changes ?? 0;
    let hasMore;

    for (let pages = 1; ; pages++) {
      const read = await readChanges(this.session.api, {...query, cursor}, signal);
      if (read.isFresh && cursor) {
        gap = JSON.stringify(cursor);
      }

      // A change that is read again makes its notices again, since replaying an earlier one may withdraw them.
      const again = new Set(read.changes.map(({id, time}) => `${id} ${time}`));
      const others = notices.filter(({key}) => !again.has(key.replace(/ \d+$/, '')));
      notices = read.changes.reduce((all, change) => withChange(all, change, customer), others).slice(-mostNotices);
      count += read.changes.length + Number(read.isFresh && Boolean(cursor));
      ({cursor, hasMore} = read);
      if (!hasMore || pages === pagesAtOnce) {
        break;
      }
    }

    await this.#findCaptions(notices, signal);
    if (notices.length === 0 && !gap) {
      this.#store(cursor);
    }
    return {cursor, notices, changes: count, hasMore, gap};
  }

  /**
   * pending returns what is not dismissed.
   * @param {Unread} [unread]
   */
  #pending(unread) {
    const notices = unread?.notices.filter(({key}) => !this.#dismissed.has(key)) ?? [];
    return {notices, gap: this.#dismissed.has(unread?.gap) ? undefined : unread?.gap};
  }

  /**
   * findCaptions looks up the titles and times of the notices' events, because changes have only IDs. If that fails, a
   * notice is shown without them.
   * @param {Notice[]} notices
   * @param {AbortSignal} signal
   */
  async #findCaptions(notices, signal) {
    for (const event of notices.flatMap((notice) => [notice.event, notice.target ?? [], notice.others ?? []].flat())) {
      if (this.#captions.has(keyOf(event))) {
        continue;
      }

      const {eventType, eventID} = event;
      const page = await this.session.api.get('/v1/events', {eventType, eventID}, signal).catch(asFailure);
      if (page instanceof Failure) {
        return;
      }
      this.remember([event, ...page.events]);
    }
  }

  /**
   * storageKey includes the page's path, because one host may serve several clusters. It outlasts a sign-out, so it
   * doesn't show the user's ID.
   */
  #storageKey() {
    return `dems-news ${location.pathname} ${shortHash(this.session.user)}`;
  }

  /** plainKey is where releases up to 0.12.0 have stored the cursor. */
  #plainKey() {
    return `dems-news ${location.pathname} ${this.session.user}`;
  }

  /** @returns {Cursor | undefined} */
  #stored() {
    try {
      const stored = localStorage.getItem(this.#storageKey()) ?? localStorage.getItem(this.#plainKey());
      const [cluster, position] = stored?.split(' ') ?? [];
      return /^\d{1,15}(\.\d{1,9})?(-[0-9a-f]{8}([0-9a-f]{12})?)?$/.test(position) ? {cluster, position} : undefined;
    } catch {
      return undefined; // the browser forbids storage
    }
  }

  /** @param {Cursor} cursor */
  #store({cluster, position}) {
    try {
      if (!this.session.api.ended.aborted) {
        localStorage.setItem(this.#storageKey(), `${cluster} ${position}`);
        localStorage.removeItem(this.#plainKey());
      }
    } catch {
      // Without storage, the next visit shows the newest notices again.
    }
  }

  /** render always has the live region: screen readers announce only what enters one that exists. */
  render() {
    const {notices, gap} = this.#pending(this.unread.value);
    const list = (notices.length > 0 || gap) && html`
      <div class="note">
        <ul tabindex="0" aria-label="${t('notice.label')}">
          ${notices.reverse().map((notice) => this.#line(notice))}
          ${gap && html`
            <li data-key="gap">
              <b>${t('notice.gap')}</b>
              ${t('notice.gapCause')}
            </li>`}
        </ul>
        <p class="row">
          <button data-do="read">${t('notice.dismiss')}</button>
          ${notices.length > 1 && html`<span class="soft">${t('notice.number', {number: notices.length})}</span>`}
        </p>
      </div>`;

    return this.#customer() && html`
      <div class="news" data-key="news" role="log" aria-label="${t('notice.updates')}">${list}</div>
      ${this.unread.failure && loaded(this.unread, t('load.notices'), () => false)}`;
  }

  /** @param {Notice} notice */
  #line(notice) {
    const {key, time, event, expires} = notice;
    const [headline, cause] = wordsOf(notice, this.session.hidesIDs);
    const hold = isOffer(notice) && this.view.claims.holdOn(event);
    const isBookable = hold && !hold.orderID && !this.view.needsShop(hold) && !isLinked(hold); // its page has a button
    const needsTypes = hold && this.view.claims.types.areNeeded(hold);
    const book = hold && t(needsTypes ? 'event.chooseTypes' : 'notice.book', {count: hold.seats ?? 1});
    const tickets = notice.keepsTickets ? 'notice.ticketsKept' : 'notice.ticketsVoid';
    const zone = this.session.zoneAt(event);
    const moments = isOffer(notice) && expires ?
      rich('notice.deadline', {time: html`<time datetime="${expires}">${moment(expires, zone)}</time>`}) :
      html`<time class="small soft" datetime="${time}">${t('notice.posted', {time: moment(time, zone)})}</time>`;

    return html`
      <li data-key="${key}">
        <b>${headline}</b>
        ${withStop(this.#subject(notice))} ${cause}
        ${notice.target && t(tickets)}
        ${moments}
        ${isBookable && html`
          <button class="${!needsTypes && !linkedEvent() && 'main'}" data-do="accept" value="${keyOf(event)}"
            ${blockedIf(this.view.action.busy)}>${book}</button>`}
      </li>`;
  }

  /** @param {Notice} notice */
  #subject({event, others = [], target, former}) {
    const known = (/** @type {Captioned} */ one) => ({...this.#captions.get(keyOf(one)), ...one});
    const label = (/** @type {Captioned} */ one) => labelOf(this.session, known(one));

    if (former) {
      const subject = subjectOf(this.session, known(event));
      return t('notice.nowAndBefore', {event: subject, now: appointment(event), before: appointment(former)});
    }
    if (target) {
      return t('notice.fromTo', {from: label(event), to: label(target)});
    }
    return [event, ...others].map(label).join('; ');
  }
}
