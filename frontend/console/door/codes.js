// Ticket codes as people type them, and the hashes by which a door recognises them without keeping them.

import {compress, fractions} from '../common/checksum.js';

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

/** wellFormed matches 128 bits in base 32. The last character has two bits to spare, which must be zero. */
const wellFormed = /^[A-Z2-7]{25}[AEIMQUY4]$/;

/** hashWords is how many 32-bit words of a code's SHA-256 a door list has. */
const hashWords = 3;

const initialState = fractions(8, Math.sqrt);
const roundConstants = fractions(64, Math.cbrt);

/**
 * plainCode reads typed text as dems.ParseTicketCode does: without blanks and dashes, in either case, and with the
 * digits 0 and 1 as the letters O and I.
 * @param {string} text
 */
export function plainCode(text) {
  return text.replace(/[\p{White_Space}\p{Cf}\p{Pd}]/gu, '').toUpperCase().replaceAll('0', 'O').replaceAll('1', 'I');
}

/**
 * hashOf returns the hash that a door list has for a code, or nothing if the text can't be a code. It doesn't use
 * crypto.subtle, which a page on plain HTTP lacks.
 * @param {string} code from plainCode
 */
export function hashOf(code) {
  if (!wellFormed.test(code)) {
    return undefined;
  }

  const bits = [...code].reduce((sum, character) => sum << 5n | BigInt(alphabet.indexOf(character)), 0n) >> 2n;

  // The 16 bytes fit into one block of SHA-256, with the bit that ends a message and the message's length in bits.
  const block = new DataView(new ArrayBuffer(64));
  block.setBigUint64(0, bits >> 64n);
  block.setBigUint64(8, BigInt.asUintN(64, bits));
  block.setUint8(16, 0x80);
  block.setUint8(63, 128);

  const state = initialState.slice();
  compress(state, roundConstants, block);
  return Array.from(state.subarray(0, hashWords), (word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}
