// A handheld scanner as a keyboard. Most scanners press the keys of a US keyboard, whatever layout the device has.

import {plainCode} from './codes.js';

export class Keyboard {
  /** #pressed is what the field would hold if the device had the US layout. */
  #pressed = '';

  /**
   * catchKey sends a letter to the field, wherever the focus is. Otherwise a handheld scanner would lose its code, and
   * its Enter would press the button that has the focus.
   * @param {KeyboardEvent} event
   */
  catchKey({key, code, ctrlKey, metaKey, altKey}) {
    const field = /** @type {HTMLInputElement | null} */ (document.getElementById('code'));
    if (!field?.value || key === 'Backspace' || key === 'Delete') {
      this.#pressed = '';
    }

    const isShortcut = ctrlKey || metaKey || altKey;
    const isNumber = document.activeElement?.id === 'ticket' && /\d/.test(key);
    const isName = document.activeElement?.id === 'guestName';
    if (/^\S$/.test(key) && !isShortcut && !isNumber && !isName) {
      field?.focus();
      this.#pressed += /^(?:Key|Digit)(.)$/.exec(code)?.[1] ?? '';
    }
  }

  /**
   * takeReadings returns the codes that the field's text may stand for, the likeliest first. The last is for a German
   * scanner on a US layout, and for devices that don't say which keys were pressed.
   * @param {string} text
   */
  takeReadings(text) {
    const typed = plainCode(text);
    const pressed = plainCode(this.#pressed);
    this.#pressed = '';
    return [typed, pressed, typed.replace(/[YZ]/g, (letter) => letter === 'Y' ? 'Z' : 'Y')];
  }
}
