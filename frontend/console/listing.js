// The events of a month as customers search them.

import {about, caption, demand} from './captions.js';
import {focusOn} from './input.js';
import {Load, always} from './load.js';
import {html} from './markup.js';
import {loaded, note, pastTag} from './parts.js';
import {pause} from './time.js';
import {
  canHaveEvents, count, day, daysOf, isPast, keyOf, monthName, monthOffset, readEvent, slots, today, types,
} from './words.js';

/** pageSize is the most that the REST interface allows, and more than three cities have in a month. */
const pageSize = 1000;

/** typingPause is how many milliseconds after a key the search follows. */
const typingPause = 200;

/** @typedef {import('./types.js').EventPage} EventPage */
/** @typedef {import('./types.js').Listed} Listed */
/** @typedef {(event: Listed) => {button: unknown, standing: unknown, below: unknown}} Extras What a view adds. */

const moreButton = html`<p><button data-do="more">Show more events</button></p>`;

const thisMonth = () => today().slice(0, 7);

export class Listing {
  /** @type {Record<string, string>} */
  filter = {eventType: '', city: '', month: '', available: ''};
  /** search is a part of a title or venue. It looks beyond the month. */
  search = '';
  showsEarlierDays = false;
  pages = 1;

  /** @type {Load<boolean, {month: string, pastMonth?: string}>} */
  opening = new Load(always, () => this.#findOpening());
  /** @type {Load<Record<string, string>, EventPage>} */
  events = new Load(() => this.#query(), (query, signal) => this.#loadPages(query, signal));

  /** @type {import('./types.js').Handlers} */
  handlers = {
    filter: (control) => {
      this.filter[control.name] = control.value;
      this.pages = 1;
    },
    search: async (form) => {
      await pause(typingPause);
      this.search = String(new FormData(form).get('q')).replaceAll('\t', ' ').trim();
      this.pages = 1;
    },
    clear: () => {
      this.search = '';
      focusOn('#search');
      /** @type {HTMLFormElement | null} */ (document.querySelector('form.search'))?.reset();
    },
    earlier: () => {
      this.showsEarlierDays = !this.showsEarlierDays;
    },
    more: () => {
      this.pages++;
      return this.events.refresh();
    },
    day: (button) => document.getElementById(button.value)?.scrollIntoView({behavior: 'smooth'}),
  };

  /** @param {import('./session.js').Session} session */
  constructor(session) {
    this.session = session;
  }

  /** @returns {string} */
  get month() {
    return this.filter.month || (this.opening.value?.month ?? thisMonth());
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.opening.once(signal);
    this.events.watch(400, signal);
  }

  /** @param {Extras} extras */
  render(extras) {
    const events = () => loaded(this.events, 'the events', (page) => {
      return this.search ? this.#found(page, extras) : this.#days(page, extras);
    });
    return html`${this.#question()}${this.#searchField()}${loaded(this.opening, 'the events', events)}`;
  }

  /** findOpening returns the month of the next event. If none is to come, it also finds a month that had one. */
  async #findOpening() {
    const coming = await this.session.api.get('/v1/events', {from: today(), limit: 1});
    if (coming.events.length > 0) {
      return {month: coming.events[0].date.slice(0, 7)};
    }

    const past = await this.session.api.get('/v1/events', {limit: 1});
    return {month: thisMonth(), pastMonth: past.events[0]?.date.slice(0, 7)};
  }

  /** dates returns the days that are listed. */
  #dates() {
    const from = this.month === thisMonth() && !this.showsEarlierDays ? today() : '';
    return daysOf(this.month).filter((date) => date >= from);
  }

  /** @returns {Record<string, string> | undefined} */
  #query() {
    const {eventType, city, available} = this.filter;
    const dates = this.#dates();

    /** @type {Record<string, string>} */
    const range = this.search ?
      {q: this.search, from: this.#searchFrom()} :
      {from: dates[0], until: dates[dates.length - 1]};
    return this.opening.value && {eventType, city, available, ...range};
  }

  /** searchFrom returns today, or the first day that was listed if the user has been looking back. */
  #searchFrom() {
    return [today(), this.#dates()[0]].sort()[0];
  }

