// The panel in which a manager gives an event a hall, blocks places, and reseats guests. It needs level 4.

import {appointment, headingOf} from '../common/captions.js';
import {asRanges, expanded} from '../common/hall.js';
import {HallMap} from '../common/hallmap.js';
import {plansOf} from './hallspanel.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {Occupancy} from '../common/occupancy.js';
import {blockedIf, loaded, note} from '../common/parts.js';
import {Reseating} from './reseating.js';
import {count, list} from '../common/words.js';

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
    this.occupancy = new Occupancy(this.view.session.api, () => this.current.value?.event);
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
      usePlan: () => this.#usePlan(),
      follow: () => this.#save('Changing the number of seats', 'The seats follow the hall.', {capacity: null}),
      block: () => this.#block([...this.#blocked(), ...this.#chosen]),
      unblock: () => this.#block([...this.#blocked()].filter((name) => !this.#chosen.has(name))),
    };
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.current.watch(2000, signal);
    this.plans.once(signal);
    this.occupancy.watch(signal);
    this.map.watch(signal);
    this.reseating.watch(signal);
  }

  /** usePlan sends a capacity along that is a limit. Below level 5 the cluster would lift it. */
  #usePlan() {
    const {capacity, categories = {}, plan} = this.current.value?.event ?? this.former.shown;
    const places = this.plans.value?.find(({planID}) => planID === plan)?.places ?? 0;
    const isLimit = capacity < Math.max(places, Object.values(categories).reduce((sum, seats) => sum + seats, 0));
    const kept = isLimit && !this.view.session.hasReseating && {capacity};
    return this.#save('Changing the hall', 'The hall is changed.', {plan: this.#wanted || null, ...kept});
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
    const title = `The event has ${count(blocked.size, 'blocked place')}.`;
    return this.#save('Changing the blocked places', title, {blocked: asRanges(blocked)});
  }

  /**
   * save is conditional, because a list of blocked places replaces a colleague's.
   * @param {string} what
   * @param {string} title
   * @param {object} body
   */
  #save(what, title, body) {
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
        return {title, text: `${event.available.toLocaleString('en')} of ${count(event.capacity, 'seat')} are free.`};
      },
    });
  }

  render() {
    const {shown} = this.former;
    return html`
      <div class="panel broad" data-key="places">
        <div class="head"><h2 tabindex="-1">Places</h2><button class="quiet" data-do="back">Back</button></div>
        <p class="fact"><b><bdi>${headingOf(this.view.session, shown)}</bdi></b><span>${appointment(shown)}</span></p>
        ${loaded(this.current, 'the event', ({event}) => [
          loaded(this.plans, 'the halls', (plans) => this.#halls(event, plans)),
          event.plan && this.occupancy.render(() => [this.#unplaced(event), this.#unsold(event), this.#blocking()]),
        ])}
      </div>`;
  }

  /**
   * @param {Event} event
   * @param {import('./hallspanel.js').Listed[]} plans
   */
  #halls({plan = ''}, plans) {
    const wanted = this.#wanted ?? plan;
    const options = plans.map(({planID, name, places}) => html`
      <option value="${planID}" ${planID === wanted && html`selected`}
        >${name || planID}, ${count(places, 'place')}</option>`);

    return html`
      <p class="row" data-key="halls">
        <label class="lab" for="plan">Hall</label>
        <select id="plan" data-change="plan"><option value="">No numbered seats</option>${options}</select>
        <button data-do="usePlan" ${blockedIf(this.view.action.busy || wanted === plan)}>Use it</button>
        ${plans.length === 0 && html`<span class="soft">Upload a plan under “Halls” first.</span>`}
      </p>`;
  }

  /** @param {Event} event */
  #unplaced({categories = {}}) {
    const planned = new Set(this.occupancy.plan.value?.rows.map(({category}) => category));
    const names = Object.keys(categories).filter((name) => !planned.has(name));
    return names.length > 0 && note({
      key: 'unplaced',
      title: `This hall has no places for ${list(names)}.`,
      text: 'Such seats are only counted, as for standing, and their tickets name no place.',
    });
  }

  /** @param {Event} event */
  #unsold({capacity, categories = {}}) {
    const plan = this.occupancy.plan.value;
    const planned = [...new Set(plan?.rows.map(({category}) => category))];
    const places = planned.reduce((sum, name) => sum + (name ? categories[name] : plan?.places ?? 0), 0);
    const canFollow = (this.view.session.registry.value?.level ?? 0) >= 6;
    return capacity < places && [
      note({
        key: 'unsold',
        title: `${count(places - capacity, 'place')} will stay unsold.`,
        text: `The event is limited to ${count(capacity, 'seat')}.`,
      }),
      canFollow && html`<p data-key="follow"><button data-do="follow">Sell all places</button></p>`,
    ];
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
        >${verb} ${places > 0 ? count(places, 'place') : 'places'}</button>`;

    return html`
      ${this.map.render({stateOf, mayPress: () => true})}
      ${this.reseating.render(html`
        <button data-do="chooseTaken" value="${this.reseating.place?.name}">Block or unblock</button>`)}
      <p class="row" data-key="blocking">
        ${button('Block', this.#chosen.size - toFree)}${button('Unblock', toFree)}
        <label class="row tick">
          <input type="checkbox" data-change="rows" ${this.#takesRows && html`checked`}>Choose whole rows
        </label>
      </p>
      <p class="small soft">
        Press a taken place to see who sits there. Blocking it keeps its ticket. Only a manager sells blocked places.
      </p>`;
  }
}
