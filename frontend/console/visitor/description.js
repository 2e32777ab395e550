// An organiser's description of an event, which is plain text, as paragraphs and lists.

import {withLinks} from '../common/links.js';
import {html} from '../common/markup.js';

/** listItem matches a line that begins with a bullet or a small number, as people type and paste them. */
const listItem = /^\s*(?:[-*–]\s|[•◦▪]|(\d{1,2})[.)]\s)\s*(\S.*)$/;

/** @typedef {{kind: 'paragraph' | 'bullets' | 'numbers' | 'gap', lines: {text: string, number?: string}[]}} Block */

/**
 * description makes a paragraph of the lines between two empty ones, and a list of consecutive items.
 * @param {string} text
 */
export function description(text) {
  return blocksIn(text).map(({kind, lines}) => {
    const items = () => lines.map((line) => html`
      <li ${line.number && html`value="${line.number}"`}>${withLinks(line.text)}</li>`);
    switch (kind) {
      case 'bullets':
        return html`<ul dir="auto">${items()}</ul>`;
      case 'numbers':
        return html`<ol dir="auto">${items()}</ol>`;
      case 'paragraph':
        return html`<p dir="auto">${withLinks(lines.map((line) => line.text).join('\n'))}</p>`;
      default:
        return false;
    }
  });
}

/** @param {string} text */
function blocksIn(text) {
  /** @type {Block[]} */
  const blocks = [];
  for (const line of text.split(/\r\n?|\n/)) {
    const [, number, item] = listItem.exec(line) ?? [];
    const kind = kindOf(line, item, number);
    if (blocks.at(-1)?.kind !== kind) {
      blocks.push({kind, lines: []});
    }
    blocks[blocks.length - 1].lines.push({text: item ?? line, number});
  }
  return blocks;
}

/**
 * @param {string} line
 * @param {string} [item] its text, if it is in a list
 * @param {string} [number]
 * @returns {Block['kind']}
 */
function kindOf(line, item, number) {
  if (item) {
    return number ? 'numbers' : 'bullets';
  }
  return line.trim() ? 'paragraph' : 'gap';
}
