// The time from signing in to signing out.

import {Action} from './action.js';
import {Api} from './api.js';
import {hasEnded} from './ended.js';
import {hasFeature} from './features.js';
import {Halls} from './halls.js';
import {cityOf, customerPath, isOwn, roleOf} from './ids.js';
import {t} from './language.js';
import {Load, always} from './load.js';
import {knownZone, lastZone, todayIn} from './localtime.js';
import {paces, poll} from './polling.js';
import {tab} from './storage.js';
import {defaultTypes} from './words.js';
import {salesAt} from './captions.js';
import {endOf} from './showend.js';
import {dayLength, lastDayOf} from './dates.js';

/**
 * sameMoment is in milliseconds. A session loads the setup (cities, types and settings) when it starts, but the
 * setup's tag comes with a page of events. A tag that arrives within this time is assumed to match what was loaded.
 */
const sameMoment = 5000;

/** viewsKey names what the views keep for a reload. */
const viewsKey = 'dems-views';

/** @type {Record<string, {label: TextKey, plural: TextKey}>} the words for each of defaultTypes */
const builtInTypes = {
  conference: {label: 'type.conference', plural: 'filter.conferences'},
  seminar: {label: 'type.seminar', plural: 'filter.seminars'},
  tradeshow: {label: 'type.tradeshow', plural: 'filter.tradeshows'},
};

/**
 * Session is one user at the console. Views are made for a session and dropped with it, and its requests end with it.
 * No module keeps a user's state in a variable of its own, so nothing passes to the next user.
 */
export class Session {
  #ended = new AbortController();
  #needsSettings = false;
  /** @type {string | undefined} the server's tag for the cities, types and settings that are loaded */
  #setup = undefined;
  halls = new Halls(this);
  /** @type {import('./addressbook.js').AddressBook} is set by staff.js, so a visitor's page has none */
  addressBook = /** @type {any} */ (undefined);

  /**
   * @param {import('./credentials.js').Credentials} credentials
   * @param {(failure: import('./failure.js').Failure) => void} rejected is called if the credentials are not accepted
   */
  constructor(credentials, rejected) {
    this.credentials = credentials;
    this.api = new Api(credentials, this.#ended.signal, rejected);
    /** The views of events and of the city share this, because either can repeat a booking that the other has sent. */
    this.action = new Action(this, 'bookings');

    /** @type {Load<boolean, import('./types.js').Identity>} */
    this.identity = new Load(always, () => this.api.get('/v1/identity'));
    /** @type {Load<true, {name?: string, email?: string}>} of a guest who has signed in by email */
    this.contact = new Load(() => this.isAccount || undefined, () => {
      return this.api.get(`${customerPath(this.user)}/contact`);
    });
    /** @type {Load<true, {cities: {city: string, name: string, zone?: string}[], level?: number}>} */
    this.registry = new Load(() => this.isKnown || undefined, () => this.api.get('/v1/registry'));
    /** @type {Load<true, {types: {eventType: string, label?: string}[]}>} */
    this.namedTypes = new Load(() => this.browses || undefined, () => this.api.get('/v1/types'));
    /** @type {Load<true, import('./types.js').Settings>} */
    this.settings = new Load(() => this.#readsSettings || undefined, () => {
      return this.api.get('/v1/settings');
    });
  }

