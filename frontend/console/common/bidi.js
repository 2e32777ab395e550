// Keeping the direction of people's text from spreading to the words around it.

const controls = /[\u202a-\u202e\u2066-\u2069]/g;
const isolates = /[\u2066-\u2069]/g;
const rightToLeft = /[\u0590-\u08ff\u200f\ufb1d-\ufdff\ufe70-\ufefc]/;

/** @param {string} text */
export function hasControls(text) {
  return text.search(controls) >= 0;
}

/** isolated marks a text that becomes part of a sentence, if it has a direction of its own. */
export function isolated(text = '') {
  return hasControls(text) || rightToLeft.test(text) ? `\u2068${text.replace(isolates, '')}\u2069` : text;
}

/**
 * confine puts each isolated text into a bdi element, and drops the controls outside those. Fields keep their text.
 * @param {DocumentFragment} content
 */
export function confine(content) {
  const nodes = [...content.querySelectorAll(':not(textarea, option)')].flatMap((parent) => [...parent.childNodes]);
  for (const node of nodes) {
    if (node instanceof Text && hasControls(node.data)) {
      const parts = node.data.split(/\u2068([^\u2066-\u2069]*)\u2069/);
      node.replaceWith(...parts.map((part, index) => {
        const element = Object.assign(document.createElement('bdi'), {textContent: part});
        return index % 2 === 1 ? element : part.replace(controls, '');
      }));
    }
  }
}
