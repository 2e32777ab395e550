// The one way to stay up to date: how often a page asks the server, and when it holds back.

import {either, repeat} from './time.js';

/**
 * @typedef {object} Pace All times are in milliseconds.
 * @property {number} interval from the start of one poll to that of the next, at most
 * @property {number} [idle] replaces the interval while the page is idle
 * @property {number} slowest the interval up to which polls back off from a slow or busy server
 * @property {boolean} [yields] is for fast polls by a crowd. It also backs off when a full server closes connections,
 *   and obeys a Retry-After beyond slowest
 */

/** paces are shorter than the maximum ages below, to allow for a response that is slow or already a second old. */
export const paces = {
  /** The operator's picture is at most 1 s old. It matters most when the cluster is in trouble. */
  cluster: {interval: 400, slowest: 400},
  /** A rate needs a longer span to be steady. */
  rate: {interval: 900, slowest: 900},
  /** A staff screen is at most 3 s old. */
  staff: {interval: 1500, slowest: 6000},
  /** So is a seat map that a visitor is using. */
  map: {interval: 1900, idle: 18_000, slowest: 15_000, yields: true},
  /** The rest of a visitor's page is at most 20 s old. A minute never has more than four of these polls. */
  programme: {interval: 18_000, idle: 60_000, slowest: 72_000},
  /** A customer can get an offer at any time. */
  offers: {interval: 18_000, slowest: 72_000},
  /** Counting an event's recipients reads its whole guest list. */
  mail: {interval: 6000, idle: 60_000, slowest: 60_000},
  /** This is for something that has not loaded yet. It backs off after any failure. */
  retry: {interval: 1000, slowest: 8000, yields: true},
};

/** idleAfter is after how many milliseconds without a touch a page is idle. */
const idleAfter = 300_000;

/** jitter is the share of an interval that is random, so that a crowd doesn't stay in step. */
const jitter = 0.1;

/** usualResponse is in milliseconds. A server that takes longer is slow. */
const usualResponse = 700;

/** longestRetryAfter is in milliseconds. A proxy that asks for hours must not stop the page for so long. */
const longestRetryAfter = 60_000;

/** clockInterval is how often watchClock looks, in milliseconds. */
const clockInterval = 250;

const touches = new EventTarget();
let touchedAt = performance.now();

for (const type of ['pointerdown', 'pointermove', 'click', 'keydown', 'input', 'wheel', 'visibilitychange']) {
  document.addEventListener(type, () => {
    touchedAt = performance.now();
    touches.dispatchEvent(new Event('touch'));
  }, {capture: true, passive: true});
}

/** lastTouch returns performance.now() at the user's last sign of life. */
export const lastTouch = () => touchedAt;

export const isIdle = () => performance.now() - touchedAt > idleAfter;

/** @typedef {Pick<import('./failure.js').Failure, 'isBusy' | 'retryAfter'> & {status?: number}} Trouble */

/**
 * requestedPause returns the milliseconds of Retry-After, and up to half as many again, so that a crowd that was turned
 * away together doesn't return together.
 * @param {Trouble} [trouble]
 */
export function requestedPause(trouble) {
  return Math.min(trouble?.retryAfter ?? 0, longestRetryAfter) * (1 + Math.random() / 2);
}

/**
 * poll calls a task until the signal aborts, and never while the page is hidden. It slows down for an idle page, and
 * for a server that is slow or busy. A touch ends such an extra wait, unless the server has asked for it.
 * @param {Pace} pace
 * @param {AbortSignal} signal
 * @param {() => Promise<Trouble | undefined>} task returns its failure
 * @param {boolean} startsNow
 * @param {() => boolean} isDueOnTouch reports after each poll whether a touch also ends the normal interval
 */
export async function poll(pace, signal, task, startsNow = true, isDueOnTouch = () => false) {
  const {interval, idle = interval, slowest, yields} = pace;
  let failures = 0;

  for (let isDue = startsNow; !signal.aborted; isDue = true) {
    if (document.hidden) {
      await rest(signal, Infinity, 0);
      continue;
    }

    const began = performance.now();
    const failure = isDue ? await task() : undefined;
    const took = performance.now() - began;
    const isTurnedAway = failure?.isBusy || (yields && failure?.status === 0);
    failures = isTurnedAway || (failure && pace === paces.retry) ? failures + 1 : 0;

    const backedOff = Math.min(interval * 2 ** failures + 4 * Math.max(took - usualResponse, 0), slowest);
    const wanted = took + Math.min(requestedPause(failure), yields ? Infinity : slowest);
    const share = 1 - jitter * Math.random();
    const ifTouched = isDueOnTouch() ? 0 : interval;
    const [longest, shortest] = [Math.max(backedOff, isIdle() ? idle : 0), ifTouched].map((span) => {
      return Math.max(span * share, wanted) - took;
    });
    await rest(signal, longest, shortest);
  }
}

/**
 * rest waits for longest milliseconds. A touch shortens the wait to shortest.
 * @param {AbortSignal} signal
 * @param {number} longest
 * @param {number} shortest
 */
async function rest(signal, longest, shortest) {
  const over = new AbortController();
  const ended = either(signal, over.signal);
  const earliest = performance.now() + shortest;
  const start = (/** @type {number} */ time) => time < Infinity ? setTimeout(() => over.abort(), time) : undefined;

  let alarm = start(longest);
  touches.addEventListener('touch', () => {
    if (longest > shortest) {
      clearTimeout(alarm);
      alarm = start(earliest - performance.now());
    }
  }, {signal: ended, once: true});

  // Timers stand still while a phone sleeps, but its calendar clock does not.
  const overdueAt = Date.now() + longest;
  touches.addEventListener('touch', () => Date.now() > overdueAt && over.abort(), {signal: ended});

  if (!ended.aborted) {
    await new Promise((resolve) => ended.addEventListener('abort', resolve));
  }
  clearTimeout(alarm);
}

/**
 * watchClock draws a page when time alone has changed it, as when sales open. It needs no request.
 * @param {AbortSignal} signal
 * @param {() => unknown} describe returns plain data for what depends on the time
 * @param {() => void} draw
 */
export function watchClock(signal, describe, draw) {
  let drawn = JSON.stringify(describe());
  repeat(clockInterval, signal, () => {
    const current = JSON.stringify(describe());
    if (current !== drawn) {
      drawn = current;
      draw();
    }
  });
}
