// The search with which a manager checks in a guest who has no ticket to show. It needs the network.

import {headingOf} from '../common/captions.js';
import {isTicketCode, longestQuery} from '../common/customer.js';
import {placeWords} from '../common/hall.js';
import {codeLength} from '../common/ids.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {loaded, note} from '../common/parts.js';
import {keyOf} from '../common/words.js';
import {addressOf} from '../common/guestline.js';

/** @typedef {import('../common/types.js').FoundTicket} Found */
/** @typedef {import('../common/types.js').Listed} Listed */

/** NameSearch checks a guest in by ticket number, so the door's stored scans and lists never get a name. */
export class NameSearch {
  /** @type {{query: string, press: number} | undefined} */
  #asked = undefined;
  #presses = 0;

  /** @type {Load<{query: string, press: number}, {tickets: Found[], more: boolean}>} */
  result = new Load(() => this.#asked, ({query}, signal) => {
    return this.session.api.ask('POST', '/v1/ticket-searches', {body: {query}, signal});
  });

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    findName: async (form) => {
      const query = form.elements.guestName.value.trim();
      if (isTicketCode(query.slice(-codeLength))) { // a hand scanner types into this field, too, while it has the focus
        form.reset();
        this.door.scan(query.slice(-codeLength));
        return;
      }

      this.#asked = query ? {query, press: ++this.#presses} : undefined;
      changed();
      await this.result.refresh();
    },
    admitFound: ({form, value}) => {
      form.reset();
      this.#keepCompanionsOf(Number(value));
      this.door.admit(Number(value));
    },
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {{scan: (code: string) => void, admit: (ticket: number) => void}} door
   */
  constructor(session, door) {
    this.session = session;
    this.door = door;
  }

  close() {
    this.#asked = undefined;
    this.result.refresh();
  }

  /**
   * keepCompanionsOf leaves only the same customer's other tickets for that event, because their guests are next.
   * @param {number} number of a ticket
   */
  #keepCompanionsOf(number) {
    const all = this.result.value?.tickets ?? [];
    const used = all.find(({ticket}) => ticket === number);
    const tickets = all.filter((one) => {
      return one !== used && one.customerID === used?.customerID && keyOf(one) === keyOf(used);
    });
    if (tickets.length > 0) {
      this.result.amend({tickets, more: false});
    } else {
      this.close();
    }
  }

  /**
   * @param {Listed[]} events those whose tickets are valid at this door
   * @param {string} direction
   */
  render(events, direction) {
    return html`
      <form class="by-name" data-key="by name" data-submit="findName">
        <label class="lab" for="guestName">Guest's name (if they have no ticket to show)</label>
        <p class="finder">
          <input id="guestName" dir="auto" maxlength="${longestQuery}" spellcheck="false" autocomplete="off"
            enterkeyhint="search">
          <button>Find</button>
        </p>
        ${this.#asked && this.#found(events, direction)}
      </form>`;
  }

  /**
   * @param {Listed[]} events
   * @param {string} direction
   */
  #found(events, direction) {
    const {failure} = this.result;
    if (failure) {
      const title = 'The search failed. Try again, or use the printed guest list.';
      return note({key: 'search', title, text: failure.message, refused: true});
    }

    return loaded(this.result, 'the tickets', ({tickets, more}) => {
      const rows = events.flatMap((event) => {
        const heading = events.length > 1 ? headingOf(this.session, event) : '';
        return tickets.filter((one) => keyOf(one) === keyOf(event)).map((one) => this.#row(one, heading, direction));
      });
      const nobody = rows.length === 0 && 'No guest with that name has a ticket for this door.';
      return html`
        <ul class="valid" data-key="found">${rows}</ul>
        <p role="status">${more ? 'There may be more results. Enter the full name or the email address.' : nobody}</p>`;
    });
  }

  /**
   * @param {Found} found
   * @param {string} heading of its event, if the door has several
   * @param {string} direction
   */
  #row({ticket, customerID, place, ticketType, checkedIn, outside}, heading, direction) {
    const facts = [`Ticket ${ticket}`, placeWords([place]), ticketType, heading].filter(Boolean).join(', ');
    return html`
      <li data-key="${ticket}">
        <div>
          <b>${whoIs(customerID)}</b>${addressOf(this.session.addressBook.of(customerID))}
          <p>${facts} ${checkedIn && html`<small class="tag">checked ${outside ? 'out' : 'in'}</small>`}</p>
        </div>
        <button type="button" data-do="admitFound" value="${ticket}"
          aria-label="Check ${direction} ${whoIs(customerID)}, ticket ${ticket}">Check ${direction}</button>
      </li>`;
  }
}
