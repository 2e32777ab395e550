// The manager's view: the events of the own city in a month, and a panel for one of them.

import {Action} from '../common/action.js';
import {AddPanel} from './addpanel.js';
import {readEvents} from '../common/browse.js';
import {calendar, wholeDay} from './calendar.js';
import {dateOf} from '../common/dates.js';
import {EventPanel} from './eventpanel.js';
import {catchFocus, focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {nearestMonths} from './nearest.js';
import {loaded, note, outcome} from '../common/parts.js';
import {either} from '../common/time.js';
import {canHaveEvents, daysOf, keyOf, monthName, monthOffset, today} from '../common/words.js';

export class CityView {
  month = today().slice(0, 7);
  /** day is the date that is listed in place of the month, or empty. */
  day = '';
  /** @type {AddPanel | EventPanel | undefined} */
  panel = undefined;
  #panelClosed = new AbortController();
  /** @type {AbortSignal | undefined} */
  #viewLeft = undefined;

  /** @type {Load<string, import('../common/types.js').Listed[]>} */
  events = new Load(() => this.month, async (month, signal) => {
    const query = {city: this.session.homeCity, from: `${month}-01`, until: daysOf(month).at(-1)};
    const page = await readEvents(this.session.api, query, signal);
    return page.events;
  });
  /** @type {Load<string, string[]>} */
  nearest = new Load(
    () => this.events.value?.length === 0 ? this.month : undefined,
    (month, signal) => nearestMonths(this.session, month, signal));

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.action = new Action(session.api);
  }

  get title() {
    return this.session.cityName(this.session.homeCity);
  }

  /** @returns {string | undefined} the key of the event in the panel */
  get chosen() {
    return this.panel instanceof EventPanel ? this.panel.key : undefined;
  }

  /** @returns {import('../common/types.js').Handlers} */
  get handlers() {
    return {
      ...this.panel?.handlers,
      turn: (button) => this.#turnTo(monthOffset(this.month, Number(button.value))),
      jump: (button) => {
        this.#turnTo(button.value);
        focusOn('.title [data-do=add]');
      },
      choose: (button) => {
        const event = this.events.value?.find((one) => keyOf(one) === button.value);
        return event && this.choose(event);
      },
      wholeDay: (button) => {
        this.day = button.value;
        focusOn('[data-key^="day "] h2');
      },
      wholeMonth: () => {
        const opener = `[data-do=wholeDay][value="${this.day}"]`;
        this.day = '';
        focusOn(opener);
      },
      add: (button) => {
        const [date, slot] = button.value.split(' ');
        this.open(new AddPanel(this, date, slot));
      },
      close: () => {
        const opener = this.chosen ? `.cell [value="${this.chosen}"]` : '.title [data-do=add]';
        this.open(undefined);
        focusOn(opener);
        catchFocus('.title [data-do=add]');
      },
      retry: () => this.action.retry(),
      dismiss: () => {
        this.action.dismiss();
        focusOn(this.panel ? '.city .side h2' : '.title [data-do=add]');
      },
    };
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#viewLeft = signal;
    this.events.watch(400, signal);
    this.nearest.watch(10000, signal);
    this.#watchPanel();
  }

  /** @param {string} month */
  #turnTo(month) {
    this.month = month;
    this.day = '';
    if (this.chosen) {
      this.open(undefined);
    }
  }

  /**
   * choose shows an event in its month.
   * @param {import('../common/types.js').Event} event
   */
  choose(event) {
    this.follow(event);
    if (keyOf(event) !== this.chosen) {
      this.open(new EventPanel(this, event));
    }
    focusOn('.city .side h2');
  }

  /**
   * follow turns to the month of an event, unless what is shown has one of its days.
   * @param {import('../common/types.js').Event} event
   */
  follow(event) {
    const [first, last] = [dateOf(event), event.endDate ?? dateOf(event)];
    if (this.day < first || this.day > last) {
      this.day = '';
    }
    if (this.month < first.slice(0, 7) || this.month > last.slice(0, 7)) {
      this.month = first.slice(0, 7);
    }
  }

  /**
   * open replaces the panel. A question that the former one has asked goes with it.
   * @param {AddPanel | EventPanel | undefined} panel
   */
  open(panel) {
    this.#panelClosed.abort();
    this.#panelClosed = new AbortController();
    this.panel = panel;
    this.action.moveOn();
    this.#watchPanel();
    changed();
  }

  /**
   * send sends an order of a panel, and scrolls to where its outcome is shown.
   * @param {import('../common/action.js').Order} order
   */
  async send(order) {
    const reveal = () => document.querySelector('.city [data-key="note outcome"]')?.scrollIntoView({block: 'nearest'});
    const sent = this.action.send(order);
    reveal();
    await sent;
    reveal();
  }

  #watchPanel() {
    if (this.panel instanceof EventPanel) {
      this.panel.watch(either(this.#viewLeft, this.#panelClosed.signal));
    }
  }

  /** @returns {import('../common/markup.js').Markup} */
  render() {
    const date = this.day || (today().startsWith(this.month) ? today() : `${this.month}-01`);
    const context = {session: this.session, chosen: this.chosen};
    const show = (/** @type {import('../common/types.js').Listed[]} */ events) => {
      return this.day ? wholeDay(this.day, events, context) : calendar(this.month, events, context);
    };
    const hint = html`<p class="soft" data-key="hint">Choose an event to see who has booked it, or add one.</p>`;
    return html`
      <div class="title">
        <h1>${this.title}, ${monthName(this.month)}</h1>
        <p class="do">
          ${this.#turnButton(-1, '←')}${this.#turnButton(1, '→')}
          <button class="main" data-do="add" value="${date} 0">Add an event</button>
        </p>
      </div>
      <div class="two">
        <div class="side">${outcome(this.action)}${this.panel?.render() ?? this.#elsewhere() ?? hint}</div>
        <div>${loaded(this.events, 'the events', show)}</div>
      </div>`;
  }

  /** elsewhere offers the nearest months with events, if this one has none. */
  #elsewhere() {
    const months = this.nearest.value;
    if (!months?.length) {
      return undefined;
    }

    const buttons = months.map((month) => {
      const words = month < this.month ? 'Look back at' : 'Look ahead to';
      return html`<button data-do="jump" value="${month}">${words} ${monthName(month)}</button>`;
    });
    return note({
      key: 'elsewhere',
      title: `There are no events in ${monthName(this.month)}.`,
      text: 'Add one, or go to the nearest month that has some.',
      buttons: html`${buttons}`,
    });
  }

  /**
   * @param {number} months
   * @param {string} arrow
   */
  #turnButton(months, arrow) {
    const month = monthOffset(this.month, months);
    return html`
      <button data-do="turn" value="${months}" aria-label="${monthName(month)}"
        ${!canHaveEvents(month) && html`disabled`}>${arrow}</button>`;
  }
}
