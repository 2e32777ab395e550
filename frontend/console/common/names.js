// Showing the name that a customer's ID stands for. customer.js turns a name into an ID.

import {isOwn, nameIn} from './ids.js';
import {t} from './language.js';

export const walkIn = /^walk-in-[0-9a-v]{10}$/;

/** numbered matches a word whose letters are encoded as code points (see spelled in customer.js), in lowercase. */
const numbered = /^\d*(_[0-9a-z]{2,4}\.*)+$/;

/** hashed matches the end of a name that was shortened to fit: a letter that may be cut, and a hash. */
const hashed = /(_[0-9a-z]{0,4})?-?\.[0-9a-z]{4,7}$/;

/** shortestHashed is the least length of such a name. */
const shortestHashed = 61;

/**
 * guestName is like spelledName, but calls a customer of the counter a walk-in. That is true only if they have no
 * contact, because the counter gives named guests the same kind of ID.
 * @param {string} id
 */
export function guestName(id) {
  return isOwn(id) && walkIn.test(nameIn(id)) ? t('ticket.walkIn') : spelledName(id);
}

/**
 * spelledName returns the name in an ID. It is empty for an ID that is not a name, such as a number.
 * @param {string} id
 */
export function spelledName(id) {
  const own = isOwn(id) ? nameIn(id) : '';
  if (walkIn.test(own)) {
    return '';
  }

  const whole = own.length >= shortestHashed ? own.replace(hashed, '') : own;
  const words = whole.split('-');
  const name = words.map((word) => numbered.test(word) ? lettersOf(word) : word).join(' ');
  const isName = /^\p{L}[\p{L}\p{M} .]*$/u.test(name) || (name !== words.join(' ') && !name.includes('_'));
  return isName ? `${name}${whole === own ? '' : '…'}` : '';
}

/** @param {string} word */
function lettersOf(word) {
  const letters = word.replace(/_([0-9a-z]+)/g, (found, digits) => {
    const code = parseInt(digits, 36);
    const letter = code >= 0x80 && code <= 0x10ffff ? String.fromCodePoint(code) : '';
    return /[\p{L}\p{M}\p{N}]/u.test(letter) ? letter : found;
  });
  return letters.replace(/(^|\.)[\p{sc=Cyrillic}\p{sc=Greek}\p{sc=Armenian}]/gu, (first) => first.toUpperCase());
}

/**
 * whoIs returns a placeholder for a customer in a sentence for staff, which can be stored. AddressBook.draw replaces it
 * with the name. Its marks are control characters, which names and titles can't contain.
 * @param {string} id
 */
export function whoIs(id) {
  return `\x96${id}\x97`;
}
