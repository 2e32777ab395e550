// The step in which a manager removes an event, and first sees what that does to its bookings.

import {Archive} from './archive.js';
import {haveSameTitle, nounOf} from '../common/captions.js';
import {whenBeside, whenInFull} from '../common/dates.js';
import {groupBy} from '../common/groups.js';
import {placeWords} from '../common/hall.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, choices, confirmation, loaded} from '../common/parts.js';
import {RefundPanel, causeOf} from './refunds.js';
import {ReprintPanel} from './reprints.js';
import {hasPaused, searchIn} from '../common/search.js';
import {byCustomer, merged, tally} from '../common/seats.js';
import {Targets} from './targets.js';
import {count, keyOf, list} from '../common/words.js';
import {paces} from '../common/polling.js';
import {nameOf} from './eventnames.js';

/** planLifetime is for how many milliseconds a preview is kept while nothing that the page can see changes. */
const planLifetime = 10_000;

const fates = {
  rebook: 'Move bookings to another event',
  cancel: 'Cancel all bookings',
  refuse: 'Remove only if there are no bookings',
};

/** @typedef {import('../common/types.js').Affected} Affected */
/** @typedef {import('../common/types.js').Event} Event */

/**
 * @typedef {object} Plan The effects of a removal with rebooking.
 * @property {Event} [to] the one target; without it the cluster chooses
 * @property {Affected[]} affected all bookings, one for each customer
 * @property {{event: Event, bookings: Affected[]}[]} moves where they would go
 * @property {import('../common/types.js').Effect[]} released the holds and waiting-list entries to release
 * @property {string} [basis] what was known when the plan was made
 */

export class Removal {
  isOpen = false;
  /** fate is a key of fates, or archive. It is empty until the manager has chosen. */
  fate = '';
  /** @type {{revision?: number, titles: string[], isRepeated?: boolean} | undefined} what is to be confirmed */
  asked = undefined;

