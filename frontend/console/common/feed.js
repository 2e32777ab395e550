// Reading the change feed. The page asks for pages and never waits in a request: a browser has six connections to a
// host for all of its windows, and a stream in each window would leave none for bookings.

import {Failure, asFailure} from './failure.js';
import {t} from './language.js';

/**
 * @typedef {{cluster: string, position: string}} Cursor A point in the history of one cluster. The position is a
 * bookmark if the front end gives one.
 */

/**
 * @typedef {object} Read
 * @property {import('./types.js').Change[]} changes oldest first
 * @property {Cursor} cursor where to continue
 * @property {boolean} hasMore the page stops before the end
 * @property {boolean} isFresh the changes are the newest ones, and do not continue a cursor
 */

/**
 * readChanges returns the changes after a cursor. Without one, or if the cluster cannot continue from it, it returns
 * the newest ones.
 * @param {import('./api.js').Api} api
 * @param {{filter: Record<string, string>, last: number, cursor?: Cursor}} query
 * @param {AbortSignal} signal
 * @returns {Promise<Read>}
 */
export async function readChanges(api, {filter, last, cursor}, signal) {
  if (cursor) {
    const page = await readPage(api, {...filter, after: cursor.position}, signal).catch(asFailure);
    if (page instanceof Failure && page.code !== 'history_gone') {
      throw page;
    }
    if (!(page instanceof Failure) && page.cursor.cluster === cursor.cluster) {
      return {...page, isFresh: false};
    }
  }

  const page = await readPage(api, {...filter, last: String(last)}, signal);
  return {...page, isFresh: true};
}

/**
 * readAllChanges returns every change in the history that matches filter, the oldest first. The filter must be narrow.
 * @param {import('./api.js').Api} api
 * @param {Record<string, string>} filter
 * @param {AbortSignal} signal
 */
export async function readAllChanges(api, filter, signal) {
  let page = await readPage(api, filter, signal);
  const changes = [...page.changes];
  while (page.hasMore) {
    page = await readPage(api, {...filter, after: page.cursor.position}, signal);
    changes.push(...page.changes);
  }
  return changes;
}

/**
 * @param {import('./api.js').Api} api
 * @param {Record<string, string>} query
 * @param {AbortSignal} signal
 */
async function readPage(api, query, signal) {
  /** @type {{headers: Headers, lines: import('./types.js').Change[]}} */
  const {headers, lines} = await api.ask('GET', `/v1/changes?${new URLSearchParams(query)}`, {signal, as: 'lines'});
  const position = headers.get('Dems-Bookmark') ?? headers.get('Dems-Position');
  if (!position) {
    throw new Failure(t('network.noPosition'));
  }
  if (lines.length < Number(headers.get('Dems-Count'))) {
    throw new Failure(t('network.partial'));
  }

  const cursor = {cluster: headers.get('Dems-Cluster') ?? '', position};
  return {changes: lines, cursor, hasMore: headers.has('Dems-More')};
}
