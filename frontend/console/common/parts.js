// Markup that views share, above all the states of loads and actions in words.

import {t} from './language.js';
import {html} from './markup.js';
import {reasonFor} from './reasons.js';
import {labelled} from './words.js';

/** @typedef {import('./action.js').Action} Action */

/**
 * sentences joins those of parts that are not empty.
 * @param {(string | false | undefined)[]} parts
 */
export function sentences(...parts) {
  return parts.filter(Boolean).join(' ');
}

/** @param {string | undefined} text */
export function withStop(text) {
  return t('page.sentence', {text});
}

/**
 * note says what has happened, and offers ways to continue.
 * @param {{key: string, title: string, text?: unknown, details?: unknown, refused?: boolean, blocks?: boolean,
 *   buttons?: unknown}} parts
 */
export function note({key, title, text, details, refused, blocks, buttons}) {
  return html`
    <div class="note ${refused && 'no'}${blocks && 'blocks'}" data-key="note ${key}"
      role="${refused ? 'alert' : 'status'}">
      <p><b>${title}</b>${text}</p>
      ${details && html`<div class="details" data-key="details">${details}</div>`}
      ${buttons && html`<p class="do">${buttons}</p>`}
    </div>`;
}

/**
 * loaded shows the value of a load, or why there is none. A value that could not be refreshed is marked.
 * @template T
 * @param {{value?: T, failure?: import('./failure.js').Failure}} load
 * @param {string} what a noun with its article, as in "the events"
 * @param {(value: T) => unknown} show
 */
export function loaded({value, failure}, what, show) {
  if (value === undefined && !failure) {
    return html`<p class="soft loading" data-key="loading ${what}" role="status">${t('load.loading', {what})}</p>`;
  }

  const isStale = value !== undefined;
  const warning = failure && note({
    key: `failed ${what}`,
    title: t(failure.isOutage ? 'load.failed' : 'load.rejected', {what}),
    text: sentences(failure.message, isStale && t('load.stale'), failure.isOutage && t('load.retrying')),
    refused: true,
  });
  return html`${warning}${value !== undefined && show(value)}`;
}

/**
 * outcome shows the state of an action. The view handles dismiss and unblock.
 * @param {Action} action
 */
export function outcome({state, order, failure, result, isLate, isMissing, isForPublic}) {
  const key = 'outcome';
  const unknown = t('outcome.unknown', {what: order?.what});
  const leave = (/** @type {boolean} */ takesFocus) => html`
    <button class="quiet" data-key="dismiss" data-do="dismiss" ${takesFocus && html`autofocus`}
      >${t('outcome.dismiss')}</button>`;

  switch (state) {
    case 'sending': {
      const text = failure && sentences(t('outcome.notYet'), failure.message, t('load.retrying'));
      return note({key, title: withStop(order?.what), text});
    }
    case 'done':
      return note({key, ...result, buttons: isLate && leave(false)});
    case 'refused': {
      const title = t(failure?.isOutage ? 'outcome.failed' : 'outcome.rejected');
      const reason = failure && reasonFor(failure, isForPublic);
      const text = isLate ? labelled(order?.what, reason) : reason;
      return note({key, title, text, refused: true, buttons: leave(true)});
    }
    case 'unknown': {
      const text = sentences(unknown, t('outcome.retrying'));
      return note({key, title: t('outcome.waiting'), text, blocks: true});
    }
    case 'unconfirmed': {
      const response = failure?.status ? failure.message : '';
      const finding = isMissing ? t('outcome.noOrder') : response;
      const text = sentences(unknown, finding, t('outcome.blocked'));
      const buttons = html`<button data-key="unblock" data-do="unblockForm">${t('outcome.unblock')}</button>`;
      const title = t('outcome.unconfirmed');
      return note({key, title, text, buttons, blocks: true});
    }
    default:
      return html``;
  }
}

/**
 * confirmation asks before something is destroyed. The view handles confirm and keep. The harmless button has the
 * focus, so that a key that is pressed twice destroys nothing.
 * @param {{title: string, text: unknown, yes: string, no?: string, blocked: boolean}} parts
 */
export function confirmation({title, text, yes, no = t('page.goBack'), blocked}) {
  const buttons = html`
    <button class="main" data-do="confirm" ${blockedIf(blocked)}>${yes}</button>
    <button class="quiet" data-do="keep" autofocus>${no}</button>`;
  return note({key: 'confirmation', title, text, buttons});
}

/** @param {string} risks what signing out would cost a door */
export function signOutQuestion(risks) {
  return confirmation({title: 'Sign out of this door?', text: risks, yes: 'Sign out anyway', blocked: false});
}

/**
 * blockedIf marks a button that does nothing for the moment. Unlike a disabled one, it keeps the focus.
 * @param {boolean} condition
 */
export function blockedIf(condition) {
  return condition && html`aria-disabled="true"`;
}

/**
 * choices are radio buttons.
 * @param {string} name
 * @param {Record<string, string> | string[]} options titles by value
 * @param {string} checked
 * @param {string} [handler]
 */
export function choices(name, options, checked, handler) {
  return Object.entries(options).map(([value, title]) => html`
    <label data-key="${value}">
      <input type="radio" name="${name}" value="${value}" ${handler && html`data-change="${handler}"`}
        ${value === checked && html`checked`}>${title}
    </label>`);
}

/**
 * pastTag marks an event whose last day is over.
 * @param {import('./session.js').Session} session
 * @param {import('./types.js').Captioned} event
 */
export function pastTag(session, event) {
  return session.isPast(event) && html`<small class="tag">${t('event.past')}</small>`;
}
