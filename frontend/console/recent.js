// The recent changes of an event as its manager sees them.

import {appointment, moment, nameOf} from './captions.js';
import {readChanges} from './feed.js';
import {namedIn} from './fields.js';
import {Load} from './load.js';
import {html} from './markup.js';
import {eventsOf} from './notices.js';
import {loaded} from './parts.js';
import {count, eventOf, keyOf, list} from './words.js';

const changesShown = 20;

/** namesShown is how many customers with the same fate are named. More are counted. */
const namesShown = 3;

/** @type {Record<string, string>} by operation */
const deeds = {
  bookEvent: 'booked',
  cancelEvent: 'cancelled',
  holdSeat: 'held a seat',
  releaseHold: 'released a seat',
  joinWaitlist: 'joined the waiting list',
  leaveWaitlist: 'left the waiting list',
};

/** @type {Record<string, string>} by the outcome and reason of an effect */
const fates = {
  'booked waitlist': 'Booked from the waiting list',
  'held waitlist': 'Offered a seat from the waiting list',
  'released expired': 'Hold expired',
  'released event_removed': 'Hold ended',
  'left monthly_limit': 'Off the waiting list for the monthly limit',
  'left sales_closed': 'Off the waiting list as sales closed',
  'left event_removed': 'Off the waiting list',
};

/** @typedef {import('./types.js').Change} Change */
/** @typedef {{id: string, time: string, text: string}} Line */
/** @typedef {{lines: Line[], cursor?: import('./feed.js').Cursor}} Lines The newest is first. */

export class Recent {
  /** @type {Load<true, Lines>} */
  changes = new Load(() => this.#exists() || undefined, (_, signal, previous) => this.#load(signal, previous));

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @returns {boolean} whether the cluster has a change feed */
  #exists() {
    return Boolean(this.panel.event?.revision);
  }

  /**
   * @param {AbortSignal} signal
   * @param {Lines} [previous]
   * @returns {Promise<Lines>}
   */
  async #load(signal, previous) {
    const {key, view} = this.panel;
    const query = {filter: eventOf(key), last: changesShown, cursor: previous?.cursor};
    const {changes, cursor, hasMore, isFresh} = await readChanges(view.session.api, query, signal);

    const added = changes.slice(-changesShown).reverse().map((change) => {
      const sentences = [deedOf(view.session, change, key), ...effectsOf(change, key)];
      return {id: change.id, time: change.time, text: sentences.join(' ')};
    });
    const lines = [...added, ...(isFresh ? [] : previous?.lines ?? [])].slice(0, changesShown);

    // In a rush the next load skips to the newest changes.
    return {lines, cursor: hasMore ? undefined : cursor};
  }

  render() {
    const show = (/** @type {Lines} */ {lines}) => lines.length === 0 ? html`<p class="soft">None lately.</p>` : html`
      <ol>${lines.map(({id, time, text}) => html`
        <li data-key="${id}">${text} <time class="soft" datetime="${time}">${moment(time)}</time></li>`)}
      </ol>`;

    return this.#exists() && html`
      <section class="recent" data-key="recent">
        <div class="head"><h2>Recent changes</h2></div>
        ${loaded(this.changes, 'the recent changes', show)}
      </section>`;
  }
}

/**
 * deedOf says what the operation of a change did to an event.
 * @param {import('./session.js').Session} session
 * @param {Change} change
 * @param {string} key of the event
 */
function deedOf(session, change, key) {
  const {op, by, customerID, outcome, before, title, date, capacity = 0, affected = []} = change;
  const [event, target] = eventsOf(change);
  const isHere = keyOf(event) === key;
  const who = by === customerID ? by : `${by}, for ${customerID},`;
  const name = (/** @type {import('./types.js').Captioned} */ other) => nameOf(session, other);

  switch (op) {
    case 'addEvent': {
      const details = namedIn(change).join(', ');
      const verb = outcome === 'created' ? 'added' : 'saved';
      const former = before ? ` Before: ${appointment({...event, ...before})}.` : '';
      return `${by} ${verb} it with ${count(capacity, 'seat')}.${details && ` Set: ${details}.`}${former}`;
    }
    case 'removeEvent': {
      const moved = affected.filter((booking) => keyOf({eventType: event.eventType, ...booking}) === key).length;
      return isHere ?
        `${by} removed it with ${count(affected.length, 'booking')}.` :
        `${by} removed ${name({...event, title, date})}, which moved ${count(moved, 'booking')} here.`;
    }
    case 'swapEvent':
      return `${who} swapped ${isHere ? `to ${name(target)}` : `here from ${name(event)}`}.`;
    case 'closeSales':
      return 'Sales closed.';
    default:
      return isHere && op in deeds ? `${who} ${deeds[op]}.` : '';
  }
}

/**
 * effectsOf returns a sentence for each fate that a change brought to holds and waits of an event.
 * @param {Change} change
 * @param {string} key of the event
 */
function effectsOf({effects = []}, key) {
  const here = effects.filter((effect) => keyOf(effect) === key);
  return Object.entries(fates).flatMap(([kind, words]) => {
    const names = here.filter(({outcome, reason}) => `${outcome} ${reason}` === kind).map(({customerID}) => customerID);
    const who = names.length > namesShown ? count(names.length, 'customer') : list(names);
    return names.length > 0 ? [`${words}: ${who}.`] : [];
  });
}
