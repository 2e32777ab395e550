// The form in which a manager changes the seats, details, time or terms of an event, without overwriting a colleague.

import {CategoryRows} from './categories.js';
import {dateOf} from '../common/dates.js';
import {Failure, asFailure} from '../common/failure.js';
import {
  detailFields, differences, editsIn, linkRule, membersOf, namedIn, termFields, textsOf, ticketTypeFields, validate,
} from './fields.js';
import {unfoldAround} from './folds.js';
import {isOwn} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, note} from '../common/parts.js';
import {closingNote, effectOfMove, isNews, keepLength, postponed, postponement, whomToTell} from './postpone.js';
import {count} from '../common/words.js';
import {nameOf} from './eventnames.js';

/** @typedef {import('../common/types.js').Event} Event */

/** steps are the forms beyond the number of seats, by the handlers that open them. */
const steps = {
  edit: {heading: 'Details', save: 'Save'},
  postpone: {heading: 'Postpone this event', save: 'Save the new date'},
  terms: {heading: 'Seats and categories', save: 'Save'},
  ticketTypes: {heading: 'Ticket types', save: 'Save'},
};

const theForm = () => /** @type {HTMLFormElement | null} */ (document.querySelector('[data-submit=save]'));

/**
 * Editor follows the event until the manager begins to edit. From then on it keeps that state as its base, and saves
 * only over the base's revision.
 */
export class Editor {
  /** @type {Event | undefined} */
  base = undefined;
  /** @type {import('./fields.js').Texts} the fields that differ from the base */
  edits = {};
  /** @type {keyof steps | undefined} */
  step = undefined;
  categories = new CategoryRows();
  /** @type {Event | undefined} the former base, after a colleague was faster */
  overtaken = undefined;
  /** hasOwnEnd is true once the manager has typed an end. It then no longer moves with the start. */
  #hasOwnEnd = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    ...this.categories.handlers,
    edit: () => this.#begin('edit'),
    postpone: () => this.#begin('postpone'),
    terms: () => this.#begin('terms'),
    ticketTypes: () => this.#begin('ticketTypes'),
    type: (form) => this.#read(form),
    save: (form) => this.save(form),
    discard: () => {
      focusOn(this.#end());
    },
  };

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  get view() {
    return this.panel.view;
  }