  /** @type {Load<string, Plan>} */
  plan = new Load(() => this.#question(), (_, signal, previous) => this.#load(signal, previous));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    removal: () => {
      this.isOpen = true;
      this.fate = '';
      this.targets.chosen = undefined;
      focusOn('[data-key=removal] h2');
    },
    stay: () => {
      this.isOpen = false;
      this.asked = undefined;
      focusOn('[data-do=removal]');
    },
    fate: (input) => {
      this.fate = input.value;
      this.asked = undefined;
    },
    target: (select) => {
      this.targets.choose(select.value);
      this.asked = undefined;
    },
    findTarget: async (input) => {
      if (await hasPaused(input)) {
        this.targets.search = searchIn(input, this.targets.search);
      }
    },
    remove: () => {
      this.asked = {revision: this.panel.event?.revision, titles: titlesIn(this.plan.value)};
      this.panel.editor.overtaken = undefined;
    },
  };

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
    this.targets = new Targets(this);
    this.archive = new Archive(panel);
    Object.assign(this.handlers, this.archive.handlers);
  }

  /** @returns {boolean} whether the manager can name the event that takes the bookings */
  get choosesTarget() {
    return this.isOpen && this.fate === 'rebook' && Boolean(this.panel.event?.booked);
  }

  /** @returns {boolean} whether the choice of a fate makes a difference */
  get #hasChoice() {
    const {booked, held, waiting} = this.panel.shown;
    return Boolean(booked || held || waiting) || this.archive.isOffered;
  }

  /** @returns {string | false} what the manager still has to choose before there is a preview */
  get #missingChoice() {
    if (!this.fate) {
      return this.#hasChoice && 'Choose one of these options to see what would happen.';
    }
    return this.choosesTarget && this.targets.chosen === undefined && 'Choose where to move the bookings.';
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.plan.watch(paces.staff, signal);
    this.targets.candidates.watch(paces.staff, signal);
  }

  /** @returns {string | undefined} what decides the target */
  #question() {
    if (!this.isOpen || this.fate === 'archive' || this.#missingChoice) {
      return undefined;
    }

    const {chosen} = this.targets;
    return this.choosesTarget && chosen ? keyOf(chosen) : 'the cluster';
  }

  /**
   * @param {AbortSignal} signal
   * @param {Plan} [previous]
   * @returns {Promise<Plan>}
   */
  async #load(signal, previous) {
    const {details, view} = this.panel;
    const chosen = this.choosesTarget ? this.targets.chosen : null;

    // A preview names every booking, so it is too long to be asked for each time.
    const known = [details.value, view.programme.value?.events, this.asked?.isRepeated && this.asked.titles];
    const basis = JSON.stringify([known, Math.floor(Date.now() / planLifetime)]);
    if (previous?.basis === basis) {
      return previous;
    }

    return {...await this.#preview(chosen ?? undefined, signal), basis};
  }

  /**
   * preview reads the targets themselves, because the response lacks their times.
   * @param {Event | undefined} to
   * @param {AbortSignal} [signal]
   * @returns {Promise<Plan>}
   */
  async #preview(to, signal) {
    const {path, view: {session: {api}}} = this.panel;
    const query = {bookings: 'rebook', to: to && keyOf(to)};
    /** @type {Partial<Plan>} */
    const {affected: parties = [], released = []} = await api.get(`${path}/removal`, query, signal);
    const apart = new Set(parties.filter((party) => party.apart).map(({customerID}) => customerID));
    const affected = byCustomer(parties).map((booking) => ({...booking, apart: apart.has(booking.customerID)}));

    const moves = [];
    for (const bookings of groupBy(affected.filter(isMoved), (booking) => this.#targetOf(booking))) {
      const {event} = await api.get(`/v1/events/${this.#targetOf(bookings[0])}`, {}, signal);
      moves.push({event, bookings});
    }
    return {to, affected, moves, released};
  }

  /**
   * @param {Affected} booking
   * @returns {string} the key of the event to which it moves
   */
  #targetOf({eventType = this.panel.shown.eventType, eventID}) {
    return keyOf({eventType, eventID});
  }

  /** remove sends the removal that the manager has confirmed. */
  async remove() {
    const {asked, panel, plan: {value: plan}} = this;
    if (asked && this.fate === 'archive') {
      this.asked = undefined;
      await this.archive.send();
      return;
    }
    if (!asked || !plan) {
      return;
    }

    // Consent to remove an empty event does not cover a booking that has come since.
    const fate = isEmpty(plan) || !this.fate ? 'refuse' : this.fate;
    const to = fate === 'rebook' && plan.to ? `&to=${encodeURIComponent(keyOf(plan.to))}` : '';
    this.asked = undefined;
    await panel.view.send({
      what: `Removing ${nameOf(panel.view.session, panel.shown)}`,
      method: 'DELETE',
      path: `${panel.path}?bookings=${fate}${to}`,
      headers: asked.revision ? {'If-Match': `"${asked.revision}"`} : undefined,
      memo: {removed: panel.shown},
      check: fate === 'rebook' ? () => this.#hasShownTitles(plan, asked) : undefined,
      done: ({affected = [], released = []}) => {
        panel.editor.edits = {};
        showAffected(panel.view, panel.shown, {affected, released});
        return {title: 'Event removed.', text: `${report(byCustomer(affected), released)} ${aboutTickets(affected)}`};
      },
    });
  }

  /**
   * remarks says why guests are not moved, and what the others have to know.
   * @param {Plan} plan
   */
  #remarks({affected}) {
    const lost = groupBy(affected.filter((booking) => !isMoved(booking)), causeOf);
    const apart = affected.filter((booking) => booking.apart);
    const sentences = [
      ...lost.map((all) => `${tally(all, 'booking')} cannot be moved: ${causeOf(all[0])}.`),
      apart.length > 0 && `${tally(apart, 'booking')} would not have seats together.`,
      aboutTickets(affected),
    ];
    return sentences.filter(Boolean).map((sentence) => html`<span class="move">${sentence}</span>`);
  }

  /**
   * hasShownTitles repeats the preview, and reports whether the manager has seen the titles of all events that bookings
   * would now move to. If not, it asks for confirmation again.
   * @param {Plan} plan
   * @param {{revision?: number, titles: string[]}} asked
   */
  async #hasShownTitles({to}, asked) {
    const titles = titlesIn(await this.#preview(to));
    if (titles.every((title) => asked.titles.includes(title))) {
      return true;
    }

    this.asked = {...asked, titles, isRepeated: true};
    await this.plan.refresh();
    return false;
  }

  /** fatesByCustomer returns a function that says what would become of a booking, or none outside this step. */
  fatesByCustomer() {
    const plan = this.plan.value;
    if (!plan || !this.fate) {
      return undefined;
    }

    const names = new Map(plan.moves.map(({event}) => [keyOf(event), this.#name(event)]));
    const moves = new Map(plan.affected.map((booking) => [booking.customerID, booking]));
    return (/** @type {string} */ customer) => {
      if (this.fate === 'refuse') {
        return html`<span>keeps the seat</span>`;
      }
      const booking = moves.get(customer);
      const target = this.fate === 'rebook' && booking && names.get(this.#targetOf(booking));
      const places = booking?.places && `: ${placeWords(booking.places)}${booking.apart ? ' (apart)' : ''}`;
      return target ? html`<span>→ ${target}${places}</span>` : html`<span class="loses">loses the seat</span>`;
    };
  }

  /** @param {Event} target */
  #name(target) {
    const {shown, view} = this.panel;
    const type = target.eventType !== shown.eventType && view.session.typeLabel(target.eventType);
    const rest = [type, whenBeside(target, shown)].filter(Boolean).join(', ');
    return target.title ? html`<bdi>${target.title}</bdi>, ${rest}` : rest;
  }

  render() {
    if (!this.isOpen) {
      return !this.panel.editor.step && html`
        <p class="step" data-key="step"><button class="quiet" data-do="removal">Remove this event…</button></p>`;
    }

    const archive = 'Archive the event (no bookings are moved or refunded)';
    const offered = this.archive.isOffered ? {archive, ...fates} : fates;
    return html`
      <section data-key="removal">
        <div class="head">
          <h2 tabindex="-1">Remove this event</h2>
          <button class="quiet" data-do="stay">Keep the event</button>
        </div>
        ${this.#hasChoice && html`
          <fieldset class="opts" data-key="fates">
            <legend class="gone">What to do with the bookings</legend>
            ${choices('fate', offered, this.fate, 'fate')}
          </fieldset>`}
        ${this.choosesTarget && this.targets.render()}
        ${this.#effects()}
      </section>`;
  }

  #effects() {
    if (this.#missingChoice) {
      return html`
        <p class="moves soft" data-key="missing choice">${this.#missingChoice}</p>
        <p class="row" data-key="remove"><button data-do="remove" disabled>Remove event</button></p>`;
    }
    if (this.fate === 'archive') {
      return this.archive.render(Boolean(this.asked));
    }
    return loaded(this.plan, 'the preview', (plan) => this.#consequences(plan));
  }

  /** @param {Plan} plan */
  #consequences(plan) {
    const {affected, moves, released} = plan;
    const {shown, event, details, view} = this.panel;
    const isKept = (/** @type {Affected} */ booking) => this.fate === 'rebook' && isMoved(booking);
    const moved = affected.filter(isKept);
    const cancelled = affected.filter((booking) => !isKept(booking));
    const isRefused = this.fate === 'refuse' && (affected.length > 0 || Boolean(event?.held));
    const isChosen = Boolean(this.fate) || isEmpty(plan); // the preview may know of a first booking before the panel
    const isPossible = isChosen && !isRefused && details.state === 'loaded' && this.plan.state === 'loaded';
    const inNumbers = `Remove event (move ${moved.length}, cancel ${cancelled.length})`;
    const words = affected.length > 0 && !isRefused ? inNumbers : 'Remove event';

    const effect = affected.length > 0 ? `${tally(moved)} will be moved, ${tally(cancelled)} cancelled. ` : '';
    const endsOthers = released.some((ended) => keyOf(ended) !== this.panel.key);
    const others = endsOthers ? 'Held orders will be released in full, including their seats for other events. ' +
      'So will any held order that blocks its own customer from being moved. ' : '';
    const ends = released.length > 0 ? `${endings(released)} will be released. ${others}` : '';
    const isMove = this.fate === 'rebook' && affected.length > 0;
    const targets = isMove && [moves.map((move) => this.#move(move)), this.#remarks(plan)];
    const name = [shown.title, whenInFull(shown)].filter(Boolean).join(', ');
    const again = this.asked?.isRepeated && 'Availability has changed, ' +
      'so guests would be moved to an event with a different title. Please check again. ';
    const used = event?.checkedIn ? `This includes ${count(event.checkedIn, 'used ticket')}. ` : '';
    const reach = !isEmpty(plan) && !isRefused ? this.panel.removalAudience.wordsForRemoval : '';
    const telling = !isEmpty(plan) ?
      `${reach || 'DEMS sends no emails about this.'} You will get a list of the affected guests. ` : '';
    const question = this.asked && isPossible && confirmation({
      title: `Remove this ${nounOf(view.session, shown)} with ${tally(affected, 'booking')}?`,
      text: [again, `${name}. ${effect}${used}`, targets, `${ends}${telling}This cannot be undone.`],
      yes: `Remove event with ${tally(affected, 'booking')}`,
      blocked: view.action.busy,
    });

    return html`
      ${targets && html`<p class="moves" data-key="moves">${targets}</p>`}
      ${ends && html`
        <p class="row" data-key="ends"
          >${isRefused ? 'The event cannot be removed while it has bookings or holds.' : ends}</p>`}
      ${reach && !question && html`<p class="moves" data-key="reach">${reach}</p>`}
      <p class="row" data-key="remove">
        <button data-do="remove" ${!isPossible && html`disabled`} ${blockedIf(view.action.busy)}>${words}</button>
      </p>
      ${question}
      <p class="small soft"
        >This is a preview, and availability may change. You will see the actual result after you confirm.</p>`;
  }

  /** @param {{event: Event, bookings: Affected[]}} move */
  #move({event, bookings}) {
    const tag = !haveSameTitle(event, this.panel.shown) && html`<small class="tag">different title</small>`;
    return html`<span class="move">${tally(bookings)} to ${this.#name(event)} ${tag}</span>`;
  }
}

/** @param {Affected} booking */
function isMoved({outcome}) {
  return outcome === 'rebooked';
}

/** @param {Plan} plan */
function isEmpty({affected, released}) {
  return affected.length + released.length === 0;
}

/** @param {Plan} [plan] */
function titlesIn(plan) {
  return plan?.moves.map(({event}) => event.title ?? '') ?? [];
}

/** @param {Affected[]} affected */
function aboutTickets(affected) {
  if (!affected.some(isMoved)) {
    return '';
  }
  if (affected.some(({formerPlaces}) => formerPlaces)) {
    return 'Tickets for moved bookings stay valid, but some have new seats and need to be reprinted.';
  }
  return 'Tickets for moved bookings stay valid, including printed ones.';
}

/**
 * report says what a removal has done.
 * @param {Affected[]} affected
 * @param {import('../common/types.js').Effect[]} released
 */
function report(affected, released) {
  const moved = affected.filter(isMoved);
  const titles = new Set(moved.flatMap(({title}) => title ? [`“${title}”`] : []));
  const sentences = [
    `${tally(moved, 'booking')} moved, ${tally(affected.filter((booking) => !isMoved(booking)))} cancelled.`,
    titles.size > 0 && `Guests now have seats for ${list([...titles])}.`,
    released.length > 0 && `${endings(released)} released.`,
  ];
  return sentences.filter(Boolean).join(' ');
}

/**
 * showAffected opens the list of those whom staff must tell, refund or give a new ticket after a removal, if any.
 * @param {import('./city.js').CityView} view
 * @param {import('../common/types.js').Event} removed
 * @param {import('./refunds.js').Aftermath} aftermath
 */
export function showAffected(view, removed, aftermath) {
  const guests = new RefundPanel(view, removed, aftermath);
  const {lost, others, moves} = guests;
  if (lost.length + others.length > 0) {
    view.open(lost.length === 0 && moves.length > 0 ? new ReprintPanel(view, guests, moves) : guests);
  } else if (view.panel?.key === keyOf(removed)) {
    view.open(undefined);
  }
}

/**
 * endings counts the holds and waiting-list entries that a removal releases: 2 holds and 1 waiting-list spot. A held
 * order counts as one hold, and is released with all of its items.
 * @param {import('../common/types.js').Effect[]} released
 */
function endings(released) {
  const held = released.filter(({outcome}) => outcome === 'released');
  const holds = merged(held, ({customerID, orderID = ''}) => `${customerID} ${orderID}`);
  const waits = released.filter(({outcome}) => outcome === 'left').length;

  const parts = [holds.length > 0 && tally(holds, 'hold'), waits && count(waits, 'waiting-list spot')];
  return parts.filter(Boolean).join(' and ');
}
