// Isolates users' text, so that right-to-left letters or bidirectional controls in it can't reorder nearby words.

const controls = /[\u202a-\u202e\u2066-\u2069]/g;
const isolates = /[\u2066-\u2069]/g;
const rightToLeft = /[\u0590-\u08ff\u200f\ufb1d-\ufdff\ufe70-\ufefc]/;

/** @param {string} text */
export function hasControls(text) {
  return text.search(controls) >= 0;
}

/**
 * isolated prepares text for use in a sentence. If it has right-to-left letters or bidirectional controls, it is
 * wrapped in U+2068 and U+2069, the Unicode equivalent of a bdi element.
 */
export function isolated(text = '') {
  return hasControls(text) || rightToLeft.test(text) ? `\u2068${text.replace(isolates, '')}\u2069` : text;
}

/**
 * confine replaces each text that isolated has wrapped with a bdi element, and removes the bidirectional controls
 * outside those elements. It skips textarea and option elements, and text that is in no element.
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
