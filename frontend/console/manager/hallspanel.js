// The panel in which a manager sees the plans of the city's halls, and removes them.

import {hallOf} from '../common/hall.js';
import {HallMap} from '../common/hallmap.js';
import {catchFocus, focusOn} from '../common/input.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {readPlan} from '../common/occupancy.js';
import {confirmation, loaded} from '../common/parts.js';
import {PlanUpload} from './planupload.js';
import {count} from '../common/words.js';
import {paces} from '../common/polling.js';

/** @typedef {{planID: string, name?: string, places: number}} Listed */

/**
 * plansOf loads the plans of the manager's city.
 * @param {import('../common/session.js').Session} session
 * @returns {Load<boolean, Listed[]>}
 */
export function plansOf(session) {
  const {api, homeCity} = session;
  return new Load(always, async (_, signal) => {
    /** @type {{plans: Listed[]}} */
    const {plans} = await api.get('/v1/plans', {city: homeCity}, signal);
    return plans;
  });
}

/**
 * planOptions returns the options of the field that selects an event's seating plan.
 * @param {Listed[]} plans
 * @param {string} chosen
 */
export function planOptions(plans, chosen) {
  return html`<option value="">No numbered seats</option>${plans.map(({planID, name, places}) => html`
    <option value="${planID}" ${planID === chosen && html`selected`}
      >${name || planID}, ${count(places, 'seat')}</option>`)}`;
}

export class HallsPanel {
  opener = '.title [data-do=halls]';
  /** @type {string | undefined} the ID of the plan that is drawn */
  shown = undefined;
  /** asked is the ID of the plan whose removal is to be confirmed, or empty. */
  asked = '';

  /** @type {Load<string, import('../common/hall.js').Plan>} */
  plan = new Load(() => this.shown, (id, signal) => readPlan(this.view.session.api, id, signal));

  /** @param {import('./city.js').CityView} view */
  constructor(view) {
    this.view = view;
    this.plans = plansOf(view.session);
    this.upload = new PlanUpload(this);
    this.map = new HallMap(() => hallOf(this.upload.plan ?? this.plan.value), () => {});

    /** @type {import('../common/types.js').Handlers} */
    this.handlers = {
      ...this.map.handlers,
      ...this.upload.handlers,
      showPlan: (button) => {
        this.shown = this.shown === button.value ? undefined : button.value;
        this.map.reset();
      },
      ask: (button) => {
        this.asked = button.value;
      },
      keep: () => {
        const opener = `[data-do=ask][value="${this.asked}"]`;
        this.asked = '';
        focusOn(opener);
      },
      confirm: () => this.#remove(this.asked),
    };
  }

  /** @returns {string | undefined} */
  get unsaved() {
    return this.upload.file && 'The uploaded seating plan has not been saved.';
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.plans.watch(paces.staff, signal);
    this.plan.once(signal);
    this.upload.answer.once(signal);
    this.map.watch(signal);
  }

  /** @param {string} id */
  async #remove(id) {
    this.asked = '';
    this.shown = undefined;
    await this.view.send({
      what: `Removing seating plan ${id}`,
      method: 'DELETE',
      path: `/v1/plans/${id}`,
      done: async () => {
        await this.plans.refresh();
        return {title: `Seating plan ${id} removed.`};
      },
    });
    catchFocus('.city .side h2');
  }

  /** drawing shows the uploaded plan, or else the chosen one. */
  drawing() {
    return this.map.render({stateOf: () => 'free', mayPress: () => false});
  }

  render() {
    const list = (/** @type {Listed[]} */ plans) => html`
      <ul class="owned" data-key="plans">${plans.map((plan) => this.#line(plan))}</ul>`;
    return html`
      <div class="panel broad" data-key="halls">
        <div class="head"><h2 tabindex="-1">Seating plans</h2><button class="quiet" data-do="close">Close</button></div>
        ${this.upload.render()}
        ${!this.upload.file && loaded(this.plans, 'the seating plans', list)}
      </div>`;
  }

  /** @param {Listed} plan */
  #line({planID, name, places}) {
    const isShown = planID === this.shown;
    return html`
      <li data-key="${planID}">
        <p><b><bdi>${name}</bdi></b> ${count(places, 'seat')} <span class="id">${planID}</span></p>
        <p class="do">
          <button class="quiet" data-do="showPlan" value="${planID}" aria-expanded="${String(isShown)}"
            >${isShown ? 'Hide' : 'Show'} the seat map</button>
          <button class="quiet" data-do="ask" value="${planID}" aria-label="Remove ${planID}">Remove</button>
        </p>
        ${planID === this.asked && confirmation({
          title: `Remove seating plan ${planID}?`,
          text: 'To get it back, you will have to upload its file again.',
          yes: 'Remove the plan',
          blocked: this.view.action.busy,
        })}
        ${isShown && loaded(this.plan, 'the seating plan', () => this.drawing())}
      </li>`;
  }
}
