// The events of a month as customers search them.

import {readEvents} from '../common/browse.js';
import {about, caption, demand, nounOf} from '../common/captions.js';
import {firstDayFrom, hasSeveralDays, isPast, slotOf, timeOf, when} from '../common/dates.js';
import {focusOn} from '../common/input.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded, note, pastTag} from '../common/parts.js';
import {freeIn} from '../common/seats.js';
import {pause} from '../common/time.js';
import {canHaveEvents, count, day, daysOf, defaultTypes, keyOf, monthName, monthOffset, slots, today} from '../common/words.js';

/** typingPause is how many milliseconds after a key the search follows. */
const typingPause = 200;

/** @typedef {import('../common/types.js').EventPage} EventPage */
/** @typedef {import('../common/types.js').Listed} Listed */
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
  events = new Load(() => this.#query(), (query, signal) => readEvents(this.session.api, query, signal, this.pages));

  /** @type {import('../common/types.js').Handlers} */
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

  /** @param {import('../common/session.js').Session} session */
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
      return {month: firstDayFrom(coming.events[0], today()).slice(0, 7)};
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

  #question() {
    const near = Array.from({length: 19}, (_, index) => monthOffset(this.month, index - 6));
    const months = [...new Set([...near, thisMonth()])].filter(canHaveEvents).sort();
    // Only the plurals of the default labels are known.
    const plurals = this.session.types.map(([eventType, label]) => {
      return [eventType, label === defaultTypes[eventType] ? `${nounOf(this.session, {eventType})}s` : label];
    });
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
    const byDay = groupByDay(events, this.#dates()[0]);
    const last = [...byDay.keys()].at(-1) ?? '';
    const dates = this.#dates().filter((date) => !next || date <= last);
    const days = dates.map((date) => ({date, all: byDay.get(date) ?? []}));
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
    const first = this.#searchFrom();
    const from = first === today() ? 'today' : monthName(first.slice(0, 7));
    const number = events.length === 0 ? 'No event' : `${next ? 'More than ' : ''}${count(events.length, 'event')}`;
    return html`
      <p class="found" data-key="found">
        <span role="status">${number} with that in title or venue, from ${from} on.</span>
        <button class="quiet" data-do="clear">Clear the search</button>
      </p>
      ${[...groupByDay(events, first)].map(([date, all]) => this.#day({date, all}, extras))}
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
        <div>${all.map((event) => this.#row(event, date, extras))}</div>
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
   * @param {string} date under which it is listed
   * @param {Extras} extras
   */
  #row(event, date, extras) {
    const {eventID, eventType, city, title, booked, held = 0} = event;
    const available = freeIn(event);
    const capacity = booked + held + available; // categories may leave some seats unsold
    const {button, standing, below} = extras(event);
    const label = this.session.typeLabel(eventType);
    const type = title ? label : html`<b>${label}</b>`;
    const time = timeOf(event);
    const days = (hasSeveralDays(event) || event.date !== date) && html`<b class="lasts">${when(event)}</b>`;
    const free = html`<b>${available.toLocaleString('en')} free</b> of ${capacity.toLocaleString('en')}`;
    return html`
      <div class="ev ${!available && 'full'} ${isPast(event) && 'past'}" data-key="${keyOf(event)}">
        ${caption(event)}
        <span class="slot">${time && [slotIcon(slotOf(event)), time]}</span>
        <span class="what">
          <span>${type}, ${this.session.cityName(city)} ${pastTag(event)}${days}</span>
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

/**
 * groupByDay has each event once: one that has begun before the list stands under the list's first day.
 * @param {Listed[]} events
 * @param {string} from
 */
function groupByDay(events, from) {
  /** @type {Map<string, Listed[]>} */
  const days = new Map();
  for (const event of events) {
    const date = firstDayFrom(event, from);
    const all = days.get(date) ?? [];
    all.push(event);
    days.set(date, all);
  }
  return days;
}

/** @param {{date: string, all: Listed[]}} day */
function dayButton({date, all}) {
  const marks = slots.map((_, slot) => {
    const here = all.filter((event) => slotOf(event) === slot);
    return html`<i class="${here.length === 0 ? 'none' : here.every((event) => !freeIn(event)) && 'full'}"></i>`;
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
