// Reading a field in which staff name a customer. A name is spelled as an ID to find a customer without a contact, or
// when a shop books for one.

import {codeLength, completeUserID, isOwn, nameIn, patterns, shortHash} from './ids.js';

/** @type {Record<string, string>} ASCII for the Latin letters that are not just an accented A to Z */
const spellings = {
  ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', đ: 'd', ð: 'd', þ: 'th', ł: 'l', ı: 'i', ħ: 'h', ŋ: 'ng', ə: 'e',
};

/** longestQuery is the cluster's limit for a ticket search. */
export const longestQuery = 200;

/** longestName is the cluster's limit for the name in an ID. */
const longestName = 64;

/**
 * spelled converts a name to the characters that an ID allows: Zoë Smith becomes Zoe-Smith. A letter of another script
 * becomes an underscore and its lowercase code point in base 36.
 * @param {string} typed
 */
function spelled(typed) {
  const plain = typed.normalize('NFKD').replace(/(\p{sc=Latin})\p{M}+/gu, '$1').normalize().replace(/['’\p{Cf}]/gu, '');
  const words = plain.match(/[\p{L}\p{M}\p{N}._:|-]+/gu) ?? [];

  return words.join('-').replace(/[^!-~]/gu, (letter) => {
    const small = letter.toLowerCase();
    const spelling = spellings[small] ?? `_${small.codePointAt(0)?.toString(36)}`;
    return letter === small ? spelling : spelling[0].toUpperCase() + spelling.slice(1);
  });
}

/**
 * shortened truncates a name that is too long, and appends its hash. Such IDs are only searched for, and never given to
 * a new customer.
 * @param {string} name
 */
function shortened(name) {
  if (name.length <= longestName || isOwn(name)) {
    return name;
  }

  return `${name.slice(0, longestName - 8)}.${shortHash(name).toString(36)}`;
}

/**
 * resembles returns a test for IDs that have each typed word in their name, in any letter case.
 * @param {string} typed
 */
export function resembles(typed) {
  const name = spelled(typed);
  const words = name.toLowerCase().split('-').filter(Boolean);
  return (/** @type {string} */ id) => {
    const own = nameIn(id);
    return own === shortened(name) || words.every((word) => own.toLowerCase().includes(word));
  };
}

/**
 * customerOf returns the ID for a whole ID, a number or a name, without checking it.
 * @param {string} typed
 * @param {string} city of a customer who is named without one
 */
export function customerOf(typed, city) {
  const name = nameOf(typed);
  return name && completeUserID(`${city}C`, name);
}

/** @param {string} typed */
function nameOf(typed) {
  return shortened(spelled(typed)) || typed.trim();
}

/**
 * misfitOf says why a name could not be read back from its ID, and so would not appear on tickets and guest lists or
 * be found by a search. Otherwise it is empty.
 * @param {string} typed
 */
export function misfitOf(typed) {
  if (!fits(typed)) {
    const words = typed.trim().split(/\s+/);
    const withInitials = (/** @type {number} */ last) => {
      return words.map((word, index) => index <= last ? `${[...word][0]}.` : word).join(' ');
    };
    const example = words.slice(1).map((_, last) => withInitials(last)).find(fits);
    return `This name is too long for a customer ID. Shorten it${example ? `, for example to “${example}”` : ''}.`;
  }

  // An encoded letter (see spelled) has no end mark, so it can't stand next to a Latin letter, or before a digit.
  const isAmbiguous = (/** @type {string} */ word) => {
    const [letters, name] = [word.replace(/^\d+/, ''), spelled(word)];
    return !word.includes('_') && name.includes('_') && [...letters].some((one) => /^[a-z0-9]/i.test(spelled(one)));
  };
  const mixed = typed.split(/[^\p{L}\p{M}\p{N}._'’]/u).find(isAmbiguous);
  return mixed ? `A customer ID can't store “${mixed}” as one word. Add a space, or use only the letters A to Z.` : '';
}

/** @param {string} typed */
function fits(typed) {
  return spelled(typed).replace(/^([a-z]{3}c)?:/i, '').length <= longestName;
}

/**
 * customerIn returns the ID for a whole ID, a number or a name: Zoë Smith is TORC:Zoe-Smith. It is empty for an empty
 * field. If the text cannot be an ID, the field says why, and there is no result.
 * @param {HTMLInputElement} field
 * @param {string} city of a customer who is named without one
 * @param {string} ifEmpty the error message for an empty field, if the field is required
 */
export function customerIn(field, city, ifEmpty = '') {
  const id = customerOf(field.value, city);
  return accept(field, id, id ? misfitOf(field.value) || faultOf(nameOf(field.value), id, city) : ifEmpty);
}

/**
 * isTypedID reports whether text is meant as a customer's ID or number, even a mistyped one, and not as a name.
 * @param {string} text
 */
export function isTypedID(text) {
  return /^(([a-z]{3}c)?:[\w.:|-]+|([A-Z]{3}C[ -]?)?\d+)$/i.test(text.trim());
}

/** @param {string} text */
export function isTicketCode(text) {
  const isWholeOrGrouped = /^(\w{5}[ -]?){5}\w$/.test(text);
  return isWholeOrGrouped && new RegExp(`^[A-Z0-7]{${codeLength}}$`, 'i').test(text.replace(/[ -]/g, ''));
}

/**
 * soughtIn is customerIn for a search. It accepts any name, because stored IDs can be shortened ones.
 * @param {HTMLInputElement} field
 * @param {string} city
 */
export function soughtIn(field, city) {
  const id = customerOf(field.value, city);
  return accept(field, id, id && faultOf(nameOf(field.value), id, city));
}

/**
 * accept returns id, unless there is a fault.
 * @param {HTMLInputElement} field
 * @param {string} id
 * @param {string} fault is shown at the field, unless it is empty
 */
export function accept(field, id, fault) {
  field.setCustomValidity(fault);
  const isValid = field.reportValidity();

  // The message must not keep the form from being sent later.
  for (const type of ['input', 'blur']) {
    field.addEventListener(type, () => field.setCustomValidity(''), {once: true});
  }
  return isValid ? id : undefined;
}

/**
 * faultOf says why the input is not a customer ID, or returns an empty string. It also rejects a ticket code, which is
 * secret, because an ID becomes part of a URL.
 * @param {string} name
 * @param {string} id
 * @param {string} city
 */
function faultOf(name, id, city) {
  if (isTicketCode(name)) {
    return `That looks like a ticket code. If it is a customer ID, type ${city}C: in front of it.`;
  }
  if (/^([A-Z]{3}C|[a-z]{3}c)-?\d+$/.test(name) && isOwn(id)) {
    return `This kind of ID has four digits and no spaces, for example ${city}C0001.`;
  }
  if (!new RegExp(`^${patterns.customer}$`).test(id)) {
    return `Enter a name, or a customer ID such as ${city}C0001.`;
  }
  return '';
}
