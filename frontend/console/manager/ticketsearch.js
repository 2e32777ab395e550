// The search for tickets at all events of a manager's city.

import {appointment, headingOf} from '../common/captions.js';
import {customerOf, isTypedID} from '../common/customer.js';
import {groupBy} from '../common/groups.js';
import {guestLine, listedOrder} from '../common/guestline.js';
import {placeWords} from '../common/hall.js';
import {patterns} from '../common/ids.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {loaded, note} from '../common/parts.js';
import {merged} from '../common/seats.js';
import {count, keyOf} from '../common/words.js';

/** @typedef {import('../common/types.js').Captioned} Captioned */
/** @typedef {import('../common/types.js').FoundTicket} Found */
/**
 * @typedef {{tickets: Found[], more: boolean, events: Captioned[], others: string[]}} Result others are the
 * matching contacts without any of these tickets.
 */

/** likeCode matches text without its separators that may be a ticket code, even a mistyped one. */
const likeCode = /[a-z0-9]{20}/i;

/**
 * TicketSearch asks once for each press of a button, because the cluster reads all tickets to answer. The query may be
 * a ticket code, so it must not become part of a URL or be stored.
 */
export class TicketSearch {
  /** @type {{query: string, press: number} | undefined} */
  #asked = undefined;
  #presses = 0;

  /** @type {Load<{query: string, press: number}, Result>} */
  result = new Load(() => this.#asked, async ({query}, signal) => {
    const {api, addressBook} = this.session;
    /** @type {{tickets: Found[], more: boolean}} */
    const {tickets, more} = await api.ask('POST', '/v1/ticket-searches', {body: {query}, signal});

    // An event that cannot be read is shown by its ID.
    const events = await Promise.all(groupBy(tickets, keyOf).map(async ([{eventType, eventID}]) => {
      const page = await api.get('/v1/events', {eventType, eventID}, signal).catch(() => undefined);
      return page?.events[0] ?? {eventType, eventID};
    }));

    // A ticket number would match the digits in many addresses.
    const contacts = await addressBook.search(isTypedID(query) ? '' : query, signal);
    const others = contacts.ids.filter((id) => !tickets.some(({customerID}) => customerID === id));
    return {tickets, more: more || contacts.more, events, others};
  });

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
  }

  get isAsked() {
    return this.#asked !== undefined;
  }

  /**
   * takes reports whether a text is searched for. A whole customer ID is looked up instead.
   * @param {string} text
   */
  takes(text) {
    const [, prefix] = /^([a-z]{3}c)(:.+|\d{4})$/i.exec(text) ?? [];
    const isID = prefix && (prefix === prefix.toUpperCase() || prefix.toUpperCase() === `${this.session.homeCity}C`);
    return text !== '' && !isID;
  }

  /**
   * ask ends the search that is under way, and begins the next.
   * @param {string | undefined} query
   * @returns {Promise<string | undefined>} the customer, if the query is the whole name of the only one who is found
   */
  async ask(query) {
    const asked = query === undefined ? undefined : {query, press: ++this.#presses};
    this.#asked = asked;
    await this.result.refresh();

    const {value} = this.result;
    const named = asked && asked === this.#asked && customerOf(asked.query, this.session.homeCity);
    const isOnly = value && !value.more && value.others.length === 0 &&
      value.tickets.every(({customerID}) => customerID === named);
    return isOnly ? value.tickets[0]?.customerID : undefined;
  }

  render() {
    const {failure} = this.result;
    if (failure) {
      const title = 'The search failed. Click “Find” to try again.';
      return note({key: 'search', title, text: failure.message, refused: true});
    }

    return loaded(this.result, 'the tickets', ({tickets, more, events, others}) => html`
      <section data-key="found">
        <p role="status">
          <b>${tickets.length > 0 ? [more && 'The first ', count(tickets.length, 'ticket')] : 'No tickets'} found</b>
        </p>
        <ul class="owned">${events.map((event) => this.#event(event, tickets))}</ul>
        ${others.length > 0 && html`
          <h3 class="others">Other matching guests</h3>
          <ul class="owned" data-key="others">
            ${others.map((id) => html`<li data-key="${id}">${guestLine(this.session, id, [])}</li>`)}
          </ul>`}
        ${more && html`<p data-key="more">There are more results. Enter more of the name to narrow the search.</p>`}
        ${this.#lookUp(tickets)}
      </section>`);
  }

  /**
   * @param {Captioned} event
   * @param {Found[]} tickets of all events
   */
  #event(event, tickets) {
    const here = tickets.filter((ticket) => keyOf(ticket) === keyOf(event));
    const groups = groupBy(here, ({customerID, orderID, category}) => `${customerID} ${orderID} ${category}`);
    const parties = groups.map((party) => {
      const [{customerID, ticket}] = party;
      const [seats] = merged(party, () => '');
      const inside = party.filter(({checkedIn}) => checkedIn).length;
      const outside = party.filter((one) => one.outside).length;
      return html`<p>${guestLine(this.session, customerID, [
        party.length === 1 && `ticket ${ticket}`,
        this.session.halls.partyOf(event, {...seats, orderID: listedOrder(seats.orderID)}),
        placeWords(party.map(({place}) => place)),
        inside && `${inside} checked in`,
        outside && `${outside} checked out`,
      ])}</p>`;
    });
    return html`
      <li data-key="${keyOf(event)}">
        <p><b><bdi>${headingOf(this.session, event)}</bdi></b></p>
        <p class="soft">${('capacity' in event) && appointment(event)}</p>
        ${parties}
      </li>`;
  }

  /**
   * lookUp leads to the customer whom the query names. The search misses one who only holds seats or waits for some.
   * @param {Found[]} tickets
   */
  #lookUp(tickets) {
    const query = this.#asked?.query ?? '';
    const id = customerOf(query, this.session.homeCity);
    const mayBeCode = likeCode.test(id.replace(/[^a-z0-9]/gi, '').slice(4));
    const mayBeContact = !isTypedID(query); // the ID becomes part of a URL
    const isID = !mayBeCode && !mayBeContact && new RegExp(`^${patterns.customer}$`).test(id);
    return isID && !tickets.some(({customerID}) => customerID === id) && html`
      <p class="small soft" data-key="lookUp">
        The search covers only this city's tickets. For holds and waiting lists, look up
        <button type="button" class="guest" data-do="guest" value="${id}">${id}</button>
      </p>`;
  }
}
