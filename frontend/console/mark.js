// The logo, which shows operators the state of the nodes.

import {html} from './common/markup.js';

/**
 * mark draws the logo in the corner of every page, with one bar for each node.
 * @param {{look: string}[]} columns none where the nodes are not known
 */
export function mark(columns) {
  const looks = columns.length > 0 ? columns.map(({look}) => look) : ['', '', ''];
  return html`<svg class="mark" viewBox="0 0 ${looks.length * 9 - 3} 20" aria-hidden="true">
    ${looks.map((look, index) => html`<rect x="${index * 9}" width="6" height="20" class="${look}"/>`)}</svg>`;
}
