// The hall of an event, and which of its seats are taken.

import {hallOf, statesIn} from './hall.js';
import {t} from './language.js';
import {Load} from './load.js';
import {loaded} from './parts.js';
import {keyOf} from './words.js';

/** Occupancy loads the plan once. It polls the state, which is sent only if it has changed. */
export class Occupancy {
  /**
   * @param {import('./session.js').Session} session
   * @param {() => import('./types.js').Captioned | undefined} event returns the one whose map is shown
   */
  constructor({api, halls}, event) {
    const question = () => {
      const shown = event();
      return shown?.plan ? keyOf(shown) : undefined;
    };

    /** @type {Load<string, {plan: string, state: string}>} */
    this.places = new Load(question, (key, signal) => api.ask('GET', `/v1/events/${key}/places`, {signal}));
    /** @type {Load<string, import('./hall.js').Plan>} The event has the plan's ID, so this need not wait for places. */
    this.plan = new Load(() => this.places.value?.plan ?? event()?.plan, async (id, signal) => {
      const shown = event();
      return (shown?.plan === id && halls.preloaded(shown)) || readPlan(api, id, signal);
    });
  }

  /**
   * @param {import('./polling.js').Pace} pace
   * @param {AbortSignal} signal
   * @param {() => boolean} [mayRest] reports whether the map need not be updated for now
   */
  watch(pace, signal, mayRest) {
    this.places.watch(pace, signal, mayRest);
    this.plan.once(signal);
  }

  get hall() {
    return this.places.value && hallOf(this.plan.value);
  }

  /** isLoading is true until the hall is there, or has failed to come. */
  get isLoading() {
    const states = [this.places.state, this.plan.state];
    return this.places.question() !== undefined && !states.includes('failed') && states.includes('loading');
  }

  states() {
    return statesIn(this.places.value?.state);
  }

  /** @param {() => unknown} show is called once the hall is there */
  render(show) {
    return loaded(this.places, t('load.seats'), () => loaded(this.plan, t('load.plan'), show));
  }
}

/**
 * @param {import('./api.js').Api} api
 * @param {string} id
 * @param {AbortSignal} signal
 * @returns {Promise<import('./hall.js').Plan>}
 */
export async function readPlan(api, id, signal) {
  const {plan} = await api.get(`/v1/plans/${id}`, {}, signal);
  return plan;
}
