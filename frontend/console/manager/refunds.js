// The guests whom a removal affects: why some lose their seats, and the list for telling and refunding them.

import {isolated} from '../common/bidi.js';
import {movesIn} from '../common/changes.js';
import {dateOf, dayInFull} from '../common/dates.js';
import {groupBy} from '../common/groups.js';
import {addressOf} from '../common/guestline.js';
import {html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {ReprintPanel} from './reprints.js';
import {typeWords} from '../common/seats.js';
import {Sheet} from './sheet.js';
import {nameOf} from './eventnames.js';

/** @typedef {import('../common/types.js').Affected} Affected */
/** @typedef {Affected | import('../common/types.js').Effect} Other Somebody to tell who has not lost a booking. */
/** @typedef {{affected?: Affected[], released?: import('../common/types.js').Effect[]}} Aftermath Of a removal. */

/** @type {Record<string, string>} */
const causes = {
  no_target: 'there is no event to move to',
  unknown_category: 'the other event does not have their seat category',
  event_full: 'the other event has too few seats available',
  already_booked: 'they have already booked the other event',
  already_held: 'they have seats on hold for the other event',
  too_many_seats: 'the other event allows fewer seats per customer',
  monthly_limit: 'they have reached the monthly limit',
};

const emailAdvice = 'DEMS emails the guests who had tickets and are listed with a working address. You need to tell ' +
  'the others. “Unsent email” shows whose message has not gone out.';

/**
 * causeOf says why some seats are not moved. It is empty unless the removal has tried to move them.
 * @param {Affected} party
 */
export function causeOf({cause = ''}) {
  return cause && (causes[cause] ?? `the booking for the other event was rejected (${cause})`);
}

/** RefundPanel lists the guests of a removed event. */
export class RefundPanel {
  /** @type {Sheet} */
  sheet = new Sheet(() => this.view.session, 'the list', {
    report: () => this.lost.length > 0 ? this.#lostReport() : this.#othersReport(),
  });
  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.sheet.handlers,
    reprint: () => this.view.goTo(new ReprintPanel(this.view, this, this.moves)),
    back: () => this.view.goTo(this.former),
  };

  /**
   * @param {import('./city.js').CityView} view
   * @param {import('../common/types.js').Captioned} event
   * @param {Aftermath} aftermath
   * @param {import('./removedpanel.js').RemovedPanel} [former] is set if the removal comes from the change feed
   */
  constructor(view, event, {affected = [], released = []}, former = undefined) {
    this.view = view;
    this.event = event;
    this.former = former;
    this.lost = affected.filter(({outcome}) => outcome !== 'rebooked');
    /** @type {Other[]} */
    this.others = [...affected.filter(({outcome}) => outcome === 'rebooked'), ...released];
    this.moves = movesIn({eventType: event.eventType, affected});
  }

  /** words returns the heading and the advice. */
  #words() {
    const {view, event} = this;
    const hasLost = this.lost.length > 0;

    // The change feed doesn't say whether the event was paid, or when it ended, which decides whether email was sent.
    if (this.former) {
      return [hasLost ? 'Guests to tell or refund' : 'Guests to tell', 'This list is from the time of the removal.'];
    }

    const heading = event.paid && hasLost ? 'Customers to refund' : 'Guests to tell';
    if (!view.mayHaveMail || view.session.hasEnded(event)) {
      return [heading, 'DEMS sends no emails about this, so you need to tell these guests.'];
    }
    return [heading, view.hasMail ? emailAdvice : `If email is on, ${emailAdvice}`];
  }

  render() {
    const hasLost = this.lost.length > 0;
    const [heading, advice] = this.#words();
    return html`
      <div class="panel printed ${hasLost && 'broad'}" data-key="refunds">
        <div class="head">
          <h2 tabindex="-1">${heading}</h2>
          <button class="quiet" data-do="${this.former ? 'back' : 'close'}">${this.former ? 'Back' : 'Close'}</button>
        </div>
        <p class="fact">
          <b>${nameOf(this.view.session, this.event)}</b>
          <span>${advice}</span>
        </p>
        ${this.moves.length > 0 && html`<p><button data-do="reprint">Show who needs a new ticket</button></p>`}
        ${this.sheet.render()}${hasLost && this.#alsoTell()}
      </div>`;
  }

  /**
   * lostReport has only the cancelled seats, because every row of its file may be refunded.
   * @returns {import('./sheet.js').Report<Affected>}
   */
  #lostReport() {
    return {
      name: `refunds-${this.event.eventID}`,
      rows: this.lost,
      columns: {
        Customer: ({customerID}) => this.sheet.guestCell(customerID),
        Order: ({orderID}) => orderID,
        Seats: ({seats = 1, category}) => {
          // The change feed has no seating plan, and a new event with the same ID may have another one.
          const label = this.former ? category : category && this.view.session.halls.nameOf(this.event, category);
          return label ? `${seats} ${label}` : seats;
        },
        Types: typeWords,
        Tickets: ({tickets}) => tickets?.join(' '),
        Cause: causeOf,
      },
    };
  }

  /** @returns {import('./sheet.js').Report<Other>} */
  #othersReport() {
    return {
      name: `guests-to-tell-${this.event.eventID}`,
      rows: this.others,
      columns: {
        Customer: ({customerID}) => this.sheet.guestCell(customerID),
        Order: ({orderID}) => orderID,
        Change: (party) => ({text: changeOf(party), markup: changeInWords(party)}),
      },
    };
  }

  #alsoTell() {
    const lines = groupBy(this.others, changeOf).map((parties) => {
      const guests = [...new Set(parties.map(({customerID}) => customerID))].map((id) => html`
        <span>${whoIs(id)}${addressOf(this.view.session.addressBook.of(id))}</span>`);
      return html`<p class="fact"><b>${changeInWords(parties[0])}</b>${guests}</p>`;
    });
    return lines.length > 0 && html`
      <section data-key="also">
        <div class="head"><h2>Also tell</h2><span class="soft small">not in the file</span></div>
        ${lines}
      </section>`;
  }
}

/** @param {Other} party */
function changeOf({outcome, eventID}) {
  if (outcome === 'rebooked') {
    return `Moved to ${eventID}`;
  }
  return outcome === 'left' ? 'Removed from the waiting list' : 'Hold released';
}

/**
 * changeInWords is changeOf for the screen, where the other event has its title and date instead of its ID.
 * @param {Other} party
 */
function changeInWords(party) {
  const target = /** @type {import('../common/types.js').Captioned} */ (party);
  const date = party.outcome === 'rebooked' && target.title && dateOf(target);
  return date ? `Moved to ${isolated(target.title)}, ${dayInFull(date)}` : changeOf(party);
}
