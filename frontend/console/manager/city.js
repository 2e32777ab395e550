// The manager's view: the events of the manager's city in a month or on a day, and a panel for one task.

import {AddPanel} from './addpanel.js';
import {isOn} from './audience.js';
import {calendar} from './calendar.js';
import {dateOf, dayInFull, dayOffset} from '../common/dates.js';
import {EventPanel} from './eventpanel.js';
import {Folds, unfoldInvalidFields} from './folds.js';
import {found} from './found.js';
import {GuestPanel} from './guestpanel.js';
import {HallsPanel} from './hallspanel.js';
import {catchFocus, focusOn} from '../common/input.js';
import {Load, always} from '../common/load.js';
import {UnsentPanel} from './mailpanels.js';
import {changed, html} from '../common/markup.js';
import {nearestMonths} from './nearest.js';
import {loaded, note, outcome} from '../common/parts.js';
import {ProgrammeReader} from './programme.js';
import {RemovedPanel} from './removedpanel.js';
import {resume} from './resumption.js';
import {sales} from './sales.js';
import {hasPaused, searchIn} from '../common/search.js';
import {either} from '../common/time.js';
import {narrow, timetable} from './timetable.js';
import {TypesPanel} from './typespanel.js';
import {UnsavedWork} from './unsaved.js';
import {canHaveEvents, defaultTypes, keyOf, monthName, monthOffset} from '../common/words.js';
import {paces} from '../common/polling.js';

/**
 * @typedef {object} Panel A task beside the events.
 * @property {import('../common/types.js').Handlers} handlers
 * @property {() => unknown} render
 * @property {(signal: AbortSignal) => void} [watch] keeps the panel up to date until the signal aborts
 * @property {string} [key] of the event that it is about
 * @property {string} [customer] whom it is about
 * @property {string} [opener] selects the button that gets the focus back
 * @property {string | false} [unsaved] says what is lost with the panel, if anything is
 * @property {Panel} [former] the panel to which it goes back
 */

const addButton = '.title [data-do=add]';

export class CityView {
  /** #month is empty until the manager turns to one, because the city's time zone may not be known yet. */
  #month = '';
  /** day is the date that is shown in place of the month, or empty. */
  day = '';
  /** pages is how many pages of the day are shown. */
  pages = 1;
  /** venue is the only one that the day shows, or empty. */
  venue = '';
  /** search is a part of a title or venue. Its events are shown in place of the month or the day. */
  search = '';
  /** @type {Panel | undefined} */
  panel = undefined;
  /** @type {Panel | undefined} a panel that was closed with something unsaved */
  setAside = undefined;
  showsSales = false;
  #folds = new Folds();
  #panelClosed = new AbortController();
  /** @type {AbortSignal | undefined} */
  #viewLeft = undefined;

