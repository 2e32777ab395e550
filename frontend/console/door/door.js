// The door's view: choosing events, and checking their tickets in. Managers use it, too.

import {appointment, headingOf} from '../common/captions.js';
import {dateOf, lastDayOf} from '../common/dates.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {choices, loaded, signOutQuestion} from '../common/parts.js';
import {paces, watchClock} from '../common/polling.js';
import {deadline, either, repeat} from '../common/time.js';
import {keyOf} from '../common/words.js';
import {earlierScans, results, soundOf} from './answers.js';
import {attention} from './attention.js';
import {Camera} from './camera.js';
import {plainCode} from './codes.js';
import {Keyboard} from './keyboard.js';
import {NameSearch} from './namesearch.js';
import {Picker, turnout} from './picker.js';
import {keptUser, profileOf, replacedUser, signOut, sweep} from './profiles.js';
import {Sounds} from './sounds.js';
import {Station, watchLists} from './station.js';
import {readiness, signOutRisks, statusLine, warnings} from './status.js';
import {Store} from './store.js';

/** mostEvents bounds the events of one door. A scan may take a request for each. */
const mostEvents = 8;

/** countTimeout is in milliseconds. The request for the guest count is also how a door notices the network's return. */
const countTimeout = 10_000;

const directions = {in: 'Entering', out: 'Leaving'};

/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {import('./scan.js').Scan} Scan */

export class DoorView {
  title = 'Door';
  /** @type {Listed[]} the events whose tickets are valid here, as they were when they were chosen */
  chosen = [];
  /** @type {'replace' | 'add' | ''} what the choice of an event does, while the events are listed */
  choosing = 'replace';
  /** @type {'in' | 'out'} */
  direction = 'in';
  /** @type {Station | undefined} none unless the user may scan tickets */
  station = undefined;
  /** @type {Listed[]} */
  #fromProfile = [];
  #store = new Store();
  #ended = new AbortController();
  /** #resultShown describes the newest result that has been scrolled onto the screen. */
  #resultShown = '';
  /** #resultHeard describes the result whose sound was played last. */
  #resultHeard = '';
  /** #risks says what signing out would cost, while staff are asked to confirm it. */
  #risks = '';
  #keyboard = new Keyboard();
  #sounds = new Sounds();

