// The panel in which a manager gives an event a seating plan, blocks seats, and reseats guests.

import {appointment, headingOf} from '../common/captions.js';
import {asRanges, expanded} from './ranges.js';
import {HallMap} from '../common/hallmap.js';
import {unplacedNote, unsoldNote} from './hallnotes.js';
import {planOptions, plansOf} from './hallspanel.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {Occupancy} from '../common/occupancy.js';
import {blockedIf, loaded, note} from '../common/parts.js';
import {Reseating} from './reseating.js';
import {count} from '../common/words.js';
import {paces} from '../common/polling.js';

/** @typedef {import('../common/hall.js').Place} Place */
/** @typedef {import('../common/types.js').Event} Event */

export class PlacesPanel {
  /** @type {Set<string>} */
  #chosen = new Set();
  #takesRows = false;
  /** @type {string | undefined} the plan that is selected, and not saved yet */
  #wanted = undefined;

  /** @type {Load<boolean, {event: Event}>} */
  current = new Load(always, (_, signal) => this.view.session.api.get(this.former.path, {}, signal));

  /** @param {import('./eventpanel.js').EventPanel} former */
  constructor(former) {
    this.former = former;
    this.view = former.view;
    this.key = former.key;
    this.plans = plansOf(this.view.session);
    this.occupancy = new Occupancy(this.view.session, () => this.current.value?.event);
    this.reseating = new Reseating(former, this.occupancy);
    this.map = new HallMap(() => this.occupancy.hall, (place, row) => this.#toggle(place, row));

    /** @type {import('../common/types.js').Handlers} */
    this.handlers = {
      ...this.map.handlers,
      ...this.reseating.handlers,
      chooseTaken: (button) => {
        this.#chosen.add(button.value);
        this.reseating.close();
      },
      back: () => former.comeBack(),
      rows: (box) => {
        this.#takesRows = box.checked;
      },
      plan: (select) => {
        this.#wanted = select.value;
      },
      usePlan: (button) => this.#usePlan(button.value === 'all'),
      follow: () => this.#save('Changing the number of seats',
        'The number of seats now matches the seating plan.', {capacity: null}),
      block: () => this.#block([...this.#blocked(), ...this.#chosen]),
      unblock: () => this.#block([...this.#blocked()].filter((name) => !this.#chosen.has(name))),
    };
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.current.watch(paces.staff, signal);
    this.plans.once(signal);
    this.occupancy.watch(paces.staff, signal);
    this.map.watch(signal);
    this.reseating.watch(signal);
  }

