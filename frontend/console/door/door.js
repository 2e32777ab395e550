// The door's view: choosing events, and checking their tickets in. Managers use it, too.

import {appointment, headingOf} from '../common/captions.js';
import {dateOf, lastDayOf} from '../common/dates.js';
import {focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {choices, loaded, note} from '../common/parts.js';
import {deadline, either, repeat} from '../common/time.js';
import {keyOf, today} from '../common/words.js';
import {answer} from './answers.js';
import {Camera} from './camera.js';
import {Picker, turnout} from './picker.js';
import {Scans, plainCode} from './scans.js';
import {paces} from '../common/polling.js';

/** mostEvents bounds the events of one door. A scan may take a request for each. */
const mostEvents = 8;

/** offlineAfter is for how many milliseconds a front end may be silent until the door says that it is offline. */
const offlineAfter = 4000;

const directions = {in: 'Entering', out: 'Leaving'};

/** @typedef {import('../common/types.js').Listed} Listed */
/** @typedef {import('./scans.js').Scan} Scan */

export class DoorView {
  title = 'Door';
  /** @type {Listed[]} the events whose tickets are valid here, as they were when they were chosen */
  chosen = [];
  /** @type {'replace' | 'add' | ''} what the choice of an event does, while the events are listed */
  choosing = 'replace';
  direction = 'in';

  /** @type {Load<Listed[], Listed[]>} the chosen events that still exist */
  current = new Load(() => (this.choosing ? undefined : this.chosen), (events, signal) => this.#load(events, signal));

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.picker = new Picker(session, () => session.hasCatalogue && this.choosing !== '');
    this.scans = new Scans(session.api);
    this.camera = new Camera(session.api, (code) => this.#scan(code));
    session.keep('door', this, ['chosen', 'choosing', 'direction']);

    /** @type {import('../common/types.js').Handlers} */
    this.handlers = {
      ...this.picker.handlers,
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
        this.#scan(form.elements.code.value);
        form.reset();
        this.#returnFocus();
      },
      admit: (form) => {
        this.#check({ticket: form.elements.ticket.valueAsNumber});
        form.reset();
        this.#returnFocus();
      },
      allOut: (button) => {
        this.chosen.forEach((event) => this.scans.check({all: true}, true, [event]));
        button.closest('details').open = false;
        this.#returnFocus();
      },
      direction: (input) => {
        this.direction = input.value;
        this.scans.endRound();
      },
      undo: (button) => this.#withScan(button, (scan) => this.scans.undo(scan)),
      retry: (button) => this.#withScan(button, (scan) => this.scans.enqueue(scan)),
      camera: () => (this.camera.isOn ? this.camera.switchOff() : this.camera.switchOn()),
    };
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.picker.page.watch(paces.staff, signal);
    this.current.watch(paces.staff, signal);
    repeat(500, signal, () => this.scans.retire());
    document.addEventListener('keydown', catchTyping, {signal});
    signal.addEventListener('abort', () => {
      this.camera.switchOff();
      this.scans.endRound();
    });
  }

  /**
   * load asks for one event after the other, which leaves the browser's other connections to the scans.
   * @param {Listed[]} chosen
   * @param {AbortSignal} signal
   */
  async #load(chosen, signal) {
    const found = [];
    for (const {eventType, eventID} of chosen) {
      const timely = either(signal, deadline(offlineAfter));
      const {events} = await this.session.api.get('/v1/events', {eventType, eventID, limit: 1}, timely);
      found.push(...events);
    }
    for (const event of found) {
      this.session.halls.of(event); // the first guest needs its labels
    }
    return found;
  }

  /** @param {string} key */
  #choose(key) {
    const event = this.picker.page.value?.events.find((listed) => keyOf(listed) === key);
    if (event) {
      this.chosen = this.choosing === 'add' ? [...this.chosen, event] : [event];
      this.choosing = '';
      this.scans.endRound();
    }
  }

  /** @param {string} text */
  #scan(text) {
    const code = plainCode(text);
    if (code !== '') {
      this.#check({code});
    }
  }

  /** @param {import('./scans.js').Proof} proof */
  #check(proof) {
    // A removed event is left out, or it would hide the reason why the others refuse a ticket.
    const existing = this.current.value ?? [];
    this.scans.check(proof, this.direction === 'out', existing.length > 0 ? existing : this.chosen);
    changed();
    document.querySelector('.round')?.scrollIntoView({block: 'nearest'});
  }

  /**
   * @param {HTMLButtonElement} button
   * @param {(scan: Scan) => void} act
   */
  #withScan(button, act) {
    const scan = this.scans.all.find(({number}) => number === Number(button.value));
    if (scan) {
      act(scan);
    }
    this.#returnFocus();
  }

  /** returnFocus leaves the field alone while the camera is on: a phone's keyboard would cover the answer. */
  #returnFocus() {
    focusOn(this.camera.isOn ? '[data-do=camera]' : '#code');
  }

  render() {
    const {session} = this;
    if (session.hasCatalogue) {
      return this.choosing ? this.#choice() : this.#scanner();
    }

    const text = 'Ask your administrator to upgrade the cluster to feature level 3, which adds tickets.';
    const tooLow = () => note({key: 'level', title: 'Tickets are not enabled yet.', text});
    return html`<h1>Door</h1>${loaded(session.registry, 'the ticket scanner', tooLow)}`;
  }

  #choice() {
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
      </div>`;
  }

  #scanner() {
    const {session, scans, camera, current} = this;
    const events = this.chosen.map((event) => this.#latest(event) ?? event);
    const show = (/** @type {Scan} */ scan) => answer(session, scan, {
      canUndo: scans.canUndo(scan),
      namesEvent: events.length > 1 || keyOf(scan.event) !== keyOf(events[0]),
    });
    const earlier = scans.all.filter((scan) => !scans.round.includes(scan)).reverse();

    return html`
      <div class="two" data-key="scanner">
        <div class="gate">
          <header>
            <div>
              <h1><bdi>${events.length > 1 ? `${events.length} events` : headingOf(session, events[0])}</bdi></h1>
              ${events.length === 1 && timeLine(events[0])}
            </div>
            <p class="turnout">${current.value && turnout(session, current.value)}</p>
          </header>
          ${current.failure?.isOutage && note({
            key: 'offline',
            title: 'This device is offline.',
            text: `You cannot check tickets until the connection is restored. ${current.failure.message} Retrying…`,
            refused: true,
          })}
          ${session.hasPlaces && html`
            <p data-key="direction" role="radiogroup" aria-label="Scan direction">
              <span class="pick wide">${choices('direction', directions, this.direction, 'direction')}</span>
            </p>`}
          <form data-submit="scan" data-key="scan">
            <label class="lab" for="code">Scan a ticket, or type its code</label>
            <input id="code" name="code" autofocus autocomplete="off" autocapitalize="characters" autocorrect="off"
              spellcheck="false" enterkeyhint="go">
            <button class="main">Check</button>
            ${camera.button()}
          </form>
          ${camera.render()}
          <ol class="round" data-key="round" aria-label="Scan results" aria-live="assertive"
            >${scans.round.map(show)}</ol>
          ${scans.round.length === 0 && html`<p class="ready" data-key="ready">${this.#readiness()}</p>`}
          ${current.failure?.isOutage === false && loaded(current, 'the guest count', () => '')}
        </div>
        ${this.#side(events)}
        ${earlier.length > 0 && html`
          <section data-key="earlier">
            <div class="head"><h2>Earlier scans</h2></div>
            <ol class="earlier">${earlier.map(show)}</ol>
          </section>`}
      </div>`;
  }

  #readiness() {
    if (this.current.failure?.isOutage) {
      return 'Offline.';
    }
    return this.direction === 'out' ? 'Ready to check a guest out.' : 'Ready to scan.';
  }

  /** forManagers has its own field for a number. In the field for codes, anybody could show one to a scanner. */
  #forManagers() {
    return this.session.hasPlaces && this.session.role === 'manager' && html`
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

  /** @param {Listed[]} events */
  #side(events) {
    const rows = events.map((event) => {
      const name = headingOf(this.session, event);
      const count = this.#latest(event) ? turnout(this.session, [event]) : html`<b>This event has been removed.</b>`;
      return html`
        <li data-key="${keyOf(event)}">
          <div><b><bdi>${name}</bdi></b>${timeLine(event)}<p>${this.current.value && count}</p></div>
          ${events.length > 1 && html`
            <button class="quiet" data-do="drop" value="${keyOf(event)}" aria-label="Remove ${name} from this door"
              >Remove</button>`}
        </li>`;
    });

    return html`
      <section class="side">
        <div class="head"><h2>Valid at this door</h2></div>
        <ul class="valid">${rows}</ul>
        <p class="buttons">
          <button data-do="list" value="replace">Switch event</button>
          ${events.length < mostEvents ?
            html`<button data-do="list" value="add">Add an event</button>` :
            html`<span class="soft">You can scan for up to ${mostEvents} events at one door.</span>`}
        </p>
        ${this.#forManagers()}
      </section>`;
  }
}

/**
 * timeLine says when and where an event is. The cluster checks tickets in on any day, so another day is marked.
 * @param {Listed} event
 */
function timeLine(event) {
  const isToday = dateOf(event) <= today() && today() <= lastDayOf(event);
  return html`<p class="soft">${appointment(event)} ${!isToday && html`<small class="tag">not today</small>`}</p>`;
}

/**
 * catchTyping sends a letter to the field, wherever the focus is. Otherwise a hand scanner would lose its code, and
 * its Enter would press the button that has the focus.
 * @param {KeyboardEvent} event
 */
function catchTyping({key, ctrlKey, metaKey, altKey}) {
  const isShortcut = ctrlKey || metaKey || altKey;
  const isNumber = document.activeElement?.id === 'ticket' && /\d/.test(key);
  if (/^\S$/.test(key) && !isShortcut && !isNumber) {
    document.getElementById('code')?.focus();
  }
}
