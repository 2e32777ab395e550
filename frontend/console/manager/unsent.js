// The guests whose email has not been delivered yet.

import {moment} from '../common/captions.js';
import {nameOf} from './eventnames.js';
import {guestLine} from '../common/guestline.js';
import {cityOf} from '../common/ids.js';
import {html} from '../common/markup.js';
import {Pager, pageButtons, pageSize} from './pager.js';
import {loaded} from '../common/parts.js';
import {paces} from '../common/polling.js';
import {eventOf, keyOf} from '../common/words.js';

/**
 * @typedef {import('../common/types.js').EventKey & {customerID: string, kind: string, title?: string, state: string,
 *   since: string}} Message
 */

/** @type {Record<string, string>} the kinds that aren't simply tickets */
const subjects = {
  offer: 'Waiting-list offer',
  dropped: 'Removed from the waiting list',
  moved: 'Moved tickets',
  cancelled: 'Cancelled tickets',
  removed: 'Cancelled event',
  changed: 'New time or venue',
  announcement: 'Message from a manager',
};

/** @type {Record<string, string>} */
const states = {
  waiting: 'waiting to be sent',
  refused: 'rejected by the mail server and being retried',
  undeliverable: 'waiting for a correct address',
};

const missedAdvice = 'The offer expired before its email could be sent. This guest is no longer on the waiting list, ' +
  'and won’t be told, so you need to contact them.';

/** Unsent lists the messages about one event, or about all events of the manager's city. */
export class Unsent {
  /** @type {Map<string, string>} by key; empty for an event that has been removed */
  #eventNames = new Map();

  /** @type {Pager<{messages: Message[]}>} */
  pager = new Pager(() => true, ({after}, signal) => this.#read(after, signal), ({messages}) => messages);

  /** @type {import('../common/types.js').Handlers} */
  handlers = {unsentPage: (button) => this.pager.turn(button)};

  /**
   * @param {import('../common/session.js').Session} session
   * @param {string} [key] of the event
   */
  constructor(session, key) {
    this.session = session;
    this.key = key;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.pager.page.watch(paces.mail, signal);
  }

  /**
   * @param {string | undefined} after
   * @param {AbortSignal} signal
   */
  async #read(after, signal) {
    const {session, key} = this;

    // A response can be short or empty although more follow, so one page here can need several.
    /** @type {{messages: Message[], next?: string}} */
    const page = {messages: [], next: after};
    do {
      const query = {...(key && eventOf(key)), after: page.next};
      const {messages, next} = await session.api.get('/v1/mail/unsent', query, signal);
      page.messages.push(...messages);
      page.next = next;
    } while (page.next && page.messages.length < pageSize);

    for (const message of key ? [] : this.#inCity(page.messages)) {
      if (!this.#eventNames.has(keyOf(message))) {
        const {events: [event]} = await session.api.get('/v1/events', eventOf(keyOf(message)), signal);
        this.#eventNames.set(keyOf(message), event ? nameOf(session, event) : '');
      }
    }
    return page;
  }

  /** @param {Message[]} messages */
  #inCity(messages) {
    return messages.filter(({eventID}) => cityOf(eventID) === this.session.homeCity);
  }

  /** @param {string[]} unreachable customers without a working address, who may have no message either */
  render(unreachable = []) {
    return loaded(this.pager.page, 'the unsent email', (page) => {
      const messages = this.#inCity(page.messages);
      const listed = new Set(messages.map(({customerID}) => customerID));
      const others = page.cursors.length > 0 ? [] : unreachable.filter((id) => !listed.has(id));
      const lines = [
        ...others.map((id) => guestLine(this.session, id, ['No working email address'])),
        ...messages.map((message) => this.#line(message)),
      ];
      const isOnlyPage = !page.next && page.cursors.length === 0;
      const nothing = isOnlyPage ? 'No email is waiting to be sent.' : 'This page has only email for other cities.';
      return html`
        <ul class="owned untold" data-key="untold">${lines.map((line) => html`<li>${line}</li>`)}</ul>
        ${lines.length === 0 && html`<p class="soft small" data-key="nothing">${nothing}</p>`}
        ${pageButtons(page, {handler: 'unsentPage', between: `Page ${page.cursors.length + 1}`})}`;
    });
  }

  /** @param {Message} message */
  #line(message) {
    const {customerID, kind, title, state, since} = message;
    const event = !this.key && (this.#eventNames.get(keyOf(message)) || title || 'A removed event');
    const isMissed = state === 'missed';
    const facts = isMissed ?
      ['Missed a waiting-list offer'] :
      [subjects[kind] ?? 'Tickets', `${states[state] ?? state} since ${moment(since, this.session.homeZone)}`];
    return [
      guestLine(this.session, customerID, facts),
      event && html`<p class="small"><bdi>${event}</bdi></p>`,
      isMissed && html`<p class="small missed">${missedAdvice}</p>`,
    ];
  }
}
