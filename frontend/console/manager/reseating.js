// The step in which a manager sees who has a seat, and gives that guest another.

import {moment} from '../common/captions.js';
import {movesIn} from '../common/changes.js';
import {guestLine} from '../common/guestline.js';
import {categoryWords, isSplit, placeWords, seatingOf} from '../common/hall.js';
import {customerPath} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded} from '../common/parts.js';
import {ReprintPanel} from './reprints.js';
import {count, keyOf} from '../common/words.js';
import {whoIs} from '../common/names.js';

/** @typedef {import('../common/hall.js').Place} Place */
/** @typedef {{seat?: import('./finder.js').Seat, party?: (string | undefined)[]}} Sitter */

const cursorPlace = '.hall [tabindex="0"]';

/** Reseating handles clicks on taken seats, and all clicks on the map while a guest is being moved. */
export class Reseating {
  /** @type {Place | undefined} */
  place = undefined;
  /** @type {Place | undefined} */
  #target = undefined;
  #isMoving = false;
  /** @type {Map<unknown, import('../common/changes.js').Move>} those that were made here, by ticket */
  #moves = new Map();

  /** @type {Load<string, Sitter>} */
  sitter = new Load(() => this.place?.name, (name, signal) => this.#find(name, signal));
  /** @type {Load<string, Sitter>} */
  other = new Load(() => this.#target?.name, (name, signal) => this.#find(name, signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    guest: (button) => this.panel.showGuest(button.value),
    move: () => {
      this.#isMoving = true;
      focusOn(cursorPlace);
    },
    reseat: () => this.#reseat(),
    leaveSeated: () => this.close(),
    reprint: () => {
      const {view} = this.panel;
      view.goTo(new ReprintPanel(view, view.panel, [...this.#moves.values()]));
    },
  };

  /**
   * @param {import('./eventpanel.js').EventPanel} panel
   * @param {import('../common/occupancy.js').Occupancy} occupancy
   */
  constructor(panel, occupancy) {
    this.panel = panel;
    this.occupancy = occupancy;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.sitter.once(signal);
    this.other.once(signal);
  }

  /**
   * press handles a click on a seat, and reports whether it has consumed the click.
   * @param {Place} place
   */
  press(place) {
    const isTaken = this.occupancy.states()(place) === 'taken';
    if (this.#isMoving) {
      this.#target = place.name === this.place?.name ? undefined : place;
    } else {
      this.place = isTaken ? place : undefined;
    }
    return this.#isMoving || isTaken;
  }

  /** @param {Place} place */
  marks({name}) {
    return name === this.place?.name || name === this.#target?.name;
  }

  close() {
    this.place = undefined;
    this.#target = undefined;
    this.#isMoving = false;
    focusOn(cursorPlace);
  }

  /**
   * find looks up who has a seat in the guest list, because the seat map has no customers.
   * @param {string} name
   * @param {AbortSignal} signal
   * @returns {Promise<Sitter>}
   */
  async #find(name, signal) {
    const {finder, view, key} = this.panel;
    const [seat] = await finder.findAll(({place, places = []}) => place === name || places.includes(name), signal, 1);
    if (!seat || seat.expires) {
      return {seat};
    }

    /** @type {import('../common/types.js').Schedule} */
    const {bookings} = await view.session.api.get(`${customerPath(seat.customerID)}/bookings`, {}, signal);
    return {seat, party: bookings.find((booking) => keyOf(booking) === key)?.tickets.map(({place}) => place)};
  }

  /** reseat asks for an exchange only if the manager has been shown a guest at the target. */
  #reseat() {
    const number = this.sitter.value?.seat?.ticket;
    const place = this.#target?.name;
    return this.panel.view.send({
      what: `Moving ticket ${number} to ${placeWords([place])}`,
      method: 'PUT',
      path: `/v1/tickets/${number}/place`,
      body: {place, exchange: Boolean(this.other.value?.seat) || undefined},
      refused: () => this.other.refresh().then(() => false),
      done: ({ticket, exchanged}) => {
        for (const move of movesIn({...ticket, exchanged})) {
          this.#moves.set(move.ticket, move);
        }
        this.close();

        const say = (/** @type {import('./finder.js').Seat} */ seat) => {
          return `${whoIs(seat.customerID)} now has ${placeWords([seat.place])}.`;
        };
        return {title: say(ticket), text: exchanged && say(exchanged)};
      },
    });
  }

  /** @param {unknown} [buttons] further ones for the pressed seat */
  render(buttons) {
    const {place} = this;
    if (!place) {
      return this.#moves.size > 0 && html`
        <p class="row" data-key="reprint">
          <button type="button" data-do="reprint">Print ${count(this.#moves.size, 'new ticket')}</button>
        </p>`;
    }

    const {seat} = this.sitter.value ?? {};
    const mayMove = seat && !seat.expires;
    const move = mayMove && html`<button type="button" class="main" data-do="move">Move to another seat</button>`;
    return html`
      <div class="note sitter" data-key="sitter" role="status">
        <div>${this.#who(place, this.sitter)}</div>
        ${this.#target && html`<div data-key="target">${this.#who(this.#target, this.other)}</div>`}
        <p class="do" data-key="do">
          ${this.#isMoving ? this.#nextStep(place) : [move, buttons]}
          <button type="button" class="quiet" data-key="leave" data-do="leaveSeated">Cancel</button>
        </p>
      </div>`;
  }

  /**
   * @param {Place} place
   * @param {Load<string, Sitter>} sitter
   */
  #who({name}, sitter) {
    return [html`<b>${placeWords([name])}</b>`, loaded(sitter, 'the guest', ({seat, party = []}) => {
      if (!seat) {
        return html`<p>This seat is not taken.</p>`;
      }

      const {homeZone} = this.panel.view.session;
      const claim = seat.expires ? `held until ${moment(seat.expires, homeZone)}` : `ticket ${seat.ticket}`;
      const facts = [claim, this.panel.partyOf(seat), seat.checkedIn && 'checked in'];
      const split = isSplit(this.occupancy.hall, party);
      return html`
        <p>${guestLine(this.panel.view.session, seat.customerID, facts)}</p>
        ${party.length > 1 && html`<p>Seats in this group: ${seatingOf({places: party, split})}.</p>`}`;
    })];
  }

  /** @param {Place} place */
  #nextStep({category}) {
    const {value} = this.other;
    if (!this.#target) {
      return 'Click the new seat. If it is taken, the two guests swap seats.';
    }
    if (this.#target.category !== category) {
      const label = categoryWords(this.occupancy.hall, category) || 'no category';
      return `This ticket is for ${label}. Click a seat in that category.`;
    }
    if (value?.seat?.expires) {
      return 'That seat is on hold, so it cannot be swapped. Click another seat.';
    }
    return value && html`
      <button type="button" class="main" data-key="reseat" data-do="reseat" ${blockedIf(this.panel.view.action.busy)}
        >${value.seat ? 'Swap the seats' : 'Move the guest there'}</button>
      ${this.#warning(this.sitter.value ?? {}, this.#target)}${this.#warning(value, this.place)}`;
  }

  /**
   * warning says if a move takes a guest away from a party that sits together.
   * @param {Sitter} sitter
   * @param {Place} [to]
   */
  #warning({seat, party = []}, to) {
    const {hall} = this.occupancy;
    const after = party.map((name) => name === seat?.place ? to?.name : name);
    const splits = !party.includes(to?.name) && !isSplit(hall, party) && isSplit(hall, after);
    return splits && html`<b>This splits up the group booked by ${whoIs(seat?.customerID ?? '')}.</b>`;
  }
}