  start() {
    this.credentials.store();
    this.identity.once(this.#ended.signal);
    this.contact.once(this.#ended.signal);
    for (const load of this.#setupLoads) {
      load.follow(this.#ended.signal);
    }
    poll(paces.staff, this.#ended.signal, async () => this.isStaff ? this.followSetup(undefined) : undefined, false);

    const until = performance.now() + sameMoment;
    addEventListener('draw', () => {
      this.#setup ??= performance.now() < until ? this.api.marks.setup : undefined;
    }, {signal: this.#ended.signal});
  }

  /** @returns {boolean} whether the cluster ends a customer's waiting-list entries and offers with an erasure */
  get erasureEndsWaits() {
    return hasFeature(this, 'erasedWaits');
  }

  get #setupLoads() {
    return [this.registry, this.namedTypes, this.settings];
  }

  /**
   * followSetup reads the cities, types and settings again, unless their tag is known to be the same.
   * @param {string | undefined} tag
   */
  async followSetup(tag) {
    if (tag && tag === this.#setup) {
      return undefined;
    }

    const failure = (await Promise.all(this.#setupLoads.map((load) => load.refresh()))).find(Boolean);
    this.#setup = failure ? '' : tag ?? '';
    return failure;
  }

  /** @param {boolean} goesOn the next session is the same user's */
  end(goesOn) {
    this.#ended.abort();
    this.credentials.forget(goesOn);
    tab.set(viewsKey, undefined);
  }

  /**
   * keep makes some fields of a view survive a reload, and gives them the values that they had before one.
   * @template {object} T
   * @param {string} name
   * @param {T} view
   * @param {(keyof T)[]} fields plain data without secrets
   */
  keep(name, view, fields) {
    const values = () => Object.fromEntries(fields.map((field) => [field, view[field]]));
    Object.assign(view, tab.get(viewsKey)?.[name]);

    let kept = JSON.stringify(values());
    addEventListener('draw', () => {
      if (JSON.stringify(values()) !== kept) {
        kept = JSON.stringify(values());
        tab.set(viewsKey, {...tab.get(viewsKey), [name]: values()});
      }
    }, {signal: this.#ended.signal});
  }

  /**
   * askMonthlyLimit returns the limit. Most visitors never see it, so it is loaded only from the first call on.
   * @returns {number | null | undefined} null if there is no limit, and undefined while it is not known
   */
  askMonthlyLimit() {
    this.#needsSettings = true;
    return this.settings.value?.monthlyLimit;
  }

  /** @returns {[string, string][]} the names and labels of the types, in the cluster's order */
  get types() {
    const names = this.namedTypes.value?.types.map(({eventType}) => eventType) ?? Object.keys(defaultTypes);
    return names.map((name) => [name, this.typeLabel(name)]);
  }

  /** @param {string} name */
  typeLabel(name) {
    return this.#ownLabel(name) ?? t(builtInTypes[name].label);
  }

  /**
   * typePlural names all events of a type. Only the plurals of the built-in labels are known.
   * @param {string} name
   */
  typePlural(name) {
    return this.#ownLabel(name) ?? t(builtInTypes[name].plural);
  }

  /**
   * ownLabel returns the organiser's word for a type, which is never translated, or nothing for a built-in label.
   * @param {string} name
   */
  #ownLabel(name) {
    const label = this.namedTypes.value?.types.find(({eventType}) => eventType === name)?.label;
    const isBuiltIn = Object.hasOwn(defaultTypes, name) && (!label || label === defaultTypes[name]);
    return isBuiltIn ? undefined : label || name;
  }

  /**
   * isBelieved reports whether authentication is off, so users are who they claim to be, and all may act as operators.
   */
  get isBelieved() {
    return this.identity.value?.authentication === 'off';
  }

  /** user is the ID of a customer, manager, shop or door, or the name of an auditor or operator. */
  get user() {
    const identity = this.identity.value;
    return (this.isBelieved ? this.credentials.headers['Dems-User'] : identity?.user ?? identity?.name) ?? '';
  }

  /** role is customer, manager, shop, door, auditor, operator or, for nobody, empty. */
  get role() {
    if (this.isBelieved && this.user) {
      return roleOf(this.user);
    }
    return this.identity.value?.role ?? '';
  }

  /** @returns {boolean} whether the user may act for any customer */
  get actsForOthers() {
    return this.role === 'manager' || this.role === 'shop';
  }

  /** @returns {boolean} whether the user is signed in, or authentication is off */
  get isKnown() {
    return this.isBelieved || !['', 'monitor'].includes(this.role); // the console has nothing for a monitor
  }

  /** @returns {boolean} whether the user's screens are those of staff, who are few and need changes quickly */
  get isStaff() {
    return this.isKnown && this.role !== 'customer';
  }

  /** @returns {boolean} whether nobody is signed in, and the events are public */
  get isStranger() {
    return this.role === '' && this.identity.value?.publicEvents === true;
  }

  /** @returns {boolean} whether a visitor can sign in without a link from staff */
  get hasOpenSignIn() {
    return this.isBelieved || this.hasEmailSignIn || Boolean(this.identity.value?.signIns?.length);
  }

  /** @returns {boolean} whether a visitor can ask for a sign-in code */
  get hasEmailSignIn() {
    return this.identity.value?.emailSignIn === true;
  }

  /** @returns {boolean} whether the user is a guest who has signed in by email */
  get isAccount() {
    return this.identity.value?.account === true;
  }

  /** @returns {string} the name of such a guest, or empty */
  get ownName() {
    return this.contact.value?.name ?? '';
  }

  /** @returns {string} what a sentence calls the user: a guest's name, or else the ID */
  get userName() {
    return this.isAccount ? this.ownName || t('session.aGuest') : this.user;
  }

  /** @returns {boolean} whether the user is a member of the public, to whom IDs mean nothing */
  get hidesIDs() {
    return this.isAccount || (this.isStranger && this.hasEmailSignIn);
  }

  /**
   * showsIDOf reports whether the user needs the ID of an event. A customer does only if it has no title.
   * @param {import('./types.js').Captioned} event
   */
  showsIDOf({title}) {
    return this.isStaff || !(title || this.hidesIDs);
  }

  /** @returns {boolean} whether the user may see events */
  get browses() {
    return this.isKnown || this.isStranger;
  }

  get seesCluster() {
    return this.changesCluster || this.role === 'auditor';
  }

  get changesCluster() {
    return this.isBelieved || this.role === 'operator';
  }

  get runsDrills() {
    return Boolean(this.identity.value?.faults);
  }

  get homeCity() {
    return cityOf(this.user);
  }

  /** cities are the names of the cities by their codes. */
  get cities() {
    const named = this.registry.value?.cities ?? this.identity.value?.cities ?? [];
    return Object.fromEntries(named.map(({city, name}) => [city, name]));
  }

  /** @param {string} code */
  cityName(code) {
    return this.cities[code] ?? code;
  }

  get hasOneCity() {
    return Object.keys(this.cities).length === 1;
  }

  /**
   * withCity adds the name of a city to a text, unless there is no other city.
   * @param {string} text
   * @param {string} code
   */
  withCity(text, code) {
    return [text, !this.hasOneCity && this.cityName(code)].filter(Boolean).join(', ');
  }

  /** @returns {boolean} whether a view has asked for the settings, or closeAtEnd can affect any event */
  get #readsSettings() {
    const mayCloseAtEnd = Boolean(this.registry.value?.cities.some(({zone}) => zone));
    return (this.isKnown && this.#needsSettings) || mayCloseAtEnd;
  }

  /**
   * withClosing gives an event the time at which closeAtEnd has closed its sales, once that has happened.
   * @template {import('./types.js').Captioned} T
   * @param {T} event
   * @returns {T}
   */
  withClosing(event) {
    const zone = this.settings.value?.closeAtEnd && !event.closes && this.zoneAt(event);
    const end = zone ? endOf(event, zone) : Infinity;
    return end <= this.api.clock.now() ? {...event, closes: new Date(end).toISOString()} : event;
  }

  /**
   * salesOf returns whether an event is on sale to customers now.
   * @param {import('./types.js').Captioned} event
   */
  salesOf(event) {
    const now = this.api.clock.now();
    // A cluster without a setting that closes sales books events of any date, which tutorials and tests rely on. A day
    // after its end, the programme no longer lists such an event, so only somebody who looks for it can book it.
    const {closeAtEnd, closeWhenOver, closeCustomWhenOver} = this.settings.value ?? {};
    const hasSetting = closeAtEnd || closeWhenOver || (closeCustomWhenOver && isOwn(event.eventID));
    const mayClose = hasSetting || !this.registry.value;
    const isEnded = this.hasEnded(event) && (mayClose || !this.hasEnded(event, now - dayLength));
    return isEnded ? 'closed' : salesAt(event, now);
  }

  /** @param {import('./types.js').Captioned} event */
  hasEnded(event, at = this.api.clock.now()) {
    return hasEnded(event, this.zoneAt(event), at);
  }

  /** siteName is the name of the venue, or empty. */
  get siteName() {
    return this.identity.value?.siteName ?? '';
  }

  /**
   * zoneOf returns the name of a city's time zone, if it has one.
   * @param {string} code
   */
  zoneOf(code) {
    return this.registry.value?.cities.find(({city}) => city === code)?.zone ?? this.api.zones?.[code];
  }

  /**
   * zoneAt is zoneOf for the city of event.
   * @param {{eventID: string}} event
   */
  zoneAt(event) {
    return this.zoneOf(cityOf(event.eventID));
  }

  /** homeZone is the time zone of the user's own city, if that has one. */
  get homeZone() {
    return this.zoneOf(this.homeCity);
  }

  /** today is the date in the user's own city. If that has no time zone, staff are assumed to be there. */
  get today() {
    return todayIn(this.homeZone);
  }

  /**
   * firstCurrentDay returns the first day that is not over in all of cities. Without a time zone, a city's day is over
   * only once it is over everywhere.
   * @param {string[]} cities their codes
   */
  firstCurrentDay(cities = Object.keys(this.cities)) {
    const days = cities.map((code) => todayIn(knownZone(this.zoneOf(code)) ?? lastZone));
    return days.sort()[0] ?? todayIn(lastZone);
  }

  /** @returns {boolean} whether the response that has the cities' time zones is still to come */
  get awaitsZones() {
    return this.isStranger ? this.api.zones === undefined : this.registry.state === 'loading';
  }

  /**
   * isPast reports whether the last day of event is over in its city.
   * @param {import('./types.js').Captioned} event
   */
  isPast(event) {
    const lastDay = lastDayOf(event);
    return lastDay !== '' && lastDay < this.firstCurrentDay([cityOf(event.eventID)]);
  }
}
