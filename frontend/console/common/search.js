// Reading a search field. Its text becomes part of a URL, and URLs end up in logs.

import {beforeTicketCode, holdsTicketCode} from './ids.js';
import {pause} from './time.js';

/** typingPause is how many milliseconds after the last key a search follows. A hand scanner types faster. */
const typingPause = 250;

/**
 * hasPaused waits, and reports whether nothing more was typed into a field.
 * @param {HTMLInputElement} field
 */
export async function hasPaused(field) {
  const typed = field.value;
  await pause(typingPause);
  return field.value === typed;
}

/**
 * searchIn returns the text to search for. If a ticket was scanned into the field, the former search stays.
 * @param {HTMLInputElement} field
 * @param {string} former
 */
export function searchIn(field, former) {
  if (holdsTicketCode(field.value)) {
    field.value = former;
  }
  return beforeTicketCode(field.value.replaceAll('\t', ' ').trim());
}
