// The fields in which a manager says who gets some tickets: a known customer, or a new one.

import {accept, customerIn, isTicketCode, isTypedID} from '../common/customer.js';
import {Failure, asFailure} from '../common/failure.js';
import {customerPath, holdsTicketCode, randomName} from '../common/ids.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {whoIs} from '../common/names.js';
import {hasPaused} from '../common/search.js';
import {pause} from '../common/time.js';

const mostOffered = 8;

/** A contact is sent up to storeAttempts times, storePause milliseconds apart. That outlasts an election. */
const [storeAttempts, storePause] = [4, 1000];

/** @typedef {{name: string, email: string}} Person */
/**
 * @typedef {object} Choice
 * @property {string} customer is empty if the fields are
 * @property {() => Promise<boolean>} [check] stores the contact of a new customer; see Steps in action.js
 */

/**
 * newWalkIn returns an ID that nobody has.
 * @param {string} city
 */
export function newWalkIn(city) {
  return `${city}C:walk-in-${randomName()}`;
}

/** CustomerField gives a new customer a random ID and a contact. */
export class CustomerField {
  /** sought is the value of typed for which matches are offered. */
  #sought = '';
  /** @type {{typed: string, customer: string} | undefined} the selected match; customer is empty for a new guest */
  #selected = undefined;
  /**
   * Every attempt with the same name and address uses one ID, so a retry can't store the guest twice. Other text gets
   * another ID, or the next guest could inherit the contact of one whose sale was rejected.
   * @type {{typed: string, customer: string} | undefined}
   */
  #draft = undefined;

  /** @type {Load<Person, string[]>} */
  matches = new Load(
    () => this.#namesPerson && this.#sought === this.typed ? this.#person : undefined,
    (person, signal) => this.#search(person, signal));

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    customerTyped: async (input) => {
      changed();
      if (await hasPaused(input)) {
        this.#sought = this.typed;
        await this.matches.refresh();
      }
    },
    selectCustomer: ({value}) => {
      this.#selected = {typed: this.typed, customer: value};
    },
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {string} id of the field for the name
   */
  constructor(session, id) {
    this.session = session;
    this.id = id;
  }

  /** @returns {string} a value that changes with the text in the fields */
  get typed() {
    return JSON.stringify(this.#person);
  }

  /** @returns {Person} */
  get #person() {
    const [name, email] = [this.id, `${this.id}Email`].map((id) => inputWith(id)?.value.trim() ?? '');
    const isAddress = !email && /^\S+@\S+\.\S+$/.test(name);
    return isAddress ? {name: '', email: name} : {name: name.replaceAll('\t', ' '), email};
  }

  /** @returns {boolean} */
  get #namesPerson() {
    const {name, email} = this.#person;
    const isCode = isTicketCode(name) && holdsTicketCode(name); // Maria Elena Perez Gomez Garcia has only the shape
    return Boolean(name || email) && !isTypedID(name) && !isCode;
  }

