// The frame of the console: which view is shown, and to whom.

import {repairAddress} from './address.js';
import {Credentials, bearer, signOuts} from './common/credentials.js';
import {linkedEvent} from './visitor/eventlink.js';
import {EventsView} from './visitor/events.js';
import {Failure, asFailure} from './common/failure.js';
import {catchFocus, listen} from './common/input.js';
import {wishKey} from './visitor/intent.js';
import {t} from './common/language.js';
import {isLeavingForLanguage, languageSwitch, speak} from './languages.js';
import {LinkView, takeEmailLink, takeToken} from './link.js';
import {loadAccount} from './loadaccount.js';
import {mark} from './mark.js';
import {changed, html, render} from './common/markup.js';
import {Notices} from './notices.js';
import {loaded} from './common/parts.js';
import {finishSignIn} from './common/provider.js';
import {Session} from './common/session.js';
import {device, doorsKey, tab} from './common/storage.js';
import {forgetExpiredLinks} from './visitor/usedlinks.js';
import visitorStyles from './visitor.css';
import {WhoView, staffExpired} from './who.js';

const header = /** @type {HTMLElement} */ (document.getElementById('top'));
const notices = /** @type {HTMLElement} */ (document.getElementById('notices'));
const main = /** @type {HTMLElement} */ (document.getElementById('main'));

/** hasOfflineDoor reports whether the door works on this device even if the server doesn't confirm the user. */
const hasOfflineDoor = () => Boolean(device.get(doorsKey));

repairAddress();
if (isLeavingForLanguage()) {
  await new Promise(() => {}); // the next page needs the address as it is, with any token in it
}
speak();

/** @type {string | undefined} the token of a link, until the user has accepted or declined it */
let offered = takeToken();

// The styles are part of the script, so the page never runs with styles that are missing or of another version.
const sheet = new CSSStyleSheet();
sheet.replaceSync(visitorStyles);
document.adoptedStyleSheets = [sheet];

/** @type {typeof import('./staff.js') | undefined} */
let staff;
let isLoadingStaff = false;

/** loadStaff fetches the views for staff, once. */
async function loadStaff() {
  if (isLoadingStaff) {
    return;
  }

  isLoadingStaff = true;
  try {
    staff = await import('./staff.js');
  } catch {
    dispatchEvent(new Event('filemissing')); // see recovery.js
    return;
  }
  sheet.replaceSync(staff.styles);
  changed();
}

/**
 * placeholder stands in for a view of staff.js until that is loaded.
 * @param {() => string} title
 * @returns {import('./common/types.js').View}
 */
function placeholder(title) {
  return {
    get title() {
      return title();
    },
    handlers: {},
    start: loadStaff,
    render: () => loaded({}, t('load.page'), () => ''),
  };
}

/** Frame holds a session and its views. */
class Frame {
  /** @type {import('./common/types.js').View | undefined} */
  shown = undefined;
  /** @type {LinkView | undefined} */
  #link = undefined;
  /** @type {ReturnType<typeof import('./staff.js').viewsFor> | undefined} */
  #staffViews = undefined;
  #events;
  #left = new AbortController();

