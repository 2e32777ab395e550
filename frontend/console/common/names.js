// Showing staff the name that a customer's ID stands for. customer.js turns a name into an ID.

import {isolated} from './bidi.js';
import {isOwn, nameIn} from './ids.js';
import {html} from './markup.js';

const walkIn = /^walk-in-[0-9a-v]{10}$/;

/** numbered matches letters that an ID has as their numbers. Letter case is lost in that form. */
const numbered = /^(_[0-9a-z]{2,4})+$/;

/**
 * guestName returns the name in an ID. It is empty for an ID that is not a name, such as a number.
 * @param {string} id
 */
export function guestName(id) {
  const own = isOwn(id) ? nameIn(id) : '';
  if (walkIn.test(own)) {
    return 'Walk-in';
  }

  const name = own.split('-').map((word) => numbered.test(word) ? lettersOf(word) : word).join(' ');
  return /^\p{L}[\p{L}\p{M} .]*$/u.test(name) ? name : '';
}

/** @param {string} word */
function lettersOf(word) {
  const codes = word.split('_').slice(1).map((digits) => parseInt(digits, 36));
  if (codes.some((code) => code < 0x80 || code > 0x10ffff)) {
    return word;
  }
  return String.fromCodePoint(...codes).replace(/^[\p{sc=Cyrillic}\p{sc=Greek}\p{sc=Armenian}]/u, (first) => {
    return first.toUpperCase();
  });
}

/**
 * whoIs names a customer in a sentence. An ID that is readable by itself needs no name.
 * @param {string} id
 */
export function whoIs(id) {
  const name = guestName(id);
  return name && name !== nameIn(id).replaceAll('-', ' ') ? `${isolated(name)} (${id})` : id;
}

/**
 * guestCell is for a Sheet, whose file has only the ID.
 * @param {string} id
 */
export function guestCell(id) {
  const name = guestName(id);
  return {text: id, markup: name ? html`<bdi>${name}</bdi> <span class="id">${id}</span>` : id};
}
