// Keeping what a manager hasn't saved from being lost with the page.

import {AddPanel} from './addpanel.js';
import {EventPanel} from './eventpanel.js';

/**
 * @typedef {{added: AddPanel['input']}
 *   | {event: import('../common/types.js').Event, edited: import('./editor.js').Editor['input']}} Draft
 */

/**
 * UnsavedWork has the browser ask before it closes or reloads the page. A phone doesn't ask, and neither does a browser
 * that unloads a tab to save memory, so the tab also keeps a draft of an event's form.
 */
export class UnsavedWork {
  /** @param {import('./city.js').CityView} view */
  constructor(view) {
    this.view = view;
  }

  protect() {
    const {session} = this.view;
    session.keep('unsaved', this, ['draft']);
    addEventListener('beforeunload', (event) => {
      // Browsers don't ask on a page that nobody has touched, and log an error instead.
      const isUntouched = Reflect.get(navigator, 'userActivation')?.hasBeenActive === false;
      if (this.#panels.length > 0 && !isUntouched) {
        event.preventDefault();
        event.returnValue = true; // for Chrome before version 119
      }
    }, {signal: session.api.ended});
  }

  /** panels leaves out a form that is being saved, because Action resumes that request after a reload. */
  get #panels() {
    const {panel, setAside, action} = this.view;
    const isSaving = action.busy && action.order?.method === 'PUT' && action.order.path.startsWith('/v1/events/');
    return [isSaving ? undefined : panel, panel?.former, setAside].filter((one) => one?.unsaved);
  }

  /** @returns {Draft | undefined} */
  get draft() {
    for (const panel of this.#panels) {
      if (panel instanceof AddPanel) {
        return {added: panel.input};
      }
      if (panel instanceof EventPanel) {
        return {event: panel.chosen, edited: panel.editor.input};
      }
    }
    return undefined;
  }

  set draft(draft) {
    if (draft && 'added' in draft) {
      const panel = new AddPanel(this.view, '', '0');
      panel.input = draft.added;
      this.view.panel = panel;
    } else if (draft) {
      const panel = new EventPanel(this.view, draft.event);
      panel.editor.input = draft.edited;
      this.view.panel = panel;
    }
  }
}
