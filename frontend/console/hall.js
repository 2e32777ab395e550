// The element <dems-hall>, which shows the console's map in the page of a shop. It is served as /embed/hall.js.

import {Choice} from './common/choice.js';
import {placeWords, statesIn} from './common/hall.js';
import {HallMap} from './common/hallmap.js';
import {HallReader} from './hallreader.js';
import styles from './hallstyles.js';
import {fill, hallWords} from './common/hallwords.js';
import {html, render} from './common/markup.js';
import {repeat} from './common/time.js';
import {eventOf, keyOf} from './common/words.js';

/** @typedef {import('./common/types.js').Item} Item */
/** @typedef {import('./common/hall.js').Place} Place */

/** mostSeats is the cluster's limit for one order. */
const mostSeats = 100;

/** mapAge is after how many milliseconds a map shows a hold, even through a cache. */
const mapAge = 3000;

const defaultWords = {
  ...hallWords,
  pick: 'Pick your places on the map.',
  loading: 'Loading the hall.',
  noEvent: 'There is no such event.',
  noPlaces: 'This event has no numbered seats.',
  down: 'The box office does not answer. Trying again.',
  notPublic: 'This hall is not public. Start the front end with --public-events.',
  notAllowed: 'This page may not show the hall. Start the front end with --cors-origins {origin}.',
};

const sheet = new CSSStyleSheet();
sheet.replaceSync(styles);

class HallElement extends HTMLElement {
  static get formAssociated() {
    return true;
  }

  static get observedAttributes() {
    return ['event', 'endpoint', 'items', 'max', 'labels', 'words', 'required'];
  }

  #field = this.attachInternals();
  #root = this.attachShadow({mode: 'open'});
  #choice = new Choice();
  #words = defaultWords;
  /** @type {Item[]} the cart as the shop has set it */
  #given = [];
  #givenAt = 0;
  /** @type {Set<string>} the places of that cart. The map has them as taken, but not by somebody else. */
  #held = new Set();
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
  }

  /** @returns {Item[]} An order has one item for an event and category, so picked places replace a mere number. */
  get items() {
    const picked = this.#choice.parties.map((party) => ({...eventOf(this.#event), ...party}));
    const isReplaced = (/** @type {Item} */ {places, category}) => {
      return places?.length || picked.some((item) => item.category === (category || undefined));
    };
    return [...structuredClone(this.#given.filter((item) => !this.#isHere(item) || !isReplaced(item))), ...picked];
  }

  set items(items) {
    if (items && !Array.isArray(items)) {
      throw new TypeError('The items of <dems-hall> are an array, as those of an order.');
    }

    // JSON also copies a framework's proxies. A booked item has tickets, which no request takes.
    this.#given = JSON.parse(JSON.stringify(items?.map((item) => ({...item, tickets: undefined})) ?? []));
    this.#givenAt = performance.now();
    const {lost} = this.#choice;
    const here = this.#given.filter((item) => this.#isHere(item));
    this.#choice.set(here.flatMap(({places, category}) => places?.map((name) => ({name, category})) ?? []));
    this.#held = new Set(this.#choice.chosen.keys());
    this.#choice.lost = lost.filter((name) => !this.#held.has(name)); // a shop may answer each change with new items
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
    if (name === 'labels') {
      this.#map.labels = new Map(textsOf(this.#parsed(name)));
    } else if (name === 'words') {
      this.#words = {...defaultWords, ...Object.fromEntries(textsOf(this.#parsed(name)))};
      this.#map.words = this.#words;
    } else if (['items', 'event'].includes(name) && !isSetEarly) {
      this.items = name === 'items' ? this.#parsed(name) : this.#given;
    }

    if (this.#reader && ['event', 'endpoint'].includes(name)) {
      this.#start();
    }
    this.#draw();
  }

  formResetCallback() {
    this.items = this.#given;
  }

  formDisabledCallback() {
    this.#draw();
  }

  /** @param {string} name of an attribute */
  #parsed(name) {
    try {
      return JSON.parse(this.getAttribute(name) || 'null');
    } catch (error) {
      console.warn(`The attribute ${name} of <dems-hall> is ignored, because it is not JSON.`, error);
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
    this.#draw();
    repeat(1000, signal, () => isShown(this.#root.firstElementChild) && this.#poll(reader));
  }

  /** @param {HallReader} reader */
  async #poll(reader) {
    const asked = performance.now();
    await reader.refresh();
    if (reader !== this.#reader) {
      return;
    }

    // A place of the cart that is free is no longer held, so whoever takes it next is somebody else.
    const {hall, letters, problem} = reader;
    if (!problem && asked - this.#givenAt > mapAge) {
      this.#held = new Set([...this.#held].filter((name) => letters[hall?.byName.get(name)?.index ?? -1] === 'x'));
    }

    const stateOf = this.#states();
    const hasLost = hall && this.#choice.keep(hall, (place) => stateOf(place) === 'free');
    this.#draw();
    if (hasLost) {
      this.#announce();
    }
  }

  /** @returns {(place: Place) => import('./common/hallmap.js').State} */
  #states() {
    const inHall = statesIn(this.#reader?.letters);
    return (place) => this.#held.has(place.name) ? 'free' : inHall(place);
  }

  /** @param {Place} place */
  #press(place) {
    this.#choice.toggle(place, this.#most);
    this.#draw();
    if (!this.#choice.wasTooMany) {
      this.#announce();
    }
  }

  #announce() {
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

    const map = hall && this.#map.render({
      stateOf: (place) => chosen.has(place.name) ? 'chosen' : inHall(place),
      mayPress: (state) => pressable.includes(state),
    });
    const alerts = [
      problem && fill(words[problem], {origin: location.origin}),
      lost.length > 0 && fill(words.lost, {places: placeWords(lost, words)}),
      wasTooMany && fill(words.most, {max: this.#most}),
    ];
    const choice = chosen.size > 0 ? html`<b>${this.#map.describe(parties)}.</b>` : words.pick;

    return html`
      <div class="frame">
        ${map}
        <p role="alert" data-key="alert">${alerts.filter(Boolean).join(' ')}</p>
        <p role="status" data-key="status" tabindex="-1">${hall ? choice : !problem && words.loading}</p>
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
 * isShown does without checkVisibility in Safari before 17.4.
 * @param {(Element & {checkVisibility?: (options: object) => boolean}) | null} element
 */
function isShown(element) {
  return element?.checkVisibility?.({checkVisibilityCSS: true}) ?? Boolean(element?.getClientRects().length);
}

if (!customElements.get('dems-hall')) {
  customElements.define('dems-hall', HallElement);
}
