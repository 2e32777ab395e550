// The REST interface, which is all that the console knows of the cluster.

import {changed} from './markup.js';

// After these, the same request is sent again under the same key: it has its effect once.
const passing = new Set(['offline', 'unavailable', 'indeterminate', 'no_majority', 'rate_limited']);
const retryTimeout = 60_000;
const longest = 15_000; // a front end that works has answered by then

/** credentials are the headers that identify the user. */
export const credentials = {headers: {}};

/** Refusal is an answer that is no success. Its code says what to do, its title and message are for people. */
export class Refusal extends Error {
  constructor({code = 'internal', detail = 'The front end gave an answer that this page does not understand.'}) {
    super(detail);
    this.code = code;
    this.title = passing.has(code) ? 'Nobody knows whether that was done.' : 'That was refused, and nothing has changed.';
  }
}

function offline() {
  throw new Refusal({code: 'offline', detail: 'This front end does not answer.'});
}

/** ask sends a request and returns the answer as json, text or blob. It throws a Refusal if that is no success. */
export async function ask(method, path, {body, headers, signal, as = 'json'} = {}) {
  const signals = [signal, as === 'json' && AbortSignal.timeout(longest)].filter(Boolean);
  const options = {method, signal: AbortSignal.any(signals), cache: 'no-store', headers: {...credentials.headers, ...headers}};
  if (body) {
    options.headers['Content-Type'] = 'application/json';
    options.body = JSON.stringify(body);
  }
  const response = await fetch(path, options).catch(offline);
  if (response.ok) {
    return as === 'stream' ? response.body : response[as]().catch(offline);
  }
  if (response.status === 401 && !path.startsWith('/v1/identity')) {
    dispatchEvent(new Event('signedout'));
  }
  throw new Refusal(await response.json().catch(() => ({})));
}

/** get returns what an address answers. Parameters without a value are left out. */
export function get(path, parameters = {}, signal = undefined) {
  const given = Object.entries(parameters).filter(([, value]) => value);
  return ask('GET', `${path}?${new URLSearchParams(given)}`, {signal});
}

/**
 * change sends a request that changes something, again and again until its outcome is
 * certain. Meanwhile, waiting is called.
 */
export async function change(method, path, body, waiting = () => {}) {
  const headers = {'Idempotency-Key': crypto.getRandomValues(new Uint32Array(4)).join('-')};
  const deadline = Date.now() + retryTimeout;
  for (;;) {
    try {
      return await ask(method, path, {body, headers});
    } catch (refusal) {
      if (!passing.has(refusal.code) || Date.now() > deadline) {
        throw refusal;
      }
    }
    waiting();
    await pause(1000);
  }
}

/** lines yields the objects of a stream, each of which stands in a line. */
export async function* lines(path, signal) {
  const stream = await ask('GET', path, {signal, as: 'stream'});
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (let {value, done} = await reader.read(); !done; {value, done} = await reader.read()) {
      const complete = (rest + value).split('\n');
      rest = complete.pop();
      yield* complete.filter(Boolean).map((line) => JSON.parse(line));
    }
  } finally {
    reader.cancel().catch(() => {}); // it may have ended by itself
  }
}

/** pause waits for some milliseconds. */
export function pause(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

/**
 * repeat calls a task at an interval until the signal ends, and has the page drawn each time. It
 * rests while nobody can see the page.
 */
export async function repeat(interval, signal, task) {
  while (!signal.aborted) {
    if (document.hidden) {
      await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, {once: true}));
      continue;
    }
    await Promise.all([task().then(changed), pause(interval)]);
  }
}