  get #zone() {
    return this.view.session.homeZone;
  }

  /** input is what the manager has entered. It includes the base, so that a colleague's edit is still noticed. */
  get input() {
    const {base, edits, step} = this;
    return {base, edits, step};
  }

  set input({base, edits, step}) {
    this.base = base;
    this.edits = edits;
    this.step = step;
    this.categories.show({...base, ...membersOf(edits)}.categories ?? {});
  }

  /** @param {keyof steps} step */
  #begin(step) {
    this.base ??= this.panel.event;
    this.step = step;
    this.#hasOwnEnd = false;
    this.categories.show(this.base?.categories);
    focusOn('[data-submit=save] .fields :is(input:not([type=hidden]), textarea, button)');
  }

  /** @param {HTMLFormElement} form */
  #read(form) {
    const base = this.base ?? this.panel.event;
    if (base) {
      this.base = base;

      const typed = editsIn(form, base, this.#zone);
      const isNew = (/** @type {string} */ name) => typed[name] !== this.edits[name];
      this.#hasOwnEnd ||= ['endDate', 'endTime'].some(isNew);
      if (['date', 'startTime'].some(isNew) && !this.#hasOwnEnd) {
        keepLength(form, base);
      }

      this.edits = editsIn(form, base, this.#zone);
      this.categories.read(form);
      validate(form, this.edits);
    }
  }

  /** @returns {boolean} whether the manager is changing the time or venue, of which guests have to hear */
  get movesEvent() {
    // A postponement shows its effect before anything is typed.
    return this.#hasNoMove() || isNews(this.base ?? this.panel.shown, this.edits);
  }

  /** @returns {import('./audience.js').MoveReach} */
  get #reach() {
    const {audience, shown} = this.panel;
    return audience.reachOfMove({...shown, ...this.edits});
  }

  /** hasNoMove reports whether a postponement would leave the event where it is. */
  #hasNoMove() {
    return this.step === 'postpone' && namedIn(this.edits).length === 0;
  }

  async save(form = theForm()) {
    if (!form) {
      return;
    }

    this.#read(form);
    if (!form.reportValidity() || this.#hasNoMove()) {
      return;
    }

    const {shown, path, view, folds} = this.panel;
    folds.reopenUsed();

    const {base, edits} = this;
    const capacity = Number(edits.capacity ?? (base ?? shown).capacity);
    const hasDetails = namedIn(edits).length > 0;
    const keepsFollowing = (base ?? shown).capacityFollows && edits.capacity === undefined;
    const name = nameOf(view.session, shown);
    const {movesEvent} = this;
    const postpones = this.step === 'postpone' && movesEvent;
    const reach = this.#reach;
    await view.send({
      what: postpones ? `Postponing ${name}` : `Saving ${name}, with ${count(capacity, 'seat')}`,
      method: 'PUT',
      path,
      headers: base && {'If-Match': `"${base.revision}"`},
      body: hasDetails ? membersOf(edits, this.#zone) : {capacity: keepsFollowing ? null : capacity},
      done: async ({outcome, event}) => {
        await this.panel.details.refresh();
        this.#saved(event, edits);
        if (outcome === 'created') {
          return {title: 'Event created again.', text: 'Someone had removed it, along with its bookings.'};
        }
        if (postpones) {
          return postponed(event, reach, view.session.homeZone);
        }
        const title = hasDetails ? 'Event saved.' : 'Number of seats updated.';
        const advice = movesEvent ? whomToTell(event, reach) : '';
        return {title, text: `The change is visible to everyone immediately. ${advice}`};
      },
      refused: (failure) => failure.code === 'precondition_failed' && this.#catchUp(),
    });

    if (this.overtaken) {
      document.querySelector('[data-key="note confirmation"]')?.scrollIntoView({block: 'nearest'});
    }
  }

  /**
   * saved ends the editing, unless the manager has typed on while the request was under way.
   * @param {Event} event
   * @param {import('./fields.js').Texts} sent
   */
  #saved(event, sent) {
    if (this.view.panel !== this.panel) {
      this.edits = {}; // else the closed panel would count as unsaved
      return;
    }

    this.view.follow(event);

    const form = theForm();
    if (form && this.base && JSON.stringify(this.edits) !== JSON.stringify(sent)) {
      this.base = event;
      this.overtaken = undefined;
      this.edits = editsIn(form, event, this.#zone);
      return;
    }

    catchFocus(this.#end());
  }

  /** catchUp puts the edits on top of what a colleague has saved, and reports whether it shows that. */
  async #catchUp() {
    const answer = await this.view.session.api.get(this.panel.path).catch(asFailure);
    if (answer instanceof Failure || this.view.panel !== this.panel) {
      return false;
    }

    this.overtaken = this.base;
    this.base = answer.event;
    this.panel.removal.asked = undefined;
    if (!('categories' in this.edits)) {
      this.categories.show(answer.event.categories);
    }
    this.#refill();
    return true;
  }

  /** end ends the editing, and returns the selector of the button that has opened the step. */
  #end() {
    const opener = `[data-do=${this.step ?? 'edit'}]`;
    this.base = undefined;
    this.edits = {};
    this.step = undefined;
    this.overtaken = undefined;
    this.#refill();
    unfoldAround(document.querySelector(opener));
    return opener;
  }

  /** refill resets the fields to the editor's state. After typing, a field ignores changes to its value attribute. */
  #refill() {
    changed();
    const form = theForm();
    if (form) {
      form.reset();
      validate(form, this.edits);
    }
  }

  /** @param {Event} event as it is now, or was last */
  render(event) {
    const {step} = this;
    const texts = {...textsOf(this.base ?? event, this.#zone), ...this.edits};

    // Save changes its class with the question, so the second half of a double click does not answer it.
    const save = html`
      <button data-key="save" class="${this.base && !this.overtaken && 'main'}"
        ${blockedIf(this.view.action.busy || this.#hasNoMove())}>${steps[step ?? 'edit'].save}</button>`;

    return html`
      <form data-submit="save" data-input="type" data-key="editor">
        ${step && html`<div class="head" data-key="step"><h2>${steps[step].heading}</h2></div>`}
        ${step !== 'postpone' && step !== 'ticketTypes' && this.#seatsField(event, texts, !step && save)}
        ${step && html`
          ${this.#stepFields(event, texts)}
          ${this.movesEvent ? effectOfMove(event, this.#reach) : this.#noNews()}
          ${closingNote(this.panel.view.session, this.base ?? event, this.edits)}
          <p class="row submit" data-key="submit">
            ${save}<button type="button" class="quiet" data-do="discard">Discard</button>
          </p>`}
      </form>
      ${this.overtaken && this.base && this.#question(this.overtaken, this.base)}`;
  }

  /** noNews says that an edit which a manager may take for a move isn't one. */
  #noNews() {
    const looksLikeMove = this.step === 'postpone' || 'venue' in this.edits;
    return looksLikeMove && this.view.mayHaveMail && html`
      <p class="small soft" data-key="effect"
        >The time and the venue stay the same, so nobody will get an email about them.</p>`;
  }

  /**
   * @param {Event} event
   * @param {import('./fields.js').Texts} texts
   * @param {unknown} save the button, where the form has no other field
   */
  #seatsField(event, texts, save) {
    // A colleague may have raised the capacity, and those seats may be taken by now. The field must still accept the
    // old capacity, because the manager learns of the conflict only by saving.
    const taken = Math.max(event.booked + (event.held ?? 0), 1);
    const least = Math.min(taken, (this.base ?? event).capacity);
    return html`
      <p class="row" data-key="capacity">
        <label class="lab" for="seats">Seats</label>
        <input id="seats" type="number" name="capacity" min="${least}" max="1000000" value="${texts.capacity}" required>
        ${save}
      </p>`;
  }

  /**
   * @param {Event} event
   * @param {import('./fields.js').Texts} texts
   */
  #stepFields(event, texts) {
    const dates = {endsFrom: texts.date || dateOf(event), zone: this.#zone};
    switch (this.step) {
      case 'postpone':
        return postponement(event, texts, dates);
      case 'terms':
        return [
          termFields(texts, this.categories.render(event.byCategory, this.view.session.halls.of(event))),
          texts.paid && linkRule(texts),
        ];
      case 'ticketTypes':
        return ticketTypeFields(texts);
      default:
        return detailFields(texts, {...dates, hasDate: isOwn(event.eventID)}, this.panel.folds);
    }
  }

  /**
   * @param {Event} before
   * @param {Event} after
   */
  #question(before, after) {
    const changes = differences(before, after, this.#zone);
    return note({
      key: 'confirmation',
      title: 'Your changes were not saved, because someone else has edited this event.',
      text: [
        changes.length > 0 ? changes : 'Its details are the same as before. ',
        'What you typed is still in the form. Saving replaces only the fields that you have edited.',
      ],
      refused: true,
      buttons: html`
        <button class="main" data-do="confirm" ${blockedIf(this.view.action.busy)}>Save my changes</button>
        <button class="quiet" data-do="keep" autofocus>Continue editing</button>
        <button class="quiet" data-do="discard">Discard my changes</button>`,
    });
  }
}
