// The question before a customer gives something up that may not come back.

import {focusOn} from '../common/input.js';
import {confirmation} from '../common/parts.js';

/**
 * @typedef {object} Asked
 * @property {string} at names the part of the page that shows it
 * @property {string} title
 * @property {string} text
 * @property {string} yes
 * @property {() => unknown} act
 */

/** Question holds the one that is open. The view handles confirm and keep. */
export class Question {
  /** @type {Asked | undefined} */
  asked = undefined;
  #opener = '';

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
  }

  /**
   * @param {HTMLButtonElement} button gets the focus back
   * @param {Asked} asked
   */
  ask(button, asked) {
    this.view.dropIntentions();
    this.asked = asked;
    this.#opener = ['data-do', 'data-place', 'value'].filter((name) => button.hasAttribute(name))
      .map((name) => `[${name}="${button.getAttribute(name)}"]`).join('');
  }

  withdraw() {
    if (this.asked) {
      this.asked = undefined;
      focusOn(this.#opener);
    }
  }

  /** @param {string} at */
  render(at) {
    return this.asked?.at === at && confirmation({...this.asked, blocked: this.view.action.busy});
  }
}