  /** @type {Load<import('./programme.js').Question, import('./programme.js').Programme>} */
  programme = new Load(
    () => {
      const {month, day, pages, search: q, showsSales: isWhole} = this;
      return {city: this.session.homeCity, today: this.session.today, month, day, pages, q, isWhole};
    },
    (question, signal, previous) => this.reader.answer(question, signal, previous));
  /** @type {Load<string, string[]>} */
  nearest = new Load(
    () => this.#isEmptyMonth() ? this.month : undefined,
    (month, signal) => nearestMonths(this.session, month, signal));
  /** @type {Load<boolean, {state: string}>} */
  mail = new Load(always, (_, signal) => this.session.api.get('/v1/mail', {}, signal));

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.action = session.action;
    this.reader = new ProgrammeReader(session.api);
    session.keep('city', this, ['month', 'day', 'venue', 'showsSales']);
    new UnsavedWork(this).protect();
  }

  /** @returns {string} */
  get month() {
    return this.#month || this.session.today.slice(0, 7);
  }

  set month(month) {
    this.#month = month;
  }

  /** @returns {boolean} whether DEMS is known to email guests */
  get hasMail() {
    return isOn(this.mail.value?.state);
  }

  /** @returns {boolean} like hasMail, but also true until the cluster has said whether it emails guests */
  get mayHaveMail() {
    return !this.mail.value || this.hasMail;
  }

  get title() {
    return this.session.cityName(this.session.homeCity);
  }

  /** @returns {import('../common/types.js').Handlers} */
  get handlers() {
    return {
      ...this.panel?.handlers,
      turn: (button) => this.#turnTo(this.#spanAfter(Number(button.value))),
      jump: (button) => {
        this.#turnTo(button.value);
        focusOn(addButton);
      },
      day: (button) => {
        this.#show(button.value);
        catchFocus('.spans [data-do=day]');
      },
      month: () => this.#show(this.month),
      venue: (select) => {
        this.venue = select.value;
      },
      later: () => {
        this.pages++;
        focusOn('.spans [data-do=day]');
      },
      search: async (input) => {
        if (await hasPaused(input)) {
          this.search = searchIn(input, this.search);
        }
      },
      choose: (button) => {
        const event = this.programme.value?.events.find((one) => keyOf(one) === button.value);
        return event && this.choose(event, button);
      },
      add: (button) => {
        const [date, slot] = button.value.split(' ');
        this.open(new AddPanel(this, date, slot));
      },
      guests: () => this.open(new GuestPanel(this)),
      unsent: () => this.goTo(new UnsentPanel(this)),
      removed: () => this.goTo(new RemovedPanel(this)),
      foldSetup: (summary) => this.#folds.toggle(summary),
      types: () => this.open(new TypesPanel(this)),
      halls: () => this.open(new HallsPanel(this)),
      sales: () => {
        this.showsSales = !this.showsSales;
        this.#show(this.day || this.month);
      },
      reopen: () => this.goTo(this.setAside),
      forget: () => {
        this.setAside = undefined;
        focusOn(addButton);
      },
      close: () => {
        const opener = this.panel?.key ? `.entry[value="${this.panel.key}"]` : this.panel?.opener;
        this.open(undefined);
        focusOn(opener ?? addButton);
        catchFocus(addButton);
      },
      unblockForm: () => {
        this.action.unblock();
        focusOn(this.panel ? '.city .side h2' : addButton);
      },
      dismiss: () => {
        this.action.dismiss();
        focusOn(this.panel ? '.city .side h2' : addButton);
      },
    };
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#viewLeft = signal;
    this.programme.watch(paces.staff, signal);
    this.nearest.watch(paces.staff, signal);
    this.mail.watch(paces.mail, signal);
    narrow.addEventListener('change', changed, {signal});
    unfoldInvalidFields(signal);
    this.#watchPanel();
    addEventListener('draw', () => this.#resume(), {signal});
    signal.addEventListener('abort', () => this.action.moveOn());
    queueMicrotask(() => this.#resume()); // the draw that starts this view does not call the listener
  }

  /** resume shows what a request from before a reload was about. */
  #resume() {
    const {recovered} = this.action;
    if (recovered) {
      this.action.recovered = undefined;
      resume(this, recovered).then(changed);
    }
  }

  /**
   * show shows a month or a day, and ends the search.
   * @param {string} span
   */
  #show(span) {
    this.month = span.slice(0, 7);
    this.day = span === this.month ? '' : span;
    this.pages = 1;
    this.search = '';

    const field = /** @type {HTMLInputElement | null} */ (document.getElementById('eventSearch'));
    if (field) {
      field.value = ''; // after typing, a field ignores its value attribute
    }
  }

  /**
   * spanAfter returns the month or the day that is some steps from the shown one.
   * @param {number} steps
   */
  #spanAfter(steps) {
    return this.day ? dayOffset(this.day, steps) : monthOffset(this.month, steps);
  }

  /** @param {string} span a month or a day */
  #turnTo(span) {
    this.#show(span);
    if (this.panel instanceof EventPanel) {
      this.open(undefined);
    }
  }

  /**
   * showMonth brings this view up at a month, from another view.
   * @param {string} month
   */
  showMonth(month) {
    this.#turnTo(month);
    this.open(undefined);
    location.hash = 'city';
  }

  /**
   * choose shows an event in the panel.
   * @param {import('../common/types.js').Event} event
   * @param {Element} [button] the event's entry in the calendar, which shifts when the panel opens
   */
  choose(event, button) {
    if (!button) {
      this.follow(event);
    }
    if (!(this.panel instanceof EventPanel && this.panel.key === keyOf(event))) {
      this.open(new EventPanel(this, event));
    }
    button?.scrollIntoView({block: 'nearest', inline: 'nearest'});
    focusOn('.city .side h2');
  }

  /**
   * follow turns to the month or the day of an event, unless what is shown has one of its days.
   * @param {import('../common/types.js').Event} event
   */
  follow(event) {
    const shown = this.day || this.month;
    const [first, last] = [dateOf(event), event.endDate ?? dateOf(event)].map((date) => date.slice(0, shown.length));
    if (!this.search && (shown < first || shown > last)) {
      this.#show(first);
    }
  }

  /**
   * open replaces the panel. A question that the former one has asked goes with it.
   * @param {Panel | undefined} panel
   */
  open(panel) {
    const isLost = (/** @type {Panel | undefined} */ old) => old?.unsaved && old !== panel && old !== panel?.former;
    this.setAside = [this.panel, this.panel?.former, this.setAside].find(isLost);

    this.#panelClosed.abort();
    this.#panelClosed = new AbortController();
    this.panel = panel;
    this.action.moveOn();
    this.#watchPanel();
    changed();
  }

  /**
   * goTo opens a panel, and gives it the focus.
   * @param {Panel | undefined} panel
   */
  goTo(panel) {
    this.open(panel);
    focusOn('.city .side h2');
  }

  /**
   * send sends an order of a panel, and scrolls to where its outcome is shown.
   * @param {import('../common/action.js').Order} order
   */
  async send(order) {
    const reveal = () => document.querySelector('.city [data-key="note outcome"]')?.scrollIntoView({block: 'nearest'});
    const memo = {key: this.panel?.key, customer: this.panel?.customer, ...order.memo};
    const sent = this.action.send({...order, memo});
    reveal();
    await sent;
    reveal();
  }

  #watchPanel() {
    this.panel?.watch?.(either(this.#viewLeft, this.#panelClosed.signal));
  }

  /** @returns {boolean} */
  #isEmptyMonth() {
    const programme = this.programme.value;
    return Boolean(programme?.days) && programme?.events.length === 0;
  }

  /** @returns {import('../common/markup.js').Markup} */
  render() {
    const {today} = this.session;
    const date = this.day || (today.startsWith(this.month) ? today : `${this.month}-01`);
    const hasSide = this.panel !== undefined || this.action.state !== 'idle';
    return html`
      <div class="title">
        <h1>${this.title}, <span>${this.day ? dayInFull(this.day) : monthName(this.month)}</span></h1>
        <div class="do">
          ${this.#setup()}
          ${this.hasMail && html`<button data-key="unsent" class="quiet" data-do="unsent">Unsent email</button>`}
          <button data-key="removed" class="quiet" data-do="removed">Removed events</button>
          <button data-key="guests" data-do="guests">Find a guest</button>
          <button data-key="add" class="main" data-do="add" value="${date} 0">Add an event</button>
        </div>
      </div>
      ${this.setAside?.unsaved && note({
        key: 'set aside',
        title: this.setAside.unsaved,
        buttons: html`
          <button data-do="reopen">Reopen</button><button class="quiet" data-do="forget">Discard</button>`,
      })}
      ${this.session.addressBook.warning()}
      <div class="${hasSide && 'two'}" data-key="columns">
        ${hasSide && html`<div class="side" data-key="side">${outcome(this.action)}${this.panel?.render()}</div>`}
        <div class="programme" data-key="programme">
          ${this.#tools(date)}
          ${this.#isEmptyMonth() && this.#elsewhere()}
          ${loaded(this.programme, 'the events', (programme) => this.#events(programme))}
        </div>
      </div>`;
  }

  /** setup is folded away until there is a custom event type, or an event with a seating plan is shown. */
  #setup() {
    const hasCustomTypes = this.session.types.some(([name]) => !Object.hasOwn(defaultTypes, name));
    const isUsed = hasCustomTypes || Boolean(this.programme.value?.events.some(({plan}) => plan));
    return this.#folds.render({key: 'setup', title: 'Setup', isUsed, handler: 'foldSetup'}, html`
      <button data-key="types" class="quiet" data-do="types">Event types</button>
      <button data-key="halls" class="quiet" data-do="halls">Seating plans</button>`);
  }

  /** @param {import('./programme.js').Programme} programme */
  #events(programme) {
    const context = {session: this.session, chosen: this.panel?.key};
    if (this.showsSales && !this.search) {
      return sales(this, programme);
    }
    if (programme.days) {
      return calendar(programme.days, context);
    }
    return this.search ? found(this.month, programme, context) : timetable(this.day, programme, this.venue, context);
  }

  /** @param {string} date the day that stands for what is shown */
  #tools(date) {
    const days = this.programme.value?.days;
    const sold = this.showsSales && !this.day && this.programme.value?.events;
    /** @type {{date: string}[]} */
    const busyDays = days?.filter(({events}) => events.length > 0) ?? (sold || []);
    const nextBusy = busyDays.find((one) => one.date >= date) ?? busyDays.at(-1);
    return html`
      <div class="tools" data-key="tools">
        <p class="turns">${this.#turnButton(-1, '←')}${this.#turnButton(1, '→')}</p>
        <p class="spans" role="group" aria-label="Show">
          <button data-do="month" aria-pressed="${String(!this.day)}">Month</button>
          <button data-do="day" value="${nextBusy?.date ?? date}" aria-pressed="${String(Boolean(this.day))}"
            >Day</button>
        </p>
        <p class="spans"><button data-do="sales" aria-pressed="${String(this.showsSales)}">Sales</button></p>
        <input id="eventSearch" type="search" data-input="search" value="${this.search}" maxlength="200"
          placeholder="Search by title or venue" aria-label="Search by title or venue" autocomplete="off">
      </div>`;
  }

  /** elsewhere offers links from an empty month to the nearest months with events. */
  #elsewhere() {
    const months = this.nearest.value ?? [];
    const buttons = months.map((month) => {
      const words = month < this.month ? 'Go back to' : 'Skip to';
      return html`<button data-do="jump" value="${month}">${words} ${monthName(month)}</button>`;
    });
    return note({
      key: 'elsewhere',
      title: `There are no events in ${monthName(this.month)}.`,
      text: html`Add one, or <a href="#import">import a spreadsheet</a>.`,
      buttons: months.length > 0 && buttons,
    });
  }

  /**
   * @param {number} steps months or days
   * @param {string} arrow
   */
  #turnButton(steps, arrow) {
    const span = this.#spanAfter(steps);
    return html`
      <button data-do="turn" value="${steps}" aria-label="${this.day ? dayInFull(span) : monthName(span)}"
        ${!canHaveEvents(span.slice(0, 7)) && html`disabled`}>${arrow}</button>`;
  }
}