  /**
   * @param {Credentials} credentials
   * @param {string} problem why nobody is signed in
   */
  constructor(credentials, problem) {
    this.session = new Session(credentials, (failure) => this.#reject(failure));
    this.notices = new Notices(this.session);
    this.#events = new EventsView(this.session, loadAccount);

    /** @type {Record<string, import('./common/types.js').View>} */
    this.views = {
      city: placeholder(() => this.session.cityName(this.session.homeCity)),
      import: placeholder(() => 'Import'),
      events: this.#events,
      door: placeholder(() => 'Door'),
      cluster: placeholder(() => 'Cluster'),
      who: new WhoView(this.session, enter, problem, () => this.#staffViews?.door.signOutRisks()),
    };
  }

  /** @param {boolean} goesOn the next session is the same user's */
  end(goesOn) {
    this.#left.abort();
    this.session.end(goesOn);
    this.#staffViews?.door.end();
  }

  /** draw shows the view that the address names, if the user may see it. */
  draw() {
    this.#addStaffViews();
    repairAddress();
    takeEmailLink();
    offered = takeToken() ?? offered;
    const name = offered ? 'who' : this.#route();
    if (name !== 'door' && this.session.api.ended.aborted) { // see #reject
      enter(new Credentials(), this.#whyEnded());
      return;
    }

    const isForStaff = this.session.role ? this.session.role !== 'customer' : !['events', 'who'].includes(name);
    speak(isForStaff ? staff?.english : undefined);

    /** @type {import('./common/types.js').View} */
    const view = offered ? this.#linkView(offered) : this.views[name];
    if (view !== this.shown) {
      this.#left.abort();
      this.#left = new AbortController();
      this.shown = view;
      render(main, html``); // fields keep what was typed, so no view gets the elements of another
      main.className = `view ${name}`;
      scrollTo(0, 0);
      view.start?.(this.#left.signal);
    }

    document.title = `${view.subject ?? view.title} · ${this.session.siteName || 'DEMS'}`;
    render(header, this.#header());
    render(notices, this.notices.render());
    render(main, this.session.addressBook?.draw(view) ?? view.render());
  }

  #addStaffViews() {
    // A manager who starts in the events view would otherwise need the network, or even a reload, in mid-sale.
    // A door uploads its scans whichever view is shown.
    // All staff need the English catalogue.
    if (this.#tabs().includes('door') || !['', 'customer'].includes(this.session.role)) {
      loadStaff();
    }
    if (staff && !this.#staffViews) {
      this.#staffViews = staff.viewsFor(this.session);
      Object.assign(this.views, this.#staffViews);
      this.#events.customerField = staff.bookingForField;
    }
  }

  /** route returns the name of the view to show, and corrects the address. */
  #route() {
    const {identity, role} = this.session;
    const wish = role && tab.take(wishKey);
    if (wish) {
      history.replaceState(null, '', wish);
    }

    const [asked, detail] = (location.hash.slice(1) || (!role && hasOfflineDoor() ? 'door' : '')).split('/');
    if (asked === 'events' && identity.value && !role) {
      tab.set(wishKey, detail && location.hash);
    }

    const name = asked === 'who' || this.#tabs().includes(asked) ? asked : this.#home();
    if (name !== asked && identity.value) { // until the user is known, the URL keeps the requested view
      history.replaceState(null, '', `#${name}`);
    }
    return name;
  }

  /** @param {string} token */
  #linkView(token) {
    if (this.#link?.token !== token) {
      this.#link = new LinkView(this.session, token, (accepted, user) => {
        offered = undefined;
        this.#link = undefined;
        if (accepted) {
          enter(accepted, '', user);
        }
      });
    }
    return this.#link;
  }

  /** @param {Failure} failure */
  #reject(failure) {
    const {role, credentials} = this.session;
    if (this.shown === this.views.door && hasOfflineDoor()) {
      this.session.end(true); // the requests stop, but the door keeps admitting guests until its view is left
      changed();
    } else if (!credentials.areEmpty) {
      if (linkedEvent()) { // a guest who comes back after a month continues there
        tab.set(wishKey, location.hash);
      }
      enter(new Credentials(), role || credentials.wereKept ? this.#whyEnded() : failure.message);
    }
  }

  #whyEnded() {
    const {role, credentials} = this.session;
    const wasStaff = role ? role !== 'customer' : credentials.seemToBeOfStaff;
    return wasStaff ? staffExpired : t('session.expired');
  }

