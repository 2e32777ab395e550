// Repairs what newsletters, mail programs and people have done to a link to the console.

import {linkTo} from './common/keys.js';

/** escapedFragment finds a # that was escaped after a query. The front end repairs one that is in the path. */
const escapedFragment = /%(?:25)*23(?=events|sign-in|token)/i;

/**
 * route matches a view's name, and an event's type and ID. It ignores whatever follows those, such as tracking
 * parameters or the punctuation of a sentence. It doesn't match a sign-in link, whose name is followed by a secret.
 */
const route = /^[#!/]*([a-z]+)(?![\w=-])(?:\/+([^/?&]+)\/+([\w:.-]+))?/i;

/** repairAddress gives the address's fragment the form that the views expect. */
export function repairAddress() {
  const at = location.hash ? -1 : location.search.search(escapedFragment);
  if (at >= 0) {
    history.replaceState(history.state, '', location.search.slice(0, at) + unescaped(location.search.slice(at)));
  }

  const [, name, eventType, eventID] = route.exec(unescaped(location.hash)) ?? [];
  const view = name?.toLowerCase();
  const fragment = view === 'events' && eventID ? linkTo({eventType, eventID}) : `#${view}`;
  const repaired = new URL(fragment, location.href);
  if (view && repaired.hash !== location.hash) {
    history.replaceState(history.state, '', repaired);
  }
}

/**
 * unescaped undoes percent-encoding, however often it was applied. It drops invisible characters, which programs insert
 * to break a long line.
 * @param {string} text
 */
function unescaped(text) {
  const escapedOnce = text.replace(/%(?:25)+/g, '%').replace(/[&+]/g, encodeURIComponent);
  const decoded = new URLSearchParams(`text=${escapedOnce}`).get('text') ?? ''; // decodeURIComponent could throw
  return decoded.replace(/\p{Cf}/gu, '');
}
