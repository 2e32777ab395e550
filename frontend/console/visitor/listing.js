// The programme: the coming events or those of a month, as customers search them, a page at a time.

import {firstDayFrom, slotOf} from '../common/dates.js';
import {linkedEvent} from './eventlink.js';
import {Failure, asFailure} from '../common/failure.js';
import {groupBy} from '../common/groups.js';
import {focusOn} from '../common/input.js';
import {keyOf, linkTo} from '../common/keys.js';
import {rich, t} from '../common/language.js';
import {Load} from '../common/load.js';
import {todayIn} from '../common/localtime.js';
import {changed, html} from '../common/markup.js';
import {loaded, note} from '../common/parts.js';
import {lastTouch} from '../common/polling.js';
import {row} from './row.js';
import {hasPaused, searchIn} from '../common/search.js';
import {freeIn} from '../common/seats.js';
import {pause} from '../common/time.js';
import {canHaveEvents, day, daysOf, monthName, monthOffset, slots} from '../common/words.js';

/** pageSize is how many events are shown, and asked for, at a time. */
const pageSize = 100;

/**
 * typesLifetime is for how many milliseconds usedTypes is cached. After that, it is checked again if the page is in
 * use.
 */
const typesLifetime = 60_000;

/** typePause is the time between two of those checks, so that many types don't exhaust a visitor's rate limit. */
const typePause = 40;

/** @typedef {import('../common/types.js').EventPage} EventPage */
/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {(event: Listed) => import('./row.js').Extras} Extras */
/** @typedef {Pick<Listing, 'filter' | 'search' | 'showsEarlierDays' | 'firstDay' | 'cursors'>} Position */

export class Listing {
  /** @type {Record<string, string>} */
  filter = {eventType: '', city: '', month: '', available: ''};
  /** search is a part of a title or venue. It looks beyond the month. */
  search = '';
  showsEarlierDays = false;
  /** firstDay is the day to which the user has jumped, if any. */
  firstDay = '';
  /** @type {string[]} where each page after the first begins, up to the one that is shown */
  cursors = [];
  /** @type {EventPage | undefined} the coming events that findOpening has read, until the list has taken them over */
  #firstPage = undefined;
  /** @type {string[]} the types on the unfiltered page, as it was last loaded */
  #comingTypes = [];
  /** checksTypes is false for as long as the page has all coming events, and so shows which types are in use. */
  #checksTypes = false;
  #typesCheckedAt = 0;
  /** skipsEnded is false once the user has turned back, perhaps to a page that has only events that have ended. */
  #skipsEnded = true;

  /** @type {Load<string, {month: string, pastMonth?: string}>} An event's page doesn't need it. */
  opening = new Load(() => linkedEvent() ? undefined : this.#today, (from, signal) => this.#findOpening(from, signal));
  /** @type {Load<Record<string, string>, EventPage>} */
  events = new Load(() => this.#query(), (query, signal) => this.#loadPage(query, signal));
  /** @type {Load<Record<string, string>, {month?: string}>} the next month with such events, if this one has none */
  later = new Load(() => this.#laterQuery(), (query, signal) => this.#findLater(query, signal));
  /** @type {Load<string[], string[]>} the event types that have at least one event */
  usedTypes = new Load(() => this.#typeNames(), (names, signal) => this.#findUsedTypes(names, signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    filter: (control) => {
      this.filter[control.name] = control.value;
      this.#beginAt('');
    },
    search: async (form) => {
      const field = form.elements.q;
      const search = await hasPaused(field) ? searchIn(field, this.search) : this.search;
      if (search !== this.search) {
        this.search = search;
        this.#beginAt('');
      }
    },
    clear: () => {
      this.search = '';
      this.#beginAt('');
      focusOn('#search');
      /** @type {HTMLFormElement | null} */ (document.querySelector('form.search'))?.reset();
    },
    earlier: () => {
      this.showsEarlierDays = !this.showsEarlierDays;
      this.#beginAt('');
    },
    laterPage: (button) => {
      this.cursors.push(button.value);
      toTop();
    },
    earlierPage: () => {
      this.#skipsEnded = false;
      if (this.cursors.pop() === undefined) {
        this.firstDay = '';
      }
      toTop();
    },
    day: ({value: date}) => {
      if (this.#daysBegun().includes(date)) {
        document.getElementById(date)?.scrollIntoView({behavior: 'smooth'});
      } else {
        this.#beginAt(date);
      }
    },
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {() => boolean} isShown
   */
  constructor(session, isShown) {
    this.session = session;
    this.isShown = isShown;
    session.keep('listing', this, ['position']);
  }

  /** @returns {Position} */
  get position() {
    const {filter, search, showsEarlierDays, firstDay, cursors} = this;
    return {filter, search, showsEarlierDays, firstDay, cursors};
  }

  set position(position) {
    Object.assign(this, position);
  }

  /**
   * today is the day on which the programme begins. The time zones arrive with the first page of events, or beside it.
   * Until then, the device's date is a guess that saves local visitors a request. If it was wrong, the list is read
   * again.
   * @returns {string}
   */
  get #today() {
    return this.session.awaitsZones ? todayIn() : this.session.firstCurrentDay();
  }

  get #thisMonth() {
    return this.#today.slice(0, 7);
  }

  /** isOpenEnded reports whether the list continues after its first month. */
  get #isOpenEnded() {
    return Boolean(this.search) || !this.filter.month;
  }