  /** tabs returns the names of the views that the user may see. */
  #tabs() {
    const {role, browses, seesCluster} = this.session;
    const allowed = {
      city: role === 'manager',
      import: role === 'manager',
      events: browses,
      door: role ? role === 'door' || role === 'manager' : hasOfflineDoor(),
      cluster: seesCluster,
    };
    return Object.entries(allowed).filter(([, may]) => may).map(([name]) => name);
  }

  /** home returns the name of the default view. */
  #home() {
    const {role, isStranger, seesCluster} = this.session;
    if (isStranger) {
      return 'events';
    }

    /** @type {Record<string, string>} */
    const homes = {customer: 'events', shop: 'events', door: 'door', manager: 'city'};
    return homes[role] ?? (seesCluster ? 'cluster' : 'who');
  }

  #header() {
    const {user, role, identity, siteName, isAccount, ownName} = this.session;
    const nodes = this.#staffViews?.cluster.columns() ?? [];
    const nobody = html`<b>${this.views.who.title}</b>`;
    const roleName = role === 'customer' ? t('session.customer') : role;
    const somebody = isAccount ? html`<b dir="auto">${ownName || t('session.account')}</b>` :
      html`<b title="${user}">${user}</b> <span class="soft">${roleName}</span>`;
    const hasSwitch = !offered; // another page would lose the link's token
    const current = (/** @type {string} */ name) => this.views[name] === this.shown && html`aria-current="page"`;
    return html`
      ${siteName ? html`<a class="brand venue" href="#${this.#home()}"><bdi>${siteName}</bdi></a>` : html`
        <a class="brand" href="#${this.#home()}" aria-label="DEMS">${mark(nodes)} DEMS</a>`}
      <nav aria-label="${t('page.menu')}">${this.#tabs().map((name) => html`
        <a data-key="${name}" href="#${name}" ${current(name)}>${this.views[name].title}</a>`)}</nav>
      ${hasSwitch && languageSwitch()}
      ${identity.value && html`
        <a class="me" href="#who" ${current('who')}>
          ${role ? somebody : nobody}
        </a>`}`;
  }
}

/** @type {Frame | undefined} */
let frame;

/**
 * enter ends the session and begins the next. Signing out needs no server.
 * @param {Credentials} credentials
 * @param {string} problem why nobody is signed in
 * @param {string} [user] whom the credentials name, if that is known
 */
function enter(credentials, problem = '', user = undefined) {
  if (frame) {
    const {credentials: former, user: formerUser} = frame.session;
    const token = credentials.headers.Authorization;
    const goesOn = token !== undefined && (user === formerUser || token === former.headers.Authorization);
    credentials.stays ||= goesOn && former.stays;
    frame.end(goesOn);
    if (location.hash !== '#door' || !hasOfflineDoor()) { // another tab may have found the token expired
      history.replaceState(null, '', credentials.areEmpty ? '#who' : '#');
    }
  } else if (problem && credentials.areEmpty) {
    history.replaceState(null, '', '#who'); // public events would hide the problem
  }

  const isFirst = frame === undefined;
  frame = new Frame(credentials, problem);
  frame.session.start();
  frame.notices.start();
  changed();
  if (!isFirst) {
    catchFocus('#main'); // the button that was pressed has gone with its session
  }
}

listen(() => frame?.shown?.handlers ?? {});
addEventListener('draw', () => frame?.draw());
addEventListener('hashchange', changed);
addEventListener('storage', () => frame?.session.credentials.haveLeftDevice && enter(Credentials.stored()));
addEventListener('pageshow', ({persisted}) => { // "Back" can revive a page whose user has signed out on a later one
  const token = frame?.session.credentials.headers.Authorization;
  if (persisted && token && token !== Credentials.stored().headers.Authorization) {
    enter(Credentials.stored());
  }
});
signOuts.addEventListener('message', ({data}) => data === frame?.session.user && enter(new Credentials()));
document.querySelector('.skip')?.addEventListener('click', (event) => {
  event.preventDefault(); // the URL's fragment selects the view, so it must not change
  main.focus();
});

forgetExpiredLinks();
const grant = await finishSignIn().catch(asFailure);
if (grant instanceof Failure) {
  enter(Credentials.stored(), grant.message);
} else {
  enter(grant ? new Credentials(bearer(grant.accessToken), grant) : Credentials.stored());
}