  get #event() {
    return this.current.value?.event ?? this.former.shown;
  }

  /** @param {string | undefined} plan */
  #placesIn(plan) {
    return this.plans.value?.find(({planID}) => planID === plan)?.places ?? 0;
  }

  /** @returns {boolean} whether the chosen seating plan is another one, with more seats than a fixed capacity */
  get #isLimited() {
    const {plan = '', capacity, capacityFollows} = this.#event;
    const wanted = this.#wanted ?? plan;
    return wanted !== plan && !capacityFollows && this.#placesIn(wanted) > capacity;
  }

  /**
   * usePlan changes the seating plan. It sends a smaller capacity again, so that it stays at every feature level.
   * @param {boolean} sellsAll makes the capacity automatic instead
   */
  #usePlan(sellsAll) {
    const kept = this.#isLimited ? this.#event.capacity : undefined;
    const body = {plan: this.#wanted || null, capacity: sellsAll ? null : kept};
    return this.#save('Changing the seating plan', 'Seating plan changed.', body);
  }

  #blocked() {
    return new Set(expanded(this.current.value?.event.blocked ?? []));
  }

  /**
   * @param {Place} place
   * @param {Place[]} row
   */
  #toggle(place, row) {
    const isForBlocking = this.#takesRows || this.#chosen.has(place.name);
    if (!isForBlocking && this.reseating.press(place)) {
      return;
    }

    const change = this.#chosen.has(place.name) ? 'delete' : 'add';
    for (const {name} of this.#takesRows ? row : [place]) {
      this.#chosen[change](name);
    }
  }

  /** @param {string[]} names all that are to be blocked */
  #block(names) {
    const blocked = new Set(names);
    const title = `The event has ${count(blocked.size, 'blocked seat')}.`;
    return this.#save('Changing the blocked seats', title, {blocked: asRanges(blocked)});
  }

  /**
   * save sends If-Match, because the list of blocked seats would otherwise overwrite a colleague's changes.
   * @param {string} what
   * @param {string} title
   * @param {object} body
   */
  #save(what, title, body) {
    const before = this.#event.capacity;
    return this.view.send({
      what,
      method: 'PUT',
      path: this.former.path,
      headers: {'If-Match': `"${this.current.value?.event.revision}"`},
      body,
      done: async ({event}) => {
        await this.current.refresh();
        this.#chosen.clear();
        this.#wanted = undefined;
        const free = `${event.available.toLocaleString('en')} of ${count(event.capacity, 'seat')} are available.`;
        return {
          title,
          text: event.capacity === before ? free : `${free} Previously, the event had ${count(before, 'seat')}.`,
        };
      },
    });
  }

  render() {
    const {shown} = this.former;
    return html`
      <div class="panel broad" data-key="places">
        <div class="head"><h2 tabindex="-1">Seat map</h2><button class="quiet" data-do="back">Back</button></div>
        <p class="fact"><b><bdi>${headingOf(this.view.session, shown)}</bdi></b><span>${appointment(shown)}</span></p>
        ${loaded(this.current, 'the event', ({event}) => [
          loaded(this.plans, 'the seating plans', (plans) => this.#halls(event, plans)),
          event.plan && this.occupancy.render(() => [this.#notes(event), this.#blocking()]),
        ])}
      </div>`;
  }

  /**
   * @param {Event} event
   * @param {import('./hallspanel.js').Listed[]} plans
   */
  #halls({plan = '', capacity}, plans) {
    const wanted = this.#wanted ?? plan;
    const seats = count(capacity, 'seat');

    return html`
      <p class="row" data-key="halls">
        <label class="lab" for="plan">Seating plan</label>
        <select id="plan" data-change="plan">${planOptions(plans, wanted)}</select>
        <button data-do="usePlan" ${blockedIf(this.view.action.busy || wanted === plan)}>Use this plan</button>
        ${plans.length === 0 && html`<span class="soft">First upload a plan under “Seating plans”.</span>`}
      </p>
      ${this.#isLimited && note({
        key: 'limited',
        title: `The event has ${seats}, but this seating plan has ${count(this.#placesIn(wanted), 'seat')}.`,
        text: `“Use this plan” keeps the limit of ${seats}.`,
        buttons: html`
          <button data-do="usePlan" value="all" ${blockedIf(this.view.action.busy)}
            >Use this plan, and put all of its seats on sale</button>`,
      })}`;
  }

  /** @param {Event} event */
  #notes(event) {
    const {hall} = this.occupancy;
    const follow = html`<p data-key="follow"><button data-do="follow">Put all seats on sale</button></p>`;
    return [unplacedNote(event, hall), unsoldNote(event, hall, follow)];
  }

  #blocking() {
    const blocked = this.#blocked();
    const inHall = this.occupancy.states();
    const stateOf = (/** @type {Place} */ place) => {
      return this.#chosen.has(place.name) || this.reseating.marks(place) ? 'chosen' : inHall(place);
    };
    const toFree = [...this.#chosen].filter((name) => blocked.has(name)).length;
    const button = (/** @type {string} */ verb, /** @type {number} */ places) => html`
      <button data-do="${verb.toLowerCase()}" ${blockedIf(this.view.action.busy || places === 0)}
        >${verb} ${places > 0 ? count(places, 'seat') : 'seats'}</button>`;

    return html`
      ${this.map.render({stateOf, mayPress: () => true})}
      ${this.reseating.render(html`
        <button data-do="chooseTaken" value="${this.reseating.place?.name}">Block or unblock</button>`)}
      <p class="row" data-key="blocking">
        ${button('Block', this.#chosen.size - toFree)}${button('Unblock', toFree)}
        <label class="row tick">
          <input type="checkbox" data-change="rows" ${this.#takesRows && html`checked`}>Select whole rows
        </label>
      </p>
      <p class="small soft">
        Click a taken seat to see who has it. Blocking a seat does not cancel its ticket. Only managers can sell
        blocked seats.
      </p>`;
  }
}
