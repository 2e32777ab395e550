// The element <dems-hall>, which shows the console's map in the page of a shop. It is served as /embed/hall.js.

import {Choice} from './common/choice.js';
import {placeWords, statesIn} from './common/hall.js';
import {HallCart} from './hallcart.js';
import {HallMap} from './common/hallmap.js';
import {HallReader} from './hallreader.js';
import styles from './element.css';
import {elementWords, fill, hallWords} from './common/hallwords.js';
import {eventOf, keyOf} from './common/keys.js';
import {knownZone} from './common/localtime.js';
import {html, render} from './common/markup.js';
import {TicketTypes} from './common/tickettypes.js';
import {paces, poll, watchClock} from './common/polling.js';

/** @typedef {import('./common/types.js').Item} Item */
/** @typedef {import('./common/hall.js').Place} Place */

/** mostSeats is the cluster's limit for one order. */
const mostSeats = 100;

/** expiryLag is for how many milliseconds a map may still show a hold that has expired. */
const expiryLag = paces.map.interval + 2000;

Object.assign(hallWords, elementWords);

const defaultWords = {
  ...hallWords,
  pick: 'Select your seats on the map.',
  loading: 'Loading the seat map…',
  noEvent: 'Event not found.',
  noPlaces: 'This event has no numbered seats.',
  notOpen: 'Sales open on {time}.',
  closed: 'Sales are closed.',
  ended: 'This event has ended.',
  soldOut: 'This event is sold out.',
  noMore: 'No more seats are on sale in: {categories}.',
  noMoreAtAll: 'No more seats are on sale.',
  otherEvent: 'The event has changed, so please select your seats again.',
  down: 'The booking system is not responding. Retrying…',
  notPublic: 'This seat map is not public. Start the front end with --public-events.',
  notAllowed: 'This site is not allowed to show the seat map. Start the front end with --cors-origins {origin}.',
};

// A shop's content security policy may forbid foreign style sheets, but not one that a script constructs.
const sheet = new CSSStyleSheet();
sheet.replaceSync(styles);

class HallElement extends HTMLElement {
  static get formAssociated() {
    return true;
  }

  static get observedAttributes() {
    return ['event', 'endpoint', 'items', 'expires', 'max', 'labels', 'words', 'required'];
  }

