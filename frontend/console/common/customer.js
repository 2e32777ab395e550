// Reading a field in which staff name a customer.

import {codeLength, completeUserID, isOwn, patterns} from './ids.js';

/**
 * customerIn returns the ID for a whole ID, a number or a name: Zoë Smith is TORC:Zoe-Smith. It is empty for an empty
 * field. If the text cannot be an ID, the field says why, and there is no result.
 * @param {HTMLInputElement} field
 * @param {string} city of a customer who is named without one
 */
export function customerIn(field, city) {
  const name = field.value.trim().normalize('NFKD').replace(/[\p{M}'’]/gu, '').replace(/[\s,]+/g, '-');
  const id = name && completeUserID(`${city}C`, name);

  field.setCustomValidity(id && faultOf(name, id, city));
  field.addEventListener('input', () => field.setCustomValidity(''), {once: true});
  return field.reportValidity() ? id : undefined;
}

/**
 * faultOf also refuses the code of a ticket, because an ID becomes part of an address.
 * @param {string} name
 * @param {string} id
 * @param {string} city
 */
function faultOf(name, id, city) {
  const isWholeOrGrouped = /^(\w{5}-?){5}\w$/.test(name);
  if (isWholeOrGrouped && new RegExp(`^[A-Z0-7]{${codeLength}}$`, 'i').test(name.replaceAll('-', ''))) {
    return `That looks like the code of a ticket. If it is a customer, put ${city}C: before it.`;
  }
  if (/^([A-Z]{3}C|[a-z]{3}c)-?\d+$/.test(name) && isOwn(id)) {
    return `Such an ID has four digits and no blank, as in ${city}C0001.`;
  }
  if (!new RegExp(`^${patterns.customer}$`).test(id)) {
    return `Type a name of up to 64 letters a to z and digits, or a customer's ID, as in ${city}C0001.`;
  }
  return '';
}
