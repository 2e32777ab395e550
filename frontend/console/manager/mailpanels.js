// The panels in which a manager writes to an event's guests, and sees who hasn't been told.

import {Audience, isOn, reachWords, waitingWords, withWaitlist} from './audience.js';
import {appointment, headingOf} from '../common/captions.js';
import {GuestPanel} from './guestpanel.js';
import {catchFocus, focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {blockedIf, confirmation, loaded} from '../common/parts.js';
import {paces} from '../common/polling.js';
import {Unsent} from './unsent.js';
import {count} from '../common/words.js';

/** These are the front end's limits, in characters. */
const [longestSubject, longestText] = [200, 10_000];

export class MessagePanel {
  draft = {subject: '', text: '', includeWaitlist: false};
  #isAsked = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    typeMessage: ({elements}) => {
      this.draft = {
        subject: elements.messageSubject.value,
        text: elements.messageText.value,
        includeWaitlist: Boolean(elements.includeWaitlist?.checked),
      };
      this.#isAsked = false;
    },
    askToSend: () => {
      this.#isAsked = true;
    },
    keep: () => {
      this.#isAsked = false;
      focusOn('#messageText');
    },
    confirm: ({form}) => this.#send(form),
    guest: (button) => this.former.showGuest(button.value),
    back: () => this.former.comeBack(),
  };

  /** @param {import('./eventpanel.js').EventPanel} former */
  constructor(former) {
    this.former = former;
    this.view = former.view;
    this.key = former.key;
    this.audience = new Audience(former, () => true);
    this.unsent = new Unsent(former.view.session, former.key);
    Object.assign(this.handlers, this.unsent.handlers, former.waitlist.file.handlers);
  }

  /** @returns {string | false} */
  get unsaved() {
    return this.draft.text !== '' && `Your message to the guests of “${this.#heading}” is still a draft.`;
  }

  /** @returns {string} */
  get #heading() {
    return headingOf(this.view.session, this.former.shown);
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.audience.reach.watch(paces.mail, signal);
    this.unsent.watch(signal);
  }

  /** @param {HTMLFormElement} form */
  async #send(form) {
    const {subject, text, includeWaitlist} = this.draft;
    this.#isAsked = false;
    await this.view.send({
      what: `Writing to the guests of “${this.#heading}”`,
      method: 'POST',
      path: `${this.former.path}/messages`,
      body: {subject: subject.trim() || undefined, text, includeWaitlist: includeWaitlist || undefined},
      done: async ({recipients}) => {
        this.draft = {subject: '', text: '', includeWaitlist: false};
        form.reset();
        await this.unsent.pager.page.refresh();
        return {title: `Your message will be sent to ${count(recipients, 'guest')}.`};
      },
    });
    catchFocus('.city .side h2');
  }

  render() {
    const {reach} = this.audience;
    const everybody = reach.value && withWaitlist(reach.value);
    const unreachableIDs = everybody?.unreachableIDs ?? [];
    const unlisted = (everybody?.unreachable ?? 0) - unreachableIDs.length;
    return html`
      <div class="panel" data-key="message">
        <div class="head">
          <h2 tabindex="-1">Email the guests</h2>
          <button class="quiet" data-do="back">Back</button>
        </div>
        <p class="fact"><b><bdi>${this.#heading}</bdi></b><span>${appointment(this.former.shown)}</span></p>
        ${this.view.hasMail ? loaded(reach, 'the recipients', (value) => this.#form(value)) : html`
          <p data-key="off">Your administrator has turned email off.</p>`}
        <section data-key="untold">
          <div class="head"><h2>Who hasn’t been told</h2></div>
          ${reach.value && this.unsent.render(unreachableIDs)}
          ${unlisted > 0 && html`
            <p class="small">${count(unlisted, 'more guest')} can’t be reached. See the guest list for all.</p>`}
          ${Boolean(reach.value && waitingWords(reach.value)) && this.former.waitlist.file.render()}
        </section>
      </div>`;
  }

  /** @param {import('./audience.js').Reach} reach */
  #form(reach) {
    if (reach.finished) {
      return html`<p data-key="finished">This event has ended, so DEMS sends no more email about it.</p>`;
    }

    const {busy} = this.view.action;
    const {subject, text, includeWaitlist} = this.draft;
    const chosen = includeWaitlist ? withWaitlist(reach) : reach;
    const {recipients} = chosen;
    return html`
      <form class="fields" data-key="form" data-input="typeMessage" data-submit="askToSend">
        <div>
          <label class="lab" for="messageSubject">Subject (optional)</label>
          <input id="messageSubject" value="${subject}" maxlength="${longestSubject}" dir="auto" autocomplete="off"
            ${busy && html`readonly`}>
        </div>
        <div>
          <label class="lab" for="messageText">Message (plain text)</label>
          <textarea id="messageText" rows="6" maxlength="${longestText}" dir="auto" required
            ${busy && html`readonly`}>${text}</textarea>
        </div>
        ${reach.waitlist && (reach.waiting || includeWaitlist) && html`
          <label class="row tick" data-key="waitlist">
            <input type="checkbox" name="includeWaitlist" ${includeWaitlist && html`checked`}
              ${busy && html`disabled`}>Include the waiting list (${count(reach.waiting ?? 0, 'guest')})
          </label>`}
        <p class="small" data-key="reach">${isOn(reach.state) && reachWords(chosen)} ${waitingWords(reach)}</p>
        <p class="row" data-key="send"><button ${blockedIf(busy || recipients === 0)}>Send…</button></p>
        ${this.#isAsked && confirmation({
          title: `Send this message to ${count(recipients, 'guest')}?`,
          text: 'This cannot be undone.',
          yes: 'Yes, send it',
          blocked: busy,
        })}
      </form>`;
  }
}

/** UnsentPanel covers the whole city, because a removed event has no panel of its own. */
export class UnsentPanel {
  opener = '.title [data-do=unsent]';

  /** @param {import('./city.js').CityView} view */
  constructor(view) {
    this.unsent = new Unsent(view.session);
    /** @type {import('../common/types.js').Handlers} */
    this.handlers = {...this.unsent.handlers, guest: (button) => view.goTo(new GuestPanel(view, button.value))};
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    this.unsent.watch(signal);
  }

  render() {
    return html`
      <div class="panel" data-key="unsent">
        <div class="head">
          <h2 tabindex="-1">Unsent email</h2>
          <button class="quiet" data-do="close">Close</button>
        </div>
        <p class="small soft">
          These guests haven’t been told yet. If you correct an address, its email is sent again. Guests without an
          address aren’t listed here.
        </p>
        ${this.unsent.render()}
      </div>`;
  }
}
