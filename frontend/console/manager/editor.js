// The form in which a manager changes the seats and details of an event, without overwriting a colleague.

import {nameOf} from '../common/captions.js';
import {dateOf} from '../common/dates.js';
import {Failure, asFailure} from '../common/failure.js';
import {detailFields, differences, editsIn, membersOf, namedIn, textsOf, validate} from './fields.js';
import {isOwn} from '../common/ids.js';
import {catchFocus, focusOn} from '../common/input.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, note} from '../common/parts.js';
import {count} from '../common/words.js';

/** @typedef {import('../common/types.js').Event} Event */

const theForm = () => /** @type {HTMLFormElement | null} */ (document.querySelector('[data-submit=save]'));

/**
 * Editor follows the event until the manager begins to edit. From then on it keeps that state as its base, and saves
 * only over the base's revision. At level 1 there are no revisions and no details.
 */
export class Editor {
  /** @type {Event | undefined} */
  base = undefined;
  /** @type {import('./fields.js').Texts} the fields that differ from the base */
  edits = {};
  showsDetails = false;
  /** @type {Event | undefined} the former base, after a colleague was faster */
  overtaken = undefined;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    edit: () => {
      this.base ??= this.panel.event;
      this.showsDetails = true;
    },
    type: (form) => this.#read(form),
    save: (form) => this.save(form),
    discard: () => {
      this.#reset();
      focusOn('[data-do=edit]');
    },
  };

  /** @param {import('./eventpanel.js').EventPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  get view() {
    return this.panel.view;
  }

  /** @param {HTMLFormElement} form */
  #read(form) {
    const base = this.base ?? this.panel.event;
    if (base) {
      this.base = base.revision ? base : undefined;
      this.edits = editsIn(form, base);
      validate(form, this.edits);
    }
  }

  async save(form = theForm()) {
    if (!form) {
      return;
    }

    this.#read(form);
    if (!form.reportValidity()) {
      return;
    }

    const {shown, path, view} = this.panel;
    const {base, edits} = this;
    const capacity = Number(new FormData(form).get('capacity'));
    const hasDetails = namedIn(edits).length > 0;
    await view.send({
      what: `Saving ${nameOf(view.session, shown)}, with ${count(capacity, 'seat')}`,
      method: 'PUT',
      path,
      headers: base && {'If-Match': `"${base.revision}"`},
      body: hasDetails ? membersOf(edits) : {capacity},
      done: async ({outcome, event}) => {
        await this.panel.details.refresh();
        this.#saved(event, edits);
        if (outcome === 'created') {
          return {title: 'The event is there again.', text: 'Somebody had removed it, with its bookings.'};
        }
        const title = hasDetails ? 'The event is saved.' : 'The number of seats is changed.';
        return {title, text: 'Everybody sees it at once.'};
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
      return;
    }

    this.view.follow(event);

    const form = theForm();
    if (form && this.base && JSON.stringify(this.edits) !== JSON.stringify(sent)) {
      this.base = event;
      this.overtaken = undefined;
      this.edits = editsIn(form, event);
      return;
    }

    this.#reset();
    catchFocus('[data-do=edit]');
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
    this.#refill();
    return true;
  }

  #reset() {
    this.base = undefined;
    this.edits = {};
    this.showsDetails = false;
    this.overtaken = undefined;
    this.#refill();
  }

  /** refill makes the fields show the state. One that was typed in no longer follows its markup by itself. */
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
    const texts = {...textsOf(this.base ?? event), ...this.edits};

    // A colleague may have added seats that are taken by now. The save has to go out for the manager to learn of that.
    const taken = Math.max(event.booked + (event.held ?? 0), 1);
    const least = Math.min(taken, (this.base ?? event).capacity);

    // Save changes its class with the question, so the second half of a double click does not answer it.
    const save = html`
      <button data-key="save" class="${this.base && !this.overtaken && 'main'}" ${blockedIf(this.view.action.busy)}
        >Save</button>`;
    const edit = event.revision && html`<button type="button" class="quiet" data-do="edit">Edit details</button>`;
    const hasDate = isOwn(event.eventID);
    const endsFrom = hasDate || this.view.session.hasCatalogue ? texts.date || dateOf(event) : undefined;

    return html`
      <form data-submit="save" data-input="type" data-key="editor">
        <p class="row">
          <label class="lab" for="seats">Seats</label>
          <input id="seats" type="number" name="capacity" min="${least}" max="1000000" value="${texts.capacity}"
            required>
          ${!this.showsDetails && [save, edit]}
        </p>
        ${this.showsDetails && html`
          ${detailFields(texts, {takesFocus: true, hasDate, endsFrom, hasTerms: this.view.session.hasCatalogue})}
          <p class="row submit">${save}<button type="button" class="quiet" data-do="discard">Discard</button></p>`}
      </form>
      ${this.overtaken && this.base && this.#question(this.overtaken, this.base)}`;
  }

  /**
   * @param {Event} before
   * @param {Event} after
   */
  #question(before, after) {
    const changes = differences(before, after);
    return note({
      key: 'confirmation',
      title: 'Somebody else has changed this event, so your edit is not saved.',
      text: [
        changes.length > 0 ? changes : 'Its values are the same as before. ',
        'What you typed is still in the form. Saving replaces only the fields that you have edited.',
      ],
      refused: true,
      buttons: html`
        <button class="main" data-do="confirm" ${blockedIf(this.view.action.busy)}>Save mine</button>
        <button class="quiet" data-do="keep" autofocus>Go on editing</button>
        <button class="quiet" data-do="discard">Discard mine</button>`,
    });
  }
}
