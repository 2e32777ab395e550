// Handling clicks, keyboard input and the focus.

import {changed} from './markup.js';

/**
 * listen calls the handler that an element names in data-do, data-input, data-change or data-submit, and has the page
 * drawn.
 * @param {() => import('./types.js').Handlers} handlers returns those of the view that is shown
 */
export function listen(handlers) {
  ignoreStrayClicks();
  selectOnEntry();

  const attributes = {click: 'data-do', input: 'data-input', change: 'data-change', submit: 'data-submit'};
  for (const [type, attribute] of Object.entries(attributes)) {
    document.addEventListener(type, async (event) => {
      const element = /** @type {Element} */ (event.target).closest(`[${attribute}]`);
      const handler = handlers()[element?.getAttribute(attribute) ?? ''];
      if (!element || !handler) {
        return;
      }

      event.preventDefault();
      if (!element.hasAttribute('aria-disabled')) {
        await handler(element);
        changed();
      }
    });
  }
}

/**
 * selectOnEntry selects a stored number, or a text marked with data-default, when its field is entered, so that
 * typing replaces it.
 */
function selectOnEntry() {
  const select = (/** @type {Event} */ {target}) => {
    if (target instanceof HTMLInputElement && target.matches('[type=number], [data-default]')) {
      target.select();
    }
  };

  // WebKit places the caret of a click after the focus has come.
  let enters = false;
  document.addEventListener('focusin', select);
  document.addEventListener('mousedown', (event) => {
    enters = event.target !== document.activeElement;

    // A click on a quantity always selects it. With a caret, typing 2 into a field that shows 1 would give 12.
    if (event.target instanceof HTMLInputElement && event.target.matches('.quantity input')) {
      event.preventDefault();
      event.target.focus();
      select(event);
    }
  });
  document.addEventListener('click', (event) => enters && select(event));
}

/** ignoreStrayClicks drops the second half of a double click if the first has put another control under the pointer. */
function ignoreStrayClicks() {
  let first = '';
  document.addEventListener('click', (event) => {
    const control = /** @type {Element} */ (event.target).closest('a, button, label');
    const meaning = ['class', 'data-do', 'value'].map((name) => control?.getAttribute(name)).join();
    const isPlace = control?.matches('[data-do=place]'); // quick taps on two neighbours count as a double click
    const clicked = isPlace ? 'place' : `${control?.localName} ${meaning}`;
    if (event.detail <= 1) {
      first = clicked;
    } else if (clicked !== first) {
      event.preventDefault();
      event.stopPropagation();
    }
  }, {capture: true});
}

/**
 * focusOn draws the page and moves the focus to an element, which brings it onto the screen.
 * @param {string} selector
 */
export function focusOn(selector) {
  changed();
  /** @type {HTMLElement | null} */ (document.querySelector(selector))?.focus();
}

/**
 * catchFocus focuses the element at selector if the focus was lost, as when the focused button has been removed.
 * @param {string} selector
 */
export function catchFocus(selector) {
  if (document.activeElement === document.body) {
    focusOn(selector);
  }
}
