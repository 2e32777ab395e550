// The IDs of users, events and orders, and the codes of tickets. A short ID (TORC2345, TORM100519) has a fixed form;
// a custom ID (TORC:48213, TOR:hamlet-0115) has an arbitrary name after its colon. isOwn tests for a custom ID.

const slotLetters = 'MAE';

/** @type {Record<string, string>} by the letter of an ID */
const roles = {C: 'customer', M: 'manager', S: 'shop', D: 'door'};

const userName = '[A-Za-z0-9._:\\|\\-]{1,64}';

/** codeLength is the number of letters and digits in the code of a ticket. */
export const codeLength = 26;

/** patterns are for the pattern attribute of fields. They allow the blanks that come with pasted text. */
export const patterns = {
  customer: `\\s*[A-Za-z]{3}[Cc]([0-9]{4}|:${userName})\\s*`,
  userName: `\\s*([A-Za-z]{3}[CcMmSsDd]:|:)?${userName}\\s*`,
  eventName: '\\s*([A-Za-z]{3}:)?[A-Za-z0-9._\\-]{1,64}\\s*',
};

/** @param {string} id */
export function isOwn(id) {
  return id.includes(':');
}

/** @param {string} id of a user or an event, short or custom */
export function cityOf(id) {
  return id.slice(0, 3);
}

/**
 * nameIn returns the ID of a user without its city and role.
 * @param {string} id
 */
export function nameIn(id) {
  return id.slice(isOwn(id) ? 5 : 4);
}

/** @param {string} id of a user */
export function roleOf(id) {
  return roles[id[3]] ?? 'customer';
}

/**
 * readShortID returns the date (2027-05-10) and the slot (0 to 2) of a short event ID, and nothing for a custom ID.
 * @param {string} id
 */
export function readShortID(id) {
  if (isOwn(id)) {
    return undefined;
  }
  return {slot: slotLetters.indexOf(id[3]), date: `20${id.slice(8)}-${id.slice(6, 8)}-${id.slice(4, 6)}`};
}

/**
 * @param {string} city
 * @param {string} date
 * @param {number} slot
 */
export function shortEventID(city, date, slot) {
  return city + slotLetters[slot] + date.slice(8) + date.slice(5, 7) + date.slice(2, 4);
}

/**
 * userID returns a typed ID as the cluster writes it. The part after the colon is case-sensitive.
 * @param {string} typed
 */
export function userID(typed) {
  const id = typed.trim();
  return id.slice(0, 4).toUpperCase() + id.slice(4);
}

/**
 * completeUserID returns the ID for a number of up to four digits, the name in a custom ID, or a whole ID.
 * @param {string} prefix city and role, as in TORC
 * @param {string} typed
 */
export function completeUserID(prefix, typed) {
  const text = typed.trim();
  if (/^[a-z]{3}([cm]\d{4}|[cmsd]:.+)$/i.test(text)) {
    return userID(text);
  }
  const isNumber = /^\d{1,4}$/.test(text) && /[CM]$/.test(prefix); // shops and doors have only custom IDs
  return isNumber ? prefix + text.padStart(4, '0') : `${prefix}:${text.replace(/^:(?=.)/, '')}`;
}

/**
 * customerPath returns the address of a customer in the REST interface.
 * @param {string} id
 */
export function customerPath(id) {
  return `/v1/customers/${encodeURIComponent(id)}`;
}

/**
 * orderPath returns the address of an order in the REST interface.
 * @param {string} customer
 * @param {string} orderID
 */
export function orderPath(customer, orderID) {
  return `${customerPath(customer)}/orders/${encodeURIComponent(orderID)}`;
}

/** randomName returns 50 random bits in letters and digits, so that no two orders have the same name. */
export function randomName() {
  return Array.from(crypto.getRandomValues(new Uint8Array(10)), (byte) => (byte % 32).toString(32)).join('');
}

/**
 * holdsTicketCode reports whether text may contain a ticket code. A long lowercase word does not count.
 * @param {string} text
 */
export function holdsTicketCode(text) {
  const runs = text.match(/(?:[A-Za-z0-7]{5}[\s-]?){5}[A-Za-z0-7]/g) ?? []; // a ticket prints it in groups of five
  return runs.some((run) => /[2-7]|[A-Z]{2}/.test(run));
}

/**
 * beforeTicketCode truncates text after 12 characters of anything that could be the start of a ticket code. Somebody
 * who types a code may pause, and so trigger a search, before holdsTicketCode can recognise it. The remaining 14
 * characters are too many to guess.
 * @param {string} text
 */
export function beforeTicketCode(text) {
  const hasMixedWord = /[a-z]\d|\d[a-z]/i.test(text);
  const asPrinted = /[a-z0-7]{12}(?=[a-z0-7]+$)|\b(?:[a-z0-7]{5}[\s-]){2}[a-z0-7]{2}/i;
  const inFours = /\b(?:[a-z0-7]{4}[\s-]){2}[a-z0-7]{4}/i;
  const found = asPrinted.exec(text) ?? (hasMixedWord ? inFours.exec(text) : null);
  return found ? text.slice(0, found.index + found[0].length) : text;
}

/**
 * shortHash returns the 32-bit FNV-1a hash of text. Stored IDs contain it, so it must not change.
 * @param {string} text
 */
export function shortHash(text) {
  return [...text].reduce((sum, letter) => Math.imul(sum ^ letter.charCodeAt(0), 0x01000193) >>> 0, 0x811c9dc5);
}
