// The web addresses in texts that managers write.

import {html} from './markup.js';

/**
 * candidate matches an address, perhaps with some of the sentence around it. It stops at quotation marks, dashes, emoji
 * and East Asian punctuation, which need no space before them. Only https can become a link, so no script can.
 */
const candidate = /https:\/\/[^\s<>"`«»‹›“”„—…、。，；：！？（）「」『』【】\p{Extended_Pictographic}]+/iu;

/** sentenceEnd matches what follows an address far more often than it ends one. */
const sentenceEnd = /[.,;:!?'‘’*–([{\p{Cf}]+$/u;

/** @type {Record<string, string | undefined>} */
const closingBrackets = {'(': ')', '[': ']', '{': '}'};

/**
 * hostOf returns the site to which link really leads, or nothing if it is malformed.
 * @param {string} link
 */
export function hostOf(link) {
  try {
    return new URL(link).hostname.replace(/^www\./, '');
  } catch {
    return undefined;
  }
}

/** @param {string} text */
export function firstLinkIn(text) {
  return partsOf(text).find(isLink);
}

/**
 * withLinks returns text with clickable addresses. They open in a new tab, so that nobody loses a selection or a form.
 * @param {string} text
 */
export function withLinks(text) {
  return partsOf(text).map((part, index) => {
    return isLink(part, index) ?
      html`<a href="${part}" target="_blank" rel="noopener">${part.slice('https://'.length)}</a>` :
      part;
  });
}

/**
 * partsOf splits text at its addresses, which get the odd indexes.
 * @param {string} text
 * @returns {string[]}
 */
function partsOf(text) {
  const found = candidate.exec(text);
  if (!found) {
    return [text];
  }

  const address = beforeStrayBracket(found[0]).replace(sentenceEnd, '');
  return [text.slice(0, found.index), address, ...partsOf(text.slice(found.index + address.length))];
}

/**
 * beforeStrayBracket cuts text where it closes a bracket of the sentence. It keeps a pair, as in /wiki/Hamlet_(opera).
 * @param {string} text
 */
function beforeStrayBracket(text) {
  const expected = [];
  for (const {0: bracket, index} of text.matchAll(/[()[\]{}]/g)) {
    if (closingBrackets[bracket]) {
      expected.push(closingBrackets[bracket]);
    } else if (expected.pop() !== bracket) {
      return text.slice(0, index);
    }
  }
  return text;
}

/**
 * isLink reports whether one of the results of partsOf is a usable address.
 * @param {string} part
 * @param {number} index
 */
function isLink(part, index) {
  return index % 2 === 1 && hostOf(part) !== undefined;
}
