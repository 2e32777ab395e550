// Pages are functions that return markup. render makes an element look like it and keeps every part
// that stays the same, so focus, scrolling and transitions survive.

// @ts-nocheck
/* eslint-disable */

import {confine, hasControls} from './bidi.js';

export class Markup {
  constructor(text) {
    this.text = text;
  }
}

const escapes = {'&': '&amp;', '<': '&lt;', '"': '&quot;'};

function textOf(value) {
  if (value instanceof Markup) {
    return value.text;
  }
  if (Array.isArray(value)) {
    return value.map(textOf).join('');
  }
  return value === false ? '' : String(value ?? '').replace(/[&<"]/g, (found) => escapes[found]);
}

/** html`…` is markup. Values in it are escaped, unless they are markup themselves. */
export function html(parts, ...values) {
  return new Markup(String.raw({raw: parts}, ...values.map(textOf)));
}

/** changed has the page drawn. */
export const changed = () => dispatchEvent(new Event('draw'));

// A shop's page may demand Trusted Types. html has escaped every value.
const policy = window.trustedTypes?.createPolicy('dems', {createHTML: (text) => text});

const drawn = new WeakMap(); // by element, the text that it looks like

/**
 * render makes an element look like markup. Elements with data-key are recognised wherever they
 * move. A new element with autofocus gets the focus. One with data-own keeps its children, which
 * are rendered apart.
 */
export function render(element, {text}) {
  if (drawn.get(element) !== text) {
    drawn.set(element, text);
    const template = document.createElement('template');
    template.innerHTML = policy?.createHTML(text) ?? text;
    if (hasControls(text)) {
      confine(template.content);
    }
    matchChildren(element, template.content);
  }
}

const keyOf = (node) => node.dataset?.key;

function matchChildren(have, want) {
  const wanted = new Set(Array.from(want.children, keyOf));
  const kept = new Map();
  const before = have.childElementCount;
  for (const child of [...have.children].filter(keyOf)) {
    if (wanted.has(keyOf(child))) {
      kept.set(keyOf(child), child);
    } else {
      child.remove();
    }
  }
  if (have.childElementCount < before) {
    have.normalize(); // else the text around a removed child puts its siblings out of step
  }
  let next = have.firstChild;
  for (const node of [...want.childNodes]) {
    const same = keyOf(node) ? kept.get(keyOf(node)) : next && !keyOf(next) && next.nodeName === node.nodeName && next;
    if (same && same === next) {
      next = next.nextSibling;
    } else {
      have.insertBefore(same || node, next);
    }
    if (same) {
      match(same, node);
    } else if (node.nodeType === Node.ELEMENT_NODE) {
      const first = node.matches('[autofocus]') ? node : node.querySelector('[autofocus]');
      first?.focus();
      // The browser centres the button, which can push the question of a long note off a phone's screen.
      first?.closest('.note')?.querySelector('.details')?.previousElementSibling?.scrollIntoView({block: 'nearest'});
    }
  }
  while (next) {
    const rest = next;
    next = next.nextSibling;
    rest.remove();
  }
}

function match(have, want) {
  if (have.nodeType !== Node.ELEMENT_NODE) {
    if (have.data !== want.data) { // else what somebody has marked stays marked
      have.data = want.data;
    }
    return;
  }
  for (const {name} of [...have.attributes]) {
    if (!want.hasAttribute(name) && name !== 'open' && name !== 'style') { // people open details; zoom.js sets styles
      have.removeAttribute(name);
    }
  }
  for (const {name, value} of want.attributes) {
    if (have.getAttribute(name) !== value) {
      have.setAttribute(name, value);
    }
  }
  const chosen = want.selectedIndex;
  if (!want.hasAttribute('data-own')) {
    matchChildren(have, want);
  }
  if (have.selectedIndex !== chosen) { // a select chooses anew when its options come and go
    have.selectedIndex = chosen;
  }
}
