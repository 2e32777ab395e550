// The parts of a manager's screen that a plain free event doesn't need, and that are folded away until they are used.

import {html} from '../common/markup.js';

/**
 * Folds remembers which parts are open, because a panel's elements are discarded while another step is shown. A part
 * opens by itself once it is used, and only the manager closes it. Its fields stay in their form either way.
 */
export class Folds {
  /** @type {Map<string, boolean>} by key; it lacks the parts that were never used or clicked */
  #isOpen = new Map();

  /**
   * toggle handles a click on the summary of a part.
   * @param {HTMLElement} summary
   */
  toggle(summary) {
    const details = /** @type {HTMLDetailsElement} */ (summary.parentElement);
    details.open = !details.open;
    this.#isOpen.set(details.dataset.fold ?? '', details.open);
  }

  /** reopenUsed opens the used parts that the manager has closed, since a rejection may be about their fields. */
  reopenUsed() {
    this.#isOpen = new Map([...this.#isOpen].filter(([, isOpen]) => isOpen));
  }

  /**
   * render names handler on the summary. That handler must call toggle.
   * @param {{key: string, title: string, isUsed: boolean, handler?: string}} part
   * @param {unknown} content
   */
  render({key, title, isUsed, handler = 'fold'}, content) {
    if (isUsed && !this.#isOpen.has(key)) {
      this.#isOpen.set(key, true);
    }
    return html`
      <details class="fold" data-key="fold ${key}" data-fold="${key}" ${this.#isOpen.get(key) && html`open`}>
        <summary data-do="${handler}">${title}</summary>
        <div>${content}</div>
      </details>`;
  }
}

/**
 * unfoldAround opens the part that contains element, if any, so that element can take the focus.
 * @param {Element | null} element
 */
export function unfoldAround(element) {
  element?.closest('details')?.setAttribute('open', '');
}

/**
 * unfoldInvalidFields opens the part around each field that the browser rejects. The browser can't point to a hidden
 * field, so the form would fail without any message.
 * @param {AbortSignal} signal
 */
export function unfoldInvalidFields(signal) {
  const unfold = (/** @type {Event} */ {target}) => unfoldAround(/** @type {Element} */ (target));
  document.addEventListener('invalid', unfold, {capture: true, signal}); // the event doesn't bubble
}