  /** isUnfiltered reports whether the list is the first page of all coming events. */
  get #isUnfiltered() {
    const choices = [...Object.values(this.filter), this.search, this.showsEarlierDays, this.firstDay, ...this.cursors];
    return !choices.some(Boolean) && !linkedEvent();
  }

  /** @returns {string} */
  get month() {
    return this.filter.month || (this.opening.value?.month ?? this.#thisMonth);
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#firstPage = undefined; // it may be old by now
    this.opening.once(signal);
    this.later.once(signal);
    this.usedTypes.follow(signal);
    addEventListener('draw', () => this.#skipEndedPage(), {signal});
  }

  /** skipEndedPage turns the page if all its events have ended, as in the evening of a large festival. */
  #skipEndedPage() {
    const page = this.events.value;
    if (this.#skipsEnded && page?.next && page.events.length > 0 && this.#inDays(page).length === 0) {
      this.cursors.push(page.next);
      changed();
    }
  }

  /**
   * inDays returns the events that are listed under their days. Those that have ended come after all days instead,
   * unless the user is looking back.
   * @param {EventPage} [page]
   */
  #inDays(page) {
    const looksBack = this.showsEarlierDays || this.#from() < this.#today;
    return page?.events.filter((event) => looksBack || !this.session.hasEnded(event)) ?? [];
  }

  /** recheckTypes takes a request for each type, so a page that nobody touches does without it. */
  async recheckTypes() {
    if (lastTouch() > this.#typesCheckedAt + typesLifetime) {
      await this.usedTypes.refresh();
    }
  }

  /** @param {Extras} extras */
  render(extras) {
    const events = () => html`
      ${!this.search && this.#strip()}
      <div id="programme" tabindex="-1" data-key="programme">
        ${loaded(this.events, t('load.events'), (page) => this.#page(page, extras))}
      </div>`;
    return html`${this.#question()}${this.#searchField()}${loaded(this.opening, t('load.events'), events)}`;
  }

  /** @param {string} date empty for the first one that is listed */
  #beginAt(date) {
    this.firstDay = date > this.#dates()[0] ? date : '';
    this.cursors = [];
    this.#skipsEnded = true;
  }

  /**
   * @param {Record<string, string>} query
   * @param {AbortSignal} signal
   * @returns {Promise<EventPage>}
   */
  async #loadPage(query, signal) {
    if (query.eventID) {
      return this.#loadLinked(query, signal);
    }

    const isUnfiltered = this.#isUnfiltered;
    const known = isUnfiltered ? this.#firstPage : undefined;
    this.#firstPage = undefined;

    /** @type {EventPage} */
    const {events, next} = known ?? await this.session.api.get('/v1/events', {...query, limit: pageSize}, signal);
    if (isUnfiltered) {
      this.#comingTypes = events.map(({eventType}) => eventType);
    }
    this.#checksTypes ||= !isUnfiltered || Boolean(next) || events.length === 0;
    return {events, next};
  }

  /**
   * loadLinked returns the event of a link. Punctuation at its end can be part of the ID, or of the sentence around it.
   * @param {Record<string, string>} event
   * @param {AbortSignal} signal
   */
  async #loadLinked({eventType, eventID}, signal) {
    const readings = new Set([eventID, eventID.replace(/[:._-]$/, ''), eventID.replace(/[:._-]+$/, '')]);
    for (const reading of readings) {
      const page = await this.#loadOne({eventType, eventID: reading}, signal);
      if (page.events.length > 0) {
        if (reading !== eventID && linkedEvent()?.eventID === eventID) { // the user may have left meanwhile
          history.replaceState(history.state, '', linkTo(page.events[0]));
        }
        return page;
      }
    }
    return {events: []};
  }

  /**
   * @param {Record<string, string>} event
   * @param {AbortSignal} signal
   */
  async #loadOne({eventType, eventID}, signal) {
    /** @type {EventPage | Failure} */
    const page = await this.session.api.get('/v1/events', {eventType, eventID}, signal).catch(asFailure);
    if (!(page instanceof Failure)) {
      const key = keyOf({eventType, eventID}).toLowerCase();
      return {events: page.events.filter((event) => keyOf(event).toLowerCase() === key)};
    }
    if (page.status !== 400) {
      throw page;
    }
    return {events: []}; // a damaged link names no event, and the rules for IDs would not help its reader
  }

  /**
   * findOpening returns the month of the next event. If none is to come, it also finds a month that had one.
   * @param {string} from
   * @param {AbortSignal} signal
   */
  async #findOpening(from, signal) {
    // On a first visit, the same request also gets the page. That saves a round trip, and a request in a rush.
    const getsPage = this.#isUnfiltered && this.isShown();
    const coming = await this.session.api.get('/v1/events', {from, limit: getsPage ? pageSize : 1}, signal);
    this.#firstPage = getsPage ? coming : undefined;
    if (coming.events.length > 0) {
      return {month: firstDayFrom(coming.events[0], from).slice(0, 7)};
    }

    const past = await this.session.api.get('/v1/events', {limit: 1}, signal);
    return {month: this.#thisMonth, pastMonth: past.events[0]?.date.slice(0, 7)};
  }

  /** @returns {Record<string, string> | undefined} */
  #laterQuery() {
    const {eventType, city, available} = this.filter;
    const next = monthOffset(this.month, 1);
    const isEmpty = !this.#isOpenEnded && this.events.value?.events.length === 0;
    return isEmpty && canHaveEvents(next) ? {eventType, city, available, from: `${next}-01`} : undefined;
  }

  /**
   * @param {Record<string, string>} query
   * @param {AbortSignal} signal
   * @returns {Promise<{month?: string}>}
   */
  async #findLater(query, signal) {
    const {events} = await this.session.api.get('/v1/events', {...query, limit: 1}, signal);
    return {month: events[0] && firstDayFrom(events[0], query.from).slice(0, 7)};
  }

  /** @returns {string[] | undefined} */
  #typeNames() {
    const hasFilter = this.opening.value && this.isShown() && !linkedEvent();
    return hasFilter && this.#checksTypes ? this.session.types.map(([name]) => name) : undefined;
  }

  /**
   * @param {string[]} names
   * @param {AbortSignal} signal
   */
  async #findUsedTypes(names, signal) {
    const used = [];
    this.#typesCheckedAt = performance.now();
    for (const eventType of names) {
      await pause(typePause);
      if (this.#isOnPage(eventType) || await this.#hasEvents(eventType, signal)) {
        used.push(eventType);
      }
    }
    return used;
  }

  /**
   * @param {string} eventType
   * @param {AbortSignal} signal
   */
  async #hasEvents(eventType, signal) {
    /** @type {EventPage} */
    const {events} = await this.session.api.get('/v1/events', {eventType, limit: 1}, signal);
    return events.length > 0;
  }

  /** @param {string} eventType */
  #isOnPage(eventType) {
    return Boolean(this.events.value?.events.some((event) => event.eventType === eventType));
  }

  /**
   * offersType reports whether the filter lists a type. It hides those without events, such as the one that a drill
   * leaves behind.
   * @param {string} eventType
   */
  #offersType(eventType) {
    if (eventType === this.filter.eventType || this.#isOnPage(eventType)) {
      return true;
    }
    // Without any answer, or after a failure, a type must not look empty.
    const {value, state} = this.usedTypes;
    const isUnknown = state === 'failed' || !this.events.value;
    return value?.includes(eventType) ?? (isUnknown || this.#comingTypes.includes(eventType));
  }

  /** dates returns the days that are listed. */
  #dates() {
    const from = this.month === this.#thisMonth && !this.showsEarlierDays ? this.#today : '';
    return daysOf(this.month).filter((date) => date >= from);
  }

  /** @returns {Record<string, string> | undefined} */
  #query() {
    const {eventType, city, available} = this.filter;
    const range = {from: this.#from(), until: this.#isOpenEnded ? '' : this.#dates().slice(-1)[0]};
    const query = {eventType, city, available, q: this.search, ...range, after: this.cursors.at(-1) ?? ''};
    return this.isShown() ? linkedEvent() ?? (this.opening.value && query) : undefined;
  }

  /** from returns the first day of the list. A search begins today, unless the user has been looking back. */
  #from() {
    const [first] = this.#dates();
    return this.search ? [this.#today, first].sort()[0] : [first, this.firstDay].sort()[1];
  }

  /** daysBegun returns the days that begin on the page, with or without events. */
  #daysBegun() {
    const page = this.events.value;
    const days = [...groupByDay(page?.events ?? [], this.#from()).keys()];
    const isAfterBegin = (/** @type {string} */ date) => {
      return this.cursors.length > 0 ? date > days[0] : date >= this.#from();
    };
    const isBeforeEnd = (/** @type {string} */ date) => !page?.next || date <= days[days.length - 1];
    return page ? this.#dates().filter(isAfterBegin).filter(isBeforeEnd) : [];
  }

  #question() {
    const near = Array.from({length: 19}, (_, index) => monthOffset(this.month, index - 6));
    const months = [...new Set([...near, this.#thisMonth])].filter(canHaveEvents).sort();
    const offered = this.session.types.filter(([eventType]) => this.#offersType(eventType));
    const types = [['', t('filter.allTypes')], ...offered.map(([name]) => [name, this.session.typePlural(name)])];
    const hasEarlierDays = this.month === this.#thisMonth && !this.#today.endsWith('-01') && !this.search;
    const spans = [['', t('filter.comingMonths')], ...months.map((month) => [month, monthName(month)])];
    const monthSelect = this.#select('month', t('filter.month'), spans);
    const cities = [['', t('filter.allCities')], ...Object.entries(this.session.cities)];
    const availability = [['', t('filter.withSoldOut')], ['true', t('filter.onlyAvailable')]];
    const hasTypeFilter = offered.length > 1 || this.filter.eventType || !this.session.hidesIDs;
    const fields = {
      types: hasTypeFilter ? this.#select('eventType', t('filter.type'), types) : t('filter.allTypes'),
      city: this.#select('city', t('filter.city'), cities),
      month: this.search ? html`<span data-key="any">${t('filter.anyMonth')}</span>` : monthSelect,
      availability: this.#select('available', t('filter.availability'), availability),
    };
    return html`
      <form class="ask-line" aria-label="${t('filter.label')}">
        ${rich(cities.length > 2 ? 'filter.withCity' : 'filter.withoutCity', fields)}
      </form>
      ${hasEarlierDays && html`
        <p class="soft" data-key="earlier">
          ${t(this.showsEarlierDays ? 'filter.wholeMonth' : 'filter.fromToday')}
          <button class="quiet" data-do="earlier"
            >${t(this.showsEarlierDays ? 'filter.hideEarlier' : 'filter.showEarlier')}</button>
        </p>`}`;
  }

  #searchField() {
    return html`
      <form class="search" role="search" data-key="search" data-input="search" data-submit="search">
        <label for="search">${t('search.label')}</label>
        <input id="search" type="search" name="q" value="${this.search}" placeholder="${t('search.hint')}"
          maxlength="200" autocomplete="off">
      </form>`;
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {string[][]} options values and titles
   */
  #select(name, label, options) {
    const chosen = this.filter[name];
    return html`
      <select name="${name}" aria-label="${label}" data-key="${name}" data-change="filter">
        ${options.map(([value, title]) => html`
          <option data-key="is ${value}" value="${value}" ${value === chosen && html`selected`}>${title}</option>`)}
      </select>`;
  }

  /** strip has a button for each day. Only a day that is wholly on the page can be said to be empty or full. */
  #strip() {
    const page = this.events.value;
    const byDay = groupByDay(this.#inDays(page), this.#from());
    const unfinished = page?.next && [...groupByDay(page.events, this.#from()).keys()].at(-1);
    const whole = this.#daysBegun().filter((date) => date !== unfinished);

    const buttons = this.#dates().map((date) => dayButton(date, byDay.get(date) ?? [], whole.includes(date)));
    return html`
      <p class="days-month" data-key="month" aria-hidden="true">${monthName(this.month)}</p>
      <nav class="days" data-key="days"
        aria-label="${t('programme.days', {month: monthName(this.month)})}">${buttons}</nav>`;
  }

  /**
   * @param {EventPage} page
   * @param {Extras} extras
   */
  #page(page, extras) {
    const {next} = page;
    const events = this.#inDays(page);
    const ended = page.events.filter((event) => !events.includes(event));
    const isFirst = this.cursors.length === 0;
    const earlier = (!isFirst || this.firstDay) && html`
      <button data-do="earlierPage"
        >${isFirst ? t('programme.startFrom', {day: day(this.#dates()[0])}) : t('programme.earlier')}</button>`;
    const later = next && html`<button data-do="laterPage" value="${next}">${t('programme.later')}</button>`;

    return html`
      ${this.search ? this.#found(page) : events.length === 0 && !next && this.#nothing()}
      ${earlier && html`<p class="turn" data-key="before">${earlier}</p>`}
      ${[...groupByDay(events, this.#from())].map(([date, all]) => this.#day({date, all}, extras))}
      ${later && html`<p class="turn" data-key="after">${later}</p>`}
      ${ended.length > 0 && html`
        <section class="day" data-key="ended">
          <h2>${t('programme.ended')}</h2>
          <div>${ended.map((event) => row(this.session, event, '', extras(event)))}</div>
        </section>`}`;
  }

  /** @param {EventPage} page */
  #found({events, next}) {
    const first = this.#from();
    const month = monthName(first.slice(0, 7));
    const since = t(first === this.#today ? 'search.fromToday' : 'search.fromMonth', {month});
    const some = next ? 'search.foundMore' : 'search.found';
    const onFirstPage = events.length === 0 ? 'search.foundNone' : some;
    const values = {count: events.length, page: this.cursors.length + 1, since};
    return html`
      <p class="found" data-key="found">
        <span role="status">${t(this.cursors.length > 0 ? 'search.foundPage' : onFirstPage, values)}</span>
        <button class="quiet" data-do="clear">${t('search.clear')}</button>
      </p>`;
  }

  /**
   * @param {{date: string, all: Listed[]}} events
   * @param {Extras} extras
   */
  #day({date, all}, extras) {
    const hasYear = this.search || (this.#isOpenEnded && date.slice(0, 4) !== this.#today.slice(0, 4));
    return html`
      <section class="day" id="${date}" data-key="${date}">
        <h2>${day(date)}${hasYear && html` <span class="small soft">${date.slice(0, 4)}</span>`}</h2>
        <div>${all.map((event) => row(this.session, event, date, extras(event)))}</div>
      </section>`;
  }

  #nothing() {
    const pastMonth = this.opening.value?.pastMonth;
    const laterMonth = this.later.value?.month;
    const month = laterMonth ?? (pastMonth !== this.month && pastMonth);
    const isWholeMonth = this.#from().endsWith('-01') && this.cursors.length === 0;
    const inMonth = isWholeMonth ? 'programme.noneInMonth' : 'programme.noneInRest';
    const advice = t(this.session.hasOneCity ? 'programme.otherFilter' : 'programme.otherFilterOrCity');
    return note({
      key: 'nothing',
      title: t(this.#isOpenEnded ? 'programme.noneComing' : inMonth, {month: monthName(this.month)}),
      text: this.session.role === 'manager' ? advice.replace(/\.$/, ', or add an event.') : advice,
      buttons: month && html`
        <button data-do="filter" name="month" value="${month}"
          >${t(laterMonth ? 'programme.skipTo' : 'programme.backTo', {month: monthName(month)})}</button>`,
    });
  }
}

/**
 * toTop moves the focus and scrolls to the top of a new page, because the clicked button disappears with the old one.
 */
function toTop() {
  focusOn('#programme');
  scrollTo(0, 0);
}

/**
 * groupByDay lists each event under one day. An event that began before from is listed under from.
 * @param {Listed[]} events
 * @param {string} from
 */
function groupByDay(events, from) {
  const dayOf = (/** @type {Listed} */ event) => firstDayFrom(event, from);
  return new Map(groupBy(events, dayOf).map((all) => [dayOf(all[0]), all]));
}

/**
 * @param {string} date
 * @param {Listed[]} all its events on the page
 * @param {boolean} isWhole the day has no others
 */
function dayButton(date, all, isWhole) {
  const marks = slots.map((_, slot) => {
    const here = all.filter((event) => slotOf(event) === slot);
    if (here.some(freeIn)) {
      return 'free';
    }
    const known = here.length === 0 ? 'none' : 'full';
    return isWhole ? known : 'unknown';
  });
  const label = isWhole ? t('programme.day', {day: day(date), count: all.length}) : day(date);

  return html`
    <button data-key="${date}" data-do="day" value="${date}" aria-label="${label}"
      ${isWhole && all.length === 0 && html`disabled`}>
      <u>${day(date).slice(0, 2)}</u>${Number(date.slice(8))}
      ${marks.map((mark) => html`<i class="${mark}"></i>`)}
    </button>`;
}
