// The events of one day in the door's city, a page at a time.

import {appointment, headingOf, timeAndPlace} from '../common/captions.js';
import {dayInFull, firstDayFrom, hasSeveralDays, timeOf} from '../common/dates.js';
import {holdsTicketCode} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {hasPaused, searchIn} from '../common/search.js';
import {firstDate, keyOf, lastDate} from '../common/words.js';

const pageSize = 20;

/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {import('../common/types.js').EventPage & {later?: string}} Page later is the next day with events. */
/** @typedef {{date: string, q: string, after: string | undefined}} Question */

export class Picker {
  /** #date is empty for today, whenever that is. */
  #date = '';
  #search = '';
  #wasScanned = false;
  /** @type {string[]} where each page after the first begins, up to the one that is shown */
  #cursors = [];

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    date: (input) => input.validity.valid && this.#show(input.value),
    later: (button) => {
      this.#show(button.value);
      focusOn('h1');
    },
    search: async (input) => {
      if (await hasPaused(input)) {
        this.#find(input);
      }
    },
    find: (form) => this.#find(form.elements.q),
    page: (button) => {
      this.#cursors = button.value ? [...this.#cursors, button.value] : this.#cursors.slice(0, -1);
      focusOn('h1');
    },
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {() => boolean} isShown
   */
  constructor(session, isShown) {
    this.session = session;
    /** @type {Load<Question, Page>} */
    this.page = new Load(
      () => (isShown() ? {date: this.date, q: this.#search, after: this.#cursors.at(-1)} : undefined),
      (question, signal) => this.#load(question, signal));
  }

  /** @returns {string} */
  get date() {
    return this.#date || this.session.today;
  }

  /** @param {string} date */
  #show(date) {
    this.#date = date;
    this.#cursors = [];
  }

  /** @param {HTMLInputElement} input */
  #find(input) {
    this.#wasScanned ||= holdsTicketCode(input.value);

    const text = searchIn(input, this.#search);
    if (text !== this.#search) {
      this.#search = text;
      this.#cursors = [];
      this.#wasScanned = false;
    }
  }

  /**
   * @param {Question} question
   * @param {AbortSignal} signal
   * @returns {Promise<Page>}
   */
  async #load({date, q, after}, signal) {
    const {api, homeCity: city} = this.session;
    const query = {city, q, from: date};
    const {events, next} = await api.get('/v1/events', {...query, until: date, limit: pageSize, after}, signal);
    if (events.length > 0 || after) {
      return {events, next};
    }

    const coming = await api.get('/v1/events', {...query, limit: 1}, signal);
    return {events, later: coming.events[0] && firstDayFrom(coming.events[0], date)};
  }

  /** @param {(event: Listed) => unknown} buttonFor */
  render(buttonFor) {
    return html`
      <form class="which" data-submit="find" data-key="which" role="search">
        <p>
          <label class="lab" for="door-search">Title or venue</label>
          <input id="door-search" name="q" type="search" value="${this.#search}" maxlength="100" autocomplete="off"
            data-input="search">
        </p>
        <p>
          <label class="lab" for="door-day">Day</label>
          <input id="door-day" type="date" value="${this.date}" min="${firstDate}" max="${lastDate}" data-change="date">
        </p>
        <button hidden>Search</button>
      </form>
      <p data-key="scanned" role="status">${this.#wasScanned && 'Choose an event before you scan tickets.'}</p>
      <div class="head" data-key="day">
        <h2>${this.date === this.session.today && 'Today, '}${dayInFull(this.date)}</h2>
        <span class="soft">${this.session.cityName(this.session.homeCity)}</span>
      </div>
      ${loaded(this.page, 'the events', (page) => this.#list(page, buttonFor))}`;
  }

  /**
   * @param {Page} page
   * @param {(event: Listed) => unknown} buttonFor
   */
  #list({events, next, later}, buttonFor) {
    const rows = events.map((event) => html`
      <li data-key="${keyOf(event)}">
        <p>
          <b><bdi>${headingOf(this.session, event)}</bdi></b>
          <span class="soft">${this.#timeAndPlace(event)}</span>
        </p>
        <p class="soft">${turnout([event])}</p>
        ${buttonFor(event)}
      </li>`);

    const none = this.#search ? 'No events on this day match your search.' : 'There are no events on this day.';
    return html`
      ${rows.length > 0 ? html`<ul class="candidates">${rows}</ul>` : html`<p class="soft" role="status">${none}</p>`}
      <p class="buttons" data-key="pages">
        ${later && html`<button data-do="later" value="${later}">Show ${dayInFull(later)}</button>`}
        ${this.#cursors.length > 0 && html`<button data-do="page" data-key="earlier">Earlier events</button>`}
        ${next && html`<button data-do="page" data-key="next" value="${next}">Later events</button>`}
      </p>`;
  }

  /**
   * timeAndPlace includes the date if the event is on other days too, so that its times aren't taken for this day's.
   * @param {Listed} event
   */
  #timeAndPlace(event) {
    const hasOtherDays = event.date < this.date || hasSeveralDays(event);
    return hasOtherDays ? appointment(event) : timeAndPlace({...event, startTime: timeOf(event)});
  }
}

/**
 * turnout counts the guests of some events: 12 of 300 inside, 2 checked out.
 * @param {import('../common/types.js').Seats[]} events
 */
export function turnout(events) {
  const checkedIn = events.reduce((sum, event) => sum + (event.checkedIn ?? 0), 0);
  const booked = events.reduce((sum, event) => sum + event.booked, 0);
  const inside = events.reduce((sum, event) => sum + (event.inside ?? 0), 0);
  const out = checkedIn > inside && `, ${(checkedIn - inside).toLocaleString('en')} checked out`;
  return html`<b>${inside.toLocaleString('en')}</b> of ${booked.toLocaleString('en')} inside${out}`;
}