  /** @type {Load<Listed[], Listed[]>} the chosen events that still exist */
  current = new Load(
    () => (this.choosing || !this.station?.network.canSend ? undefined : this.chosen),
    (events, signal) => this.#load(events, signal));

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.picker = new Picker(session, () => session.isKnown && this.choosing !== '');
    this.camera = new Camera(session.api, (code) => this.#scan(code));
    this.names = new NameSearch(session, {
      scan: (code) => {
        this.#scan(code);
        this.#returnFocus();
      },
      admit: (ticket) => {
        this.#check({ticket});
        this.#returnFocus();
      },
    });
    session.keep('door', this, ['chosen', 'choosing', 'direction']);
    session.keep('camera', this.camera, ['isWanted']);

    const {signal} = this.#ended;
    addEventListener('draw', () => this.#findStation(), {signal});
    addEventListener('signout', () => this.#signOut(), {signal});
    this.#findStation();
    if (keptUser()) {
      sweep(this.#store);
    }

    /** @type {import('../common/types.js').Handlers} */
    this.handlers = {
      ...this.picker.handlers,
      ...this.names.handlers,
      list: (button) => {
        this.camera.switchOff();
        this.choosing = button.value;
        focusOn('h1');
      },
      choose: (button) => this.#choose(button.value),
      back: () => {
        this.choosing = '';
      },
      drop: (button) => {
        this.chosen = this.chosen.filter((event) => keyOf(event) !== button.value);
        this.#returnFocus();
      },
      scan: (form) => {
        const text = form.elements.code.value;
        this.#scan(text, this.#keyboard.takeReadings(text));
        form.reset();
        this.#returnFocus();
      },
      admit: (form) => {
        this.#check({ticket: form.elements.ticket.valueAsNumber});
        form.reset();
        this.#returnFocus();
      },
      allOut: (button) => {
        this.chosen.forEach((event) => this.station?.check({all: true}, 'out', [keyOf(event)]));
        button.closest('details').open = false;
        this.#returnFocus();
      },
      direction: (input) => {
        this.direction = input.value;
        this.station?.scans.clearScreen();
      },
      camera: () => (this.camera.isOn ? this.camera.switchOff() : this.camera.switchOn()),
      attend: () => focusOn('#attention'),
      sounds: () => {
        this.#sounds.toggle();
        this.#returnFocus();
      },
      signOut: async () => {
        this.#risks = await this.signOutRisks();
        if (!this.#risks) {
          this.#leave();
        }
      },
      confirm: () => this.#leave(),
      keep: () => {
        this.#risks = '';
        this.#returnFocus();
      },
      discardWaiting: () => this.station?.journal.remove(this.station.journal.inState('due')),
      dismissUnconfirmed: () => this.station?.journal.remove(this.station.scans.unconfirmed),
      undo: this.#withScan(({scans}, scan) => scans.undo(scan)),
      retry: this.#withScan(({scans}, scan) => scans.ask(scan)),
      overrule: this.#withScan(({scans}, scan) => scans.overrule(scan)),
      admitAfterAll: this.#withScan((station, {request: {code, ticket}, events}) => {
        return station.check({code, ticket}, 'in', events);
      }),
      uploadAgain: this.#withScan(({scans}, scan) => scans.uploadAgain(scan)),
      dismiss: this.#withScan(({scans}, scan) => scans.dismiss(scan)),
    };
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.picker.page.watch(paces.staff, signal);
    this.current.watch(paces.staff, signal);
    watchLists(signal, () => this.station);
    repeat(500, signal, () => this.station?.scans.retire());
    watchClock(signal, () => this.station && [statusLine(this.station), this.station.scans.late.length], changed);
    addEventListener('draw', () => this.#revealResult(), {signal});
    addEventListener('draw', () => this.#playResult(), {signal});
    document.addEventListener('keydown', (event) => this.#keyboard.catchKey(event), {signal});
    this.#sounds.start(signal);
    queueMicrotask(() => this.camera.resumeAfterDiscard()); // it draws the page, and this draw has to end first
    signal.addEventListener('abort', () => {
      this.#risks = '';
      this.names.close();
      this.camera.switchOff();
      this.station?.scans.clearScreen();
    });
  }

  /** end is called when the next session begins. The view survives the end of its own session's requests. */
  end() {
    this.#ended.abort();
    this.station?.close();
  }

  /** signOutRisks says what signing out would cost the door at the moment, if anything. */
  async signOutRisks() {
    return this.station ? signOutRisks(this.station) : '';
  }

  /** findStation gives the view the station of its user, and tells the station which events are valid. */
  #findStation() {
    const {role, user: confirmed} = this.session;
    const scanner = role === 'door' || role === 'manager' ? confirmed : undefined;
    const user = role ? scanner : this.station?.user ?? keptUser();

    const replaced = role && replacedUser(confirmed);
    if (replaced) {
      signOut(this.#store, replaced);
    }
    if (user !== this.station?.user) {
      this.#changeStation(user);
    }

    // A removed event is left out, or it would hide the reason why the others reject a ticket.
    const existing = this.current.value ?? [];
    this.station?.setEvents(existing.length > 0 ? existing : this.chosen);
  }

  /** @param {string | undefined} user */
  #changeStation(user) {
    // The tab's own choice comes first. The profile has that of the last tab, which may have been another user's.
    if (this.chosen.length === 0 || this.chosen === this.#fromProfile) {
      this.#fromProfile = profileOf(user ?? '')?.events ?? [];
      this.chosen = this.#fromProfile;
      this.choosing = this.chosen.length > 0 ? '' : 'replace';
    }
    this.station?.close();
    this.station = user ? new Station(this.session, user, this.#store) : undefined;
  }

  #leave() {
    this.#signOut();
    location.hash = 'who';
  }

  #signOut() {
    const {station} = this;
    if (station) {
      station.close();
      signOut(this.#store, station.user);
    }
  }

  /**
   * load asks for one event after the other, which leaves the browser's other connections to the scans.
   * @param {Listed[]} chosen
   * @param {AbortSignal} signal
   * @returns {Promise<Listed[]>}
   */
  async #load(chosen, signal) {
    const found = [];
    for (const {eventType, eventID} of chosen) {
      const timely = either(signal, deadline(countTimeout));
      const query = {eventType, eventID, limit: 1};
      const {events} = await this.station?.network.ask((api) => api.get('/v1/events', query, timely), signal);
      found.push(...events);
    }
    for (const event of found) {
      this.session.halls.of(event); // load the labels of the categories before the first scan
    }
    return found;
  }

  /** @param {string} key */
  #choose(key) {
    const event = this.picker.page.value?.events.find((listed) => keyOf(listed) === key);
    if (event) {
      this.chosen = this.choosing === 'add' ? [...this.chosen, event] : [event];
      this.choosing = '';
      this.station?.scans.clearScreen();
    }
  }

  /**
   * @param {string} text
   * @param {string[]} [readings] of a text from the keyboard
   */
  #scan(text, readings) {
    const code = plainCode(text);
    if (code !== '') {
      this.#check({code}, readings);
    }
  }

  /**
   * @param {import('./scan.js').Proof} proof
   * @param {string[]} [readings]
   */
  #check(proof, readings) {
    this.station?.check(proof, this.direction, this.station.events.map(keyOf), readings);
  }