  get #selection() {
    return this.#selected?.typed === this.typed ? this.#selected.customer : undefined;
  }

  /** reset is called after a success, so that a namesake who comes next doesn't get the same ID. */
  reset() {
    this.#sought = '';
    this.#selected = undefined;
    this.#draft = undefined;
    this.matches.refresh();
  }

  /**
   * read returns nothing if the text is invalid, and the field then says why.
   * @param {string} [ifEmpty] the error message for empty fields, if a customer is required
   * @returns {Choice | undefined}
   */
  read(ifEmpty) {
    const field = /** @type {HTMLInputElement} */ (inputWith(this.id));
    const {typed, session: {homeCity}} = this;
    const person = this.#person;
    if (!this.#namesPerson) {
      const customer = customerIn(field, homeCity, ifEmpty);
      return customer === undefined ? undefined : {customer};
    }
    if (person.name && !/[\p{L}\p{N}]/u.test(person.name)) {
      accept(field, '', `Enter a name, or a customer ID such as ${homeCity}C0001.`);
      return undefined;
    }
    if (this.#selection) {
      return {customer: this.#selection};
    }

    if (this.#draft?.typed !== typed) {
      this.#draft = {typed, customer: newWalkIn(homeCity)};
    }
    const {customer} = this.#draft;
    const isNew = this.#selection === '';
    const check = async () => {
      if (!isNew && await this.#offerMatches(person, typed)) {
        return false;
      }
      await this.#store(customer, person);
      return true;
    };
    return {customer, check};
  }

  /**
   * @param {Person} person
   * @param {AbortSignal} [signal]
   * @returns {Promise<string[]>}
   */
  async #search({name, email}, signal) {
    const own = this.#draft?.typed === JSON.stringify({name, email}) && this.#draft.customer;
    const [byName, byEmail] = await Promise.all([name, email].map(async (text) => {
      return (await this.session.addressBook.search(text, signal)).ids;
    }));
    const byBoth = byEmail.filter((id) => byName.includes(id));
    return [...new Set([...byBoth, ...byEmail, ...byName])].filter((id) => id !== own);
  }

  /**
   * offerMatches reports whether the manager has to select a guest first. A fast typist has not seen the matches yet.
   * @param {Person} person
   * @param {string} typed
   */
  async #offerMatches(person, typed) {
    if ((await this.#search(person)).length === 0) {
      return false;
    }

    this.#sought = typed;
    await this.matches.refresh();
    if (!this.matches.value?.length) { // the form was edited or closed, so it can't show why nothing happens
      throw new Failure('DEMS already has a guest like this. Enter the name again, and select who it is.', 409);
    }
    focusOn('.matches input');
    return true;
  }

  /**
   * store needs no Action, because the precondition makes it safe to retry. After a reload, the contact is a match.
   * @param {string} customer
   * @param {Person} person
   */
  async #store(customer, person) {
    const {api, addressBook} = this.session;
    const options = {body: {...person, signIn: person.email !== ''}, headers: {'If-None-Match': '*'}};
    for (let attempt = 1; ; attempt++) {
      const answer = await api.ask('PUT', `${customerPath(customer)}/contact`, options).catch(asFailure);

      // The ID is random, so only an earlier attempt can have stored a contact under it.
      if (!(answer instanceof Failure) || answer.code === 'precondition_failed') {
        addressBook.reload(customer);
        return;
      }
      if (!answer.isOutage || attempt === storeAttempts) {
        throw answer;
      }
      await pause(storePause);
    }
  }

  /**
   * @param {string} label
   * @param {unknown} [attributes] of the field for the name
   */
  render(label, attributes) {
    const {id} = this;
    const isKnown = isTypedID(inputWith(id)?.value ?? '') || Boolean(this.#selection);
    return html`
      <div class="customer" data-key="${id}">
        <label class="lab" for="${id}">${label}</label>
        <input id="${id}" data-input="customerTyped" dir="auto" autocapitalize="off" spellcheck="false"
          autocomplete="off" ${attributes}>
        <label class="lab" for="${id}Email">Email address of a new guest (optional)</label>
        <input id="${id}Email" data-input="customerTyped" inputmode="email" autocapitalize="off" spellcheck="false"
          autocomplete="off" ${isKnown && html`disabled`}>
        ${this.#offers()}
      </div>`;
  }

  #offers() {
    const {addressBook} = this.session;
    const matches = this.matches.value ?? [];
    const option = (/** @type {string} */ customer, /** @type {unknown} */ words) => html`
      <label data-key="match ${customer}">
        <input type="radio" name="match" value="${customer}" data-change="selectCustomer" required
          ${customer === this.#selection && html`checked`}><span>${words}</span>
      </label>`;
    const known = matches.slice(0, mostOffered).map((id) => {
      return option(id, html`${whoIs(id)} <span class="id">${addressBook.of(id)?.email ?? 'no email address'}</span>`);
    });

    return matches.length > 0 && html`
      <fieldset class="opts matches" data-key="matches">
        <legend>Is it one of these guests?</legend>
        ${known}${option('', 'No, this is a new guest')}
        ${matches.length > mostOffered && html`
          <p class="small soft">There are more matches. Enter the full name or the email address.</p>`}
      </fieldset>`;
  }
}

/** @param {string} id */
function inputWith(id) {
  return /** @type {HTMLInputElement | null} */ (document.getElementById(id));
}
