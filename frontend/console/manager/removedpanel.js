// The panel with the city's removed events, from which a manager gets back to the guests to tell or refund.

import {moment} from '../common/captions.js';
import {eventsOf} from '../common/changes.js';
import {readAllChanges} from '../common/feed.js';
import {Load, always} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded} from '../common/parts.js';
import {cityOf} from '../common/ids.js';
import {nameOf} from './eventnames.js';
import {RefundPanel} from './refunds.js';

/**
 * @typedef {import('../common/types.js').Captioned & Required<import('./refunds.js').Aftermath> &
 *   {id: string, time: string, by?: string}} Removal
 */

/** RemovedPanel reads the change feed, so it also has the removals of other managers, devices and programs. */
export class RemovedPanel {
  opener = '.title [data-do=removed]';

  /** @type {Load<boolean, Removal[]>} */
  removals = new Load(always, (_, signal) => this.#read(signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    showAffected: (button) => {
      const removal = this.removals.value?.find(({id}) => id === button.value);
      if (removal) {
        this.view.goTo(new RefundPanel(this.view, removal, removal, this));
      }
    },
  };

  /** @param {import('./city.js').CityView} view */
  constructor(view) {
    this.view = view;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.removals.keep(signal);
  }

  /**
   * read returns the removals that affected somebody, the newest first.
   * @param {AbortSignal} signal
   * @returns {Promise<Removal[]>}
   */
  async #read(signal) {
    const {api, homeCity} = this.view.session;
    const changes = await readAllChanges(api, {city: homeCity, op: 'removeEvent'}, signal);

    return changes.reverse().flatMap((change) => {
      const {id, time, by, title, date, affected = [], effects = []} = change;
      const [event] = eventsOf(change);
      const released = effects.filter(({reason}) => reason === 'event_removed');

      // The feed also has another city's removal if that has released an order with seats in this city.
      const isListed = cityOf(event.eventID) === homeCity && affected.length + released.length > 0;
      return isListed ? [{...event, title, date, id, time, by, affected, released}] : [];
    });
  }

  render() {
    return html`
      <div class="panel" data-key="removed">
        <div class="head">
          <h2 tabindex="-1">Removed events</h2>
          <button class="quiet" data-do="close">Close</button>
        </div>
        ${loaded(this.removals, 'the removed events', (removals) => this.#list(removals))}
      </div>`;
  }

  /** @param {Removal[]} removals */
  #list(removals) {
    if (removals.length === 0) {
      return html`<p class="soft">The history has no removal that affected any guests.</p>`;
    }
    return removals.map((removal) => html`
      <p class="fact" data-key="${removal.id}">
        <b id="removal-${removal.id}">${nameOf(this.view.session, removal)}</b>
        <span class="soft small">Removed by ${removal.by}, ${moment(removal.time, this.view.session.homeZone)}</span>
      </p>
      <p data-key="show ${removal.id}">
        <button data-do="showAffected" value="${removal.id}" aria-describedby="removal-${removal.id}"
          >Show who was affected</button>
      </p>`);
  }
}
