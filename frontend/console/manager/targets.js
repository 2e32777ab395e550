// The events to which a manager can move the bookings of a removed one.

import {readEvents} from './pages.js';
import {haveSameTitle} from '../common/captions.js';
import {firstDayFrom, whenBeside} from '../common/dates.js';
import {cityOf, isOwn} from '../common/ids.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {keyOf} from '../common/words.js';

/** othersShown is how many events with other titles are offered. The search finds the rest. */
const othersShown = 50;

/** @typedef {import('../common/types.js').Event} Event */
/** @typedef {import('../common/types.js').EventPage} EventPage */
/** @typedef {{repeats: Event[], others: Event[]}} Candidates Repeats have the title of the removed event. */

/** Targets is the choice of the one event that takes the bookings. */
export class Targets {
  /** @type {Event | null | undefined} null for the cluster's own choice; undefined until the manager has chosen */
  chosen = undefined;
  /** search is a part of a title or venue. */
  search = '';

  /** @type {Load<{q: string}, Candidates>} */
  candidates = new Load(
    () => this.removal.choosesTarget ? {q: this.search} : undefined,
    ({q}, signal) => this.#load(q, signal));

  /** @param {import('./removal.js').Removal} removal */
  constructor(removal) {
    this.removal = removal;
    this.panel = removal.panel;
  }

  /** @param {string} key of an offered event, or empty */
  choose(key) {
    // An event that has just left the list must not turn into the cluster's own choice.
    this.chosen = key ? this.#offered().find((event) => keyOf(event) === key) : null;
  }

  /**
   * repeats returns the coming events that have the same type and title, and a free seat.
   * @param {AbortSignal} signal
   */
  async #repeats(signal) {
    const {shown, key, view} = this.panel;
    if (!shown.title) {
      return [];
    }

    const query = {...this.#query(), eventType: shown.eventType, q: shown.title};
    const {events} = await readEvents(view.session.api, query, signal, 1);
    return events.filter((event) => haveSameTitle(event, shown) && keyOf(event) !== key);
  }

  #query() {
    const {shown, view} = this.panel;
    return {city: cityOf(shown.eventID), from: view.session.today, available: 'true'};
  }

  /**
   * @param {string} q
   * @param {AbortSignal} signal
   * @returns {Promise<Candidates>}
   */
  async #load(q, signal) {
    const {shown, key, view} = this.panel;
    const repeats = await this.#repeats(signal);
    const {today} = view.session;
    const from = q ? today : firstDayFrom(shown, today);

    /** @type {EventPage} */
    const page = await view.session.api.get('/v1/events', {...this.#query(), from, q, limit: othersShown}, signal);
    const taken = new Set([key, ...repeats.map(keyOf)]);
    return {repeats, others: page.events.filter((event) => !taken.has(keyOf(event)))};
  }

  /** offered has the chosen target even if the search does not find it. */
  #offered() {
    const candidates = this.candidates.value;
    const found = candidates ? [...candidates.repeats, ...candidates.others] : [];
    const {chosen} = this;
    const isMissing = chosen && !found.some((event) => keyOf(event) === keyOf(chosen));
    return isMissing ? [chosen, ...found] : found;
  }

  render() {
    const {shown} = this.panel;
    const offered = this.#offered();
    const isRepeat = (/** @type {Event} */ event) => Boolean(event.title) && haveSameTitle(event, shown);
    const automatic = isOwn(shown.eventID) ? 'Later events with this title' :
      'Later events of this type, with any title';

    return html`
      <div class="fields" data-key="targets">
        <div>
          <label class="lab" for="target">Move them to</label>
          <select id="target" data-change="target">
            <option data-key="none" value="none" disabled ${this.chosen === undefined && html`selected`}
              >Choose an event</option>
            <option data-key="automatic" value="" ${this.chosen === null && html`selected`}>${automatic}</option>
            ${this.#group('Same title', offered.filter(isRepeat))}
            ${this.#group('Other events', offered.filter((event) => !isRepeat(event)))}
          </select>
        </div>
        <div>
          <label class="lab" for="targetSearch">Search for other events</label>
          <input id="targetSearch" type="search" data-input="findTarget" value="${this.search}" maxlength="200"
            placeholder="Title or venue" autocomplete="off">
        </div>
      </div>
      ${this.candidates.failure && loaded(this.candidates, 'the other events', () => false)}`;
  }

  /**
   * @param {string} label
   * @param {Event[]} events
   */
  #group(label, events) {
    const {shown, view} = this.panel;
    const current = this.chosen && keyOf(this.chosen);
    const options = events.map((event) => {
      const name = event.title ?? view.session.typeLabel(event.eventType);
      const parts = [name, whenBeside(event, shown), event.venue, `${event.available.toLocaleString('en')} available`];
      return html`
        <option data-key="${keyOf(event)}" value="${keyOf(event)}" ${keyOf(event) === current && html`selected`}
          >${parts.filter(Boolean).join(', ')}</option>`;
    });
    return events.length > 0 && html`<optgroup data-key="${label}" label="${label}">${options}</optgroup>`;
  }
}