  /**
   * @param {Record<string, string>} query
   * @param {AbortSignal} signal
   */
  async #loadPages(query, signal) {
    const {api} = this.session;
    /** @type {EventPage} */
    let all = await api.get('/v1/events', {...query, limit: pageSize}, signal);
    for (let pages = 1; all.next && pages < this.pages; pages++) {
      const page = await api.get('/v1/events', {...query, limit: pageSize, after: all.next}, signal);
      all = {events: all.events.concat(page.events), next: page.next};
    }
    return all;
  }

  #question() {
    const near = Array.from({length: 19}, (_, index) => monthOffset(this.month, index - 6));
    const months = [...new Set([...near, thisMonth()])].filter(canHaveEvents).sort();
    const plurals = Object.entries(types).map(([type, name]) => [type, `${name.toLowerCase()}s`]);
    const hasEarlierDays = this.month === thisMonth() && !today().endsWith('-01') && !this.search;
    const monthSelect = this.#select('month', 'Month', months.map((month) => [month, monthName(month)]));
    return html`
      <form class="ask-line" aria-label="Which events">
        Show ${this.#select('eventType', 'Event type', [['', 'all events'], ...plurals])}
        in ${this.#select('city', 'City', [['', 'all cities'], ...Object.entries(this.session.cities)])}
        in ${this.search ? html`<span data-key="any">any month</span>` : monthSelect},
        ${this.#select('available', 'Free seats', [['', 'full or not'], ['true', 'with a free seat']])}.
      </form>
      ${hasEarlierDays && html`
        <p class="soft" data-key="earlier">
          ${this.showsEarlierDays ? 'The whole month.' : 'From today.'}
          <button class="quiet" data-do="earlier">${this.showsEarlierDays ? 'Hide' : 'Show'} earlier days</button>
        </p>`}`;
  }

  #searchField() {
    return this.session.hasBoxOffice && html`
      <form class="search" role="search" data-key="search" data-input="search" data-submit="search">
        <label for="search">Search</label>
        <input id="search" type="search" name="q" value="${this.search}" placeholder="Title or venue" maxlength="200"
          autocomplete="off">
      </form>`;
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {string[][]} options values and titles
   */
  #select(name, label, options) {
    const chosen = name === 'month' ? this.month : this.filter[name];
    return html`
      <select name="${name}" aria-label="${label}" data-key="${name}" data-change="filter">
        ${options.map(([value, title]) => html`
          <option data-key="is ${value}" value="${value}" ${value === chosen && html`selected`}>${title}</option>`)}
      </select>`;
  }

  /**
   * @param {EventPage} page
   * @param {Extras} extras
   */
  #days({events, next}, extras) {
    // The days after an incomplete list are left out, because they would look empty.
    const dates = this.#dates().filter((date) => !next || date <= events[events.length - 1].date);
    const days = dates.map((date) => ({date, all: events.filter((event) => event.date === date)}));
    return html`
      <nav class="days" aria-label="Days of ${monthName(this.month)}">${days.map(dayButton)}</nav>
      ${events.length === 0 && this.#nothing()}
      ${days.filter(({all}) => all.length > 0).map((one) => this.#day(one, extras))}
      ${next && moreButton}`;
  }

  /**
   * @param {EventPage} page
   * @param {Extras} extras
   */
  #found({events, next}, extras) {
    const dates = [...new Set(events.map(({date}) => date))];
    const first = this.#searchFrom();
    const from = first === today() ? 'today' : monthName(first.slice(0, 7));
    const number = events.length === 0 ? 'No event' : `${next ? 'More than ' : ''}${count(events.length, 'event')}`;
    return html`
      <p class="found" data-key="found">
        <span role="status">${number} with that in title or venue, from ${from} on.</span>
        <button class="quiet" data-do="clear">Clear the search</button>
      </p>
      ${dates.map((date) => this.#day({date, all: events.filter((event) => event.date === date)}, extras))}
      ${next && moreButton}`;
  }

  /**
   * @param {{date: string, all: Listed[]}} events
   * @param {Extras} extras
   */
  #day({date, all}, extras) {
    return html`
      <section class="day" id="${date}" data-key="${date}">
        <h2>${day(date)}${this.search && html` <span class="small soft">${date.slice(0, 4)}</span>`}</h2>
        <div>${all.map((event) => this.#row(event, extras))}</div>
      </section>`;
  }

  #nothing() {
    const pastMonth = this.opening.value?.pastMonth;
    const part = this.#dates()[0].endsWith('-01') ? '' : 'the rest of ';
    return note({
      key: 'nothing',
      title: `There are no such events in ${part}${monthName(this.month)}.`,
      text: `Choose another month, city or type${this.session.role === 'manager' ? ', or add one' : ''}.`,
      buttons: pastMonth && pastMonth !== this.month && html`
        <button data-do="filter" name="month" value="${pastMonth}">Look back at ${monthName(pastMonth)}</button>`,
    });
  }

  /**
   * @param {Listed} event
   * @param {Extras} extras
   */
  #row(event, extras) {
    const {eventID, eventType, city, title, capacity, available} = event;
    const {slot} = readEvent(eventID);
    const {button, standing, below} = extras(event);
    const type = title ? types[eventType] : html`<b>${types[eventType]}</b>`;
    const free = html`<b>${available.toLocaleString('en')} free</b> of ${capacity.toLocaleString('en')}`;
    return html`
      <div class="ev ${!available && 'full'} ${isPast(eventID) && 'past'}" data-key="${keyOf(event)}">
        ${caption(event)}
        <span class="slot">${slotIcon(slot)}${slots[slot]}</span>
        <span class="what">
          <span>${type}, ${this.session.cityName(city)} ${pastTag(eventID)}</span>
          <span class="id">${eventID}</span>
        </span>
        <span class="seats">
          <span>${available ? free : html`<b>Full</b>, ${count(capacity, 'seat')}`}</span>
          <progress max="${capacity}" value="${capacity - available}" aria-hidden="true"></progress>
          ${standing || (demand(event) && html`<span class="small soft">${demand(event)}</span>`)}
        </span>
        ${about(event, this.session.api.clock.now())}
        ${button || html`<span></span>`}
      </div>
      ${below}`;
  }
}

/** @param {{date: string, all: Listed[]}} day */
function dayButton({date, all}) {
  const marks = slots.map((_, slot) => {
    const here = all.filter(({eventID}) => readEvent(eventID).slot === slot);
    return html`<i class="${here.length === 0 ? 'none' : here.every(({available}) => !available) && 'full'}"></i>`;
  });
  return html`
    <button data-key="${date}" data-do="day" value="${date}" aria-label="${day(date)}, ${count(all.length, 'event')}"
      ${all.length === 0 && html`disabled`}>
      <u>${day(date).slice(0, 2)}</u>${Number(date.slice(8))}
      ${marks}
    </button>`;
}

/** @param {number} slot */
function slotIcon(slot) {
  return html`<svg viewBox="0 0 25 12" aria-hidden="true">${slots.map((_, index) => html`
    <rect x="${index * 9}" y="${index === slot ? 0 : 10}" width="7" height="${index === slot ? 12 : 2}"/>`)}</svg>`;
}