  #field = this.attachInternals();
  #root = this.attachShadow({mode: 'open'});
  #choice = new Choice();
  #types = new TicketTypes(() => this.#reader?.ticketTypes);
  #words = defaultWords;
  /** @type {Item[]} the cart as the shop has set it */
  #given = [];
  #cart = new HallCart();
  /** @type {Item[] | undefined} what the form has sent when the customer left the page */
  #sent = undefined;
  /**
   * wasCleared is true after a change of the event attribute has cleared the selection, until the next seat is picked.
   */
  #wasCleared = false;
  /**
   * isAnnouncing is true while a change event and its microtasks run. A shop cannot have placed a hold that quickly.
   */
  #isAnnouncing = false;
  /** @type {HallReader | undefined} while the element is in a page */
  #reader = undefined;
  #stopped = new AbortController();
  /** @type {HallMap} */
  #map = new HallMap(() => this.#reader?.hall, (place) => this.#press(place), {
    root: this.#root, drawn: this.#root, draw: () => this.#draw(),
  });

  constructor() {
    super();
    this.#root.adoptedStyleSheets = [sheet];
    this.#root.addEventListener('click', ({target}) => {
      const button = /** @type {Element} */ (target).closest('[data-do]:not([aria-disabled])');
      this.#map.handlers[button?.getAttribute('data-do') ?? '']?.(button);
    });
    this.#root.addEventListener('change', ({target}) => {
      this.#types.choose(/** @type {HTMLSelectElement} */ (target));
      this.#draw();
      this.#announce();
    });
  }

  /** @returns {Item[]} An order has one item for an event and category, so picked seats replace a mere number. */
  get items() {
    const picked = this.#choice.parties.map((party) => ({...eventOf(this.#event), ...this.#types.addTo(party)}));
    const isReplaced = (/** @type {Item} */ {places, category}) => {
      return places?.length || picked.some((item) => item.category === (category || undefined));
    };
    return [...structuredClone(this.#given.filter((item) => !this.#isHere(item) || !isReplaced(item))), ...picked];
  }

  set items(items) {
    if (items && !Array.isArray(items)) {
      throw new TypeError('The items property of <dems-hall> must be an array of order items.');
    }

    // JSON also copies a framework's proxies. A booked item has tickets, which no request takes.
    this.#given = JSON.parse(JSON.stringify(items?.map((item) => ({...item, tickets: undefined})) ?? []));

    // Setting items normally means that the shop has held them. It doesn't if the shop only echoes a change event,
    // removes seats from the selection, or changes their ticket types.
    const {chosen} = this.#choice;
    const given = this.#givenPlaces;
    const isRetyped = given.some(({name, type}) => type !== undefined && type !== this.#types.typeOf(name));
    const isEdit = this.#isAnnouncing || given.length < chosen.size || isRetyped;
    this.#showGiven(!isEdit || given.some(({name}) => !chosen.has(name)));
  }

  get #givenPlaces() {
    const here = this.#given.filter((item) => this.#isHere(item));
    return here.flatMap(({places, category, ticketTypes}) => {
      return places?.map((name, index) => ({name, category, type: ticketTypes?.[index]})) ?? [];
    });
  }

  /** @param {boolean} isHeld whether the shop has just held the given seats */
  #showGiven(isHeld) {
    // As in an order, a seat that is given without types keeps the one that it has.
    for (const {name, type} of this.#givenPlaces) {
      if (type !== undefined || !this.#choice.chosen.has(name)) {
        this.#types.set(name, type);
      }
    }

    const {lost} = this.#choice;
    this.#choice.set(this.#givenPlaces);
    const {chosen} = this.#choice;
    this.#cart[isHeld ? 'claim' : 'keep']([...chosen.keys()]);
    this.#choice.lost = lost.filter((name) => !chosen.has(name)); // a shop may answer each change with new items
    this.#draw();
  }

  get form() {
    return this.#field.form;
  }

  get name() {
    return this.getAttribute('name') ?? '';
  }

  set name(name) {
    this.setAttribute('name', name);
  }

  /** value is what the form sends. */
  get value() {
    return JSON.stringify(this.items);
  }

  set value(text) {
    this.items = JSON.parse(text || '[]');
  }

  get disabled() {
    return this.hasAttribute('disabled');
  }

  set disabled(isDisabled) {
    this.toggleAttribute('disabled', Boolean(isDisabled));
  }

  get validity() {
    return this.#field.validity;
  }

  checkValidity() {
    return this.#field.checkValidity();
  }

  reportValidity() {
    return this.#field.reportValidity();
  }

  get #event() {
    return this.getAttribute('event')?.trim() ?? '';
  }

  get #most() {
    const max = parseInt(this.getAttribute('max') ?? '', 10);
    return max >= 0 ? Math.min(max, mostSeats) : mostSeats;
  }

  connectedCallback() {
    // A page may have set a property before this module was loaded, which hides the accessor.
    for (const name of ['items', 'value', 'name', 'disabled'].filter((one) => Object.hasOwn(this, one))) {
      const early = Reflect.get(this, name);
      Reflect.deleteProperty(this, name);
      Reflect.set(this, name, early);
    }
    this.#start();
  }

  disconnectedCallback() {
    this.#stopped.abort();
    this.#reader = undefined;
  }

  /**
   * @param {string} name
   * @param {string | null} before
   * @param {string | null} value
   */
  attributeChangedCallback(name, before, value) {
    if (value === before) {
      return;
    }

    const isSetEarly = Object.hasOwn(this, 'items');
    const hadPicks = this.#choice.chosen.size > 0;
    if (name === 'event') {
      this.#cart = new HallCart();
      this.#types.clear();
    }
    if (name === 'labels') {
      this.#map.labels = new Map(textsOf(this.#parsed(name)));
    } else if (name === 'words') {
      this.#words = {...defaultWords, ...Object.fromEntries(textsOf(this.#parsed(name)))};
      this.#map.words = this.#words;
    } else if (name === 'items' && !isSetEarly) {
      this.items = this.#parsed(name);
    } else if (name === 'event' && !isSetEarly) {
      this.#showGiven(true);
    } else if (name === 'expires' && value) { // a sure sign of a hold, whose items may be set next
      queueMicrotask(() => this.#cart.claim(this.#givenPlaces.map((place) => place.name)));
    }

    if (this.#reader && ['event', 'endpoint'].includes(name)) {
      this.#start();
    }

    const clears = name === 'event' && hadPicks;
    this.#wasCleared ||= clears;
    this.#draw();
    if (clears) {
      this.#announce();
    }
  }

  formResetCallback() {
    const {chosen} = this.#choice;
    this.#showGiven(this.#givenPlaces.some(({name}) => !chosen.has(name)));
  }

  formDisabledCallback() {
    this.#draw();
  }

  /** @param {string} name of an attribute */
  #parsed(name) {
    try {
      return JSON.parse(this.getAttribute(name) || 'null');
    } catch (error) {
      console.warn(`The ${name} attribute of <dems-hall> was ignored, because it is not valid JSON.`, error);
      return null;
    }
  }

  /** @param {Item} item */
  #isHere(item) {
    return keyOf(item).toLowerCase() === this.#event.toLowerCase();
  }

  #start() {
    this.#stopped.abort();
    this.#stopped = new AbortController();
    const {signal} = this.#stopped;
    const endpoint = this.getAttribute('endpoint') || new URL('..', import.meta.url).href;
    const reader = new HallReader(endpoint, this.#event, signal);

    this.#reader = reader;
    this.#choice.lost = [];
    this.#map.reset();
    this.#map.watch(signal);
    this.#watchForm(signal);
    this.#draw();
    poll(paces.map, signal, async () => isShown(this.#root.firstElementChild) ? this.#poll(reader) : undefined);
    const hasCome = (time = '') => this.#now >= Date.parse(time);
    const timedParts = () => [hasCome(reader.sales.opens), hasCome(reader.sales.closes), reader.hasEnded];
    watchClock(signal, timedParts, () => this.#draw());
  }

  /**
   * watchForm restores the cart when a customer returns to a page in the browser's back/forward cache. The shop has
   * held the seats that the form sent, but had no way to tell this page.
   * @param {AbortSignal} signal
   */
  #watchForm(signal) {
    addEventListener('submit', ({target, defaultPrevented}) => {
      this.#sent = target === this.form && !defaultPrevented ? this.items : undefined;
    }, {signal});
    addEventListener('pageshow', () => {
      if (this.#sent) {
        this.#cart = new HallCart();
        this.#given = this.#sent;
        this.#showGiven(true);
        this.#sent = undefined;
      }
    }, {signal});
  }

  /** @param {HallReader} reader */
  async #poll(reader) {
    const asked = performance.now();
    await reader.refresh();
    if (reader !== this.#reader) {
      return undefined;
    }

    const {hall, problem} = reader;
    if (!problem) {
      this.#cart.follow((name) => this.#isTaken(name), asked);
    }

    const stateOf = this.#states();
    const hasLost = hall && this.#choice.keep(hall, (place) => stateOf(place) === 'free');
    this.#draw();
    if (hasLost) {
      this.#announce();
    }
    return problem && reader.trouble;
  }

  /** @returns {(place: Place) => import('./common/hallmap.js').State} */
  #states() {
    const inHall = statesIn(this.#reader?.letters);
    const hasExpired = this.#now > Date.parse(this.getAttribute('expires') ?? '') + expiryLag;
    return (place) => !hasExpired && this.#cart.has(place.name) ? 'free' : inHall(place);
  }

  get #now() {
    return this.#reader?.clock.now() ?? Date.now();
  }

  /** @param {string} name */
  #isTaken(name) {
    const {hall, letters = ''} = this.#reader ?? {};
    return letters[hall?.byName.get(name)?.index ?? -1] === 'x';
  }

  /**
   * room returns how many more seats the customer can pick. Seats in their own cart count as available to them.
   * @param {string} [category] by default all
   */
  #room(category) {
    const {hall, sales} = this.#reader ?? {};
    const counts = (/** @type {{category?: string} | undefined} */ one) => !category || one?.category === category;
    const {available = Infinity} = (category ? sales?.byCategory?.[category] : sales) ?? {};
    if (category && available === sales?.available) {
      return Infinity; // that is the limit of the event, in which other categories count, too
    }

    const held = this.#cart.names.filter((name) => this.#isTaken(name) && counts(hall?.byName.get(name)));
    const counted = this.#given.filter((item) => this.#isHere(item) && !item.places?.length && counts(item));
    const own = counted.reduce((sum, {seats = 1}) => sum + seats, held.length);
    const picked = this.#most === 1 ? [] : [...this.#choice.chosen.values()].filter(counts); // one replaces another
    return available + own - picked.length;
  }

  /** obstacle returns the categories whose free seats cannot be picked, and why. */
  #obstacle() {
    const words = this.#words;
    const {hall, letters = '', sales: {opens = '', closes = ''} = {}} = this.#reader ?? {};
    const all = [...hall?.categories.keys() ?? []];
    if (this.#now < Date.parse(opens)) {
      const time = new Date(opens).toLocaleString(undefined, {
        day: 'numeric', month: 'short', year: 'numeric', hour: 'numeric', minute: '2-digit',
        timeZone: knownZone(this.#reader?.zone), timeZoneName: 'short',
      });
      return {barred: all, why: fill(words.notOpen, {time})};
    }
    if (this.#now >= Date.parse(closes)) {
      return {barred: all, why: words.closed};
    }
    if (this.#reader?.hasEnded) {
      return {barred: all, why: words.ended};
    }
    if (this.#room() <= 0) {
      return {barred: all, why: this.#choice.chosen.size > 0 ? words.noMoreAtAll : words.soldOut};
    }

    // A category without a free seat needs no words.
    const barred = all.filter((name) => {
      return this.#room(name) <= 0 && hall?.places.some(({category}, i) => category === name && letters[i] === '.');
    });
    const categories = barred.map((name) => this.#map.nameOf(name)).join(', ');
    return {barred, why: categories && fill(words.noMore, {categories})};
  }

  /** @param {Place} place */
  #press(place) {
    this.#wasCleared = false;
    this.#choice.toggle(place, this.#most);
    this.#draw();
    if (!this.#choice.wasTooMany) {
      this.#announce();
    }
  }

  #announce() {
    this.#isAnnouncing = true;
    setTimeout(() => {
      this.#isAnnouncing = false;
    });
    this.dispatchEvent(new Event('change', {bubbles: true}));
  }

  #draw() {
    render(this.#root, this.#render());
    this.#root.dispatchEvent(new Event('draw'));

    const valueMissing = this.hasAttribute('required') && this.#choice.chosen.size === 0;
    const anchor = /** @type {HTMLElement} */ (this.#root.querySelector('[role=status]'));
    this.#field.setFormValue(JSON.stringify(this.items));
    this.#field.setValidity({valueMissing}, this.#words.pick || defaultWords.pick, anchor);
  }

  #render() {
    const words = this.#words;
    const {hall, problem} = this.#reader ?? {};
    const {chosen, lost, parties, wasTooMany} = this.#choice;
    const inHall = this.#states();
    const pressable = this.matches(':disabled') ? [] : ['free', 'chosen'];
    const {barred, why} = this.#obstacle();

    const map = hall && this.#map.render({
      stateOf: (place) => chosen.has(place.name) ? 'chosen' : inHall(place),
      mayPress: (state, {category = ''}) => {
        return pressable.includes(state) && (state === 'chosen' || !barred.includes(category));
      },
    });
    const alerts = [
      problem && fill(words[problem], {origin: location.origin}),
      lost.length > 0 && fill(words.lost, {places: placeWords(lost, words)}),
      this.#wasCleared && chosen.size === 0 && words.otherEvent,
      hall && why,
      wasTooMany && fill(words.most, {max: this.#most}),
    ];
    const invitation = barred.length !== hall?.categories.size && words.pick;
    const choice = chosen.size > 0 ? html`<b>${this.#map.describe(parties)}.</b>` : invitation;

    return html`
      <div class="frame">
        ${map}
        <p role="alert" data-key="alert">${alerts.filter(Boolean).join(' ')}</p>
        <p role="status" data-key="status" tabindex="-1">${hall ? choice : !problem && words.loading}</p>
        ${this.#types.render(parties, this.#map, pressable.length === 0)}
      </div>`;
  }
}

/**
 * @param {object | null} object
 * @returns {[string, string][]}
 */
function textsOf(object) {
  return Object.entries(object ?? {}).map(([name, value]) => [name, String(value)]);
}

/**
 * isShown reports whether element is visible. Safari before 17.4 lacks checkVisibility.
 * @param {(Element & {checkVisibility?: (options: object) => boolean}) | null} element
 */
function isShown(element) {
  return element?.checkVisibility?.({checkVisibilityCSS: true}) ?? Boolean(element?.getClientRects().length);
}

if (!customElements.get('dems-hall')) {
  customElements.define('dems-hall', HallElement);
}