  /** playResult plays the sound of the newest result once. That of an earlier guest would be taken for the newest. */
  #playResult() {
    const scan = this.station?.scans.newest;
    const sound = this.station && scan && soundOf(this.station, scan);
    const heard = `${scan?.id} ${scan?.number} ${sound}`;
    if (sound && heard !== this.#resultHeard) {
      this.#resultHeard = heard;
      this.#sounds.play(sound);
    }
  }

  /** revealResult scrolls to the newest result whenever that changes. */
  #revealResult() {
    const scan = this.station?.scans.newest;
    const result = document.querySelector('.round > li');
    const shown = `${scan?.id} ${scan?.number} ${result?.querySelector('.word')?.textContent}`;
    if (shown !== this.#resultShown) {
      this.#resultShown = shown;
      result?.scrollIntoView({block: 'nearest'});
    }
  }

  /**
   * withScan returns the handler for a button whose value is the ID of a scan.
   * @param {(station: Station, scan: Scan) => unknown} act
   */
  #withScan(act) {
    return (/** @type {HTMLButtonElement} */ button) => {
      const scan = this.station?.journal.all.find(({id}) => id === button.value);
      if (this.station && scan) {
        act(this.station, scan);
      }
      if (!button.closest('.attention, .unconfirmed')) { // staff work through those lists without losing their place
        this.#returnFocus();
      }
    };
  }

  /** returnFocus leaves the field alone while the camera is on: a phone's keyboard would cover the result. */
  #returnFocus() {
    const selector = this.camera.isOn ? '[data-do=camera]' : '#code';
    if (!document.activeElement?.matches(selector)) { // focusOn draws the page, and a guest is waiting
      focusOn(selector);
    }
  }

  render() {
    this.#findStation();
    const {session, station} = this;
    if (station?.isSetUp) {
      const canChoose = station.network.canSend || this.chosen.length === 0;
      return this.choosing && canChoose ? this.#choice(station) : this.#scanner(station);
    }
    return html`<h1>Door</h1>${loaded(session.registry, 'the ticket scanner', () => false)}`;
  }

  /** @param {Station} station */
  #choice(station) {
    const isAdding = this.choosing === 'add';
    const button = (/** @type {Listed} */ event) => {
      if (isAdding && this.chosen.some((other) => keyOf(other) === keyOf(event))) {
        return html`<span class="tag">at this door</span>`;
      }
      const verb = isAdding ? 'Add' : 'Check in';
      const name = `${verb}: ${headingOf(this.session, event)}, ${appointment(event)}`;
      return html`<button data-do="choose" value="${keyOf(event)}" aria-label="${name}">${verb}</button>`;
    };

    return html`
      <div class="choice" data-key="choice">
        <header>
          <h1 tabindex="-1">${isAdding ? 'Add which event?' : 'Choose an event to scan tickets for'}</h1>
          ${this.chosen.length > 0 && html`<button data-do="back">Back to scanning</button>`}
        </header>
        ${this.picker.render(button)}
        ${attention(station)}
      </div>`;
  }

  /** @param {Station} station */
  #scanner(station) {
    const {camera, current} = this;
    const {setup: session} = station;
    const events = this.chosen.map((event) => this.#latest(event) ?? event);
    const ready = this.direction === 'out' ? 'Ready to check a guest out.' : 'Ready to scan.';

    return html`
      <div class="two" data-key="scanner">
        <div class="gate">
          <header>
            <div>
              <h1><bdi>${events.length > 1 ? `${events.length} events` : headingOf(session, events[0])}</bdi></h1>
              ${events.length === 1 && timeLine(session, events[0])}
            </div>
            <p class="turnout">
              ${current.value && turnout(current.value)}
              ${!this.session.role && html`<a href="#who">${station.user}</a>`}
            </p>
          </header>
          ${statusLine(station)}
          <p data-key="direction" role="radiogroup" aria-label="Scan direction">
            <span class="pick wide">${choices('direction', directions, this.direction, 'direction')}</span>
          </p>
          <form data-submit="scan" data-key="scan">
            <label class="lab" for="code">Scan a ticket, or type its code</label>
            <input id="code" name="code" autofocus autocomplete="off" autocapitalize="characters" autocorrect="off"
              spellcheck="false" enterkeyhint="go">
            <button class="main">Check</button>
            ${camera.button()}
          </form>
          ${camera.render()}
          ${results(station, html`<p>${ready}</p>${readiness(station)}`)}
          ${warnings(station)}
          ${this.#risks && signOutQuestion(this.#risks)}
          ${current.failure?.isOutage === false && !station.network.isDown &&
            loaded(current, 'the guest count', () => '')}
          ${attention(station)}
        </div>
        ${this.#side(station, events)}
        ${earlierScans(station)}
      </div>`;
  }

  /**
   * forManagers renders the controls for managers. Ticket numbers have a separate field, because they are not secret:
   * if the field for codes accepted them, anybody could get in by showing a number to a scanner.
   * @param {Station} station
   */
  #forManagers({setup, events}) {
    return setup.role === 'manager' && html`
      ${this.session.isKnown && this.names.render(events, this.direction)}
      <form class="by-number" data-submit="admit">
        <label class="lab" for="ticket">Ticket number (if the guest has no code)</label>
        <p class="finder">
          <input id="ticket" name="ticket" type="number" min="1" required autocomplete="off">
          <button>Check guest ${this.direction}</button>
        </p>
      </form>
      <details>
        <summary>End of the day</summary>
        <p>Checking everyone out lets each used ticket be scanned in again. This cannot be undone.</p>
        <p class="buttons"><button data-do="allOut">Check everyone out</button></p>
      </details>`;
  }

  /** @param {Listed} event */
  #latest(event) {
    return this.current.value?.find((other) => keyOf(other) === keyOf(event));
  }

  /**
   * @param {Station} station
   * @param {Listed[]} events
   */
  #side(station, events) {
    const {setup, network} = station;
    const rows = events.map((event) => {
      const name = headingOf(setup, event);
      const count = this.#latest(event) ? turnout([event]) : html`<b>This event has been removed.</b>`;
      return html`
        <li data-key="${keyOf(event)}">
          <div><b><bdi>${name}</bdi></b>${timeLine(setup, event)}<p>${this.current.value && count}</p></div>
          ${events.length > 1 && html`
            <button class="quiet" data-do="drop" value="${keyOf(event)}" aria-label="Remove ${name} from this door"
              >Remove</button>`}
        </li>`;
    });

    return html`
      <section class="side">
        <div class="head"><h2>Valid at this door</h2></div>
        <ul class="valid">${rows}</ul>
        ${network.canSend && html`
          <p class="buttons">
            <button data-do="list" value="replace">Switch event</button>
            ${events.length < mostEvents ?
              html`<button data-do="list" value="add">Add an event</button>` :
              html`<span class="soft">You can scan for up to ${mostEvents} events at one door.</span>`}
          </p>`}
        <p class="buttons" data-key="sounds">${this.#sounds.button()}</p>
        ${this.#forManagers(station)}
      </section>`;
  }
}

/**
 * timeLine says when and where an event is. The cluster checks tickets in on any day, so another day is marked.
 * @param {import('../common/session.js').Session} session
 * @param {Listed} event
 */
function timeLine({today}, event) {
  const isToday = dateOf(event) <= today && today <= lastDayOf(event);
  return html`<p class="soft">${appointment(event)} ${!isToday && html`<small class="tag">not today</small>`}</p>`;
}
