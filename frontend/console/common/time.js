// Waiting and repeating.

/** requestTimeout is in milliseconds. A server that works has answered by then. */
const requestTimeout = 15_000;

/** @type {any} The types of TypeScript 4.8 lack AbortSignal.any. */
const signals = AbortSignal;

/**
 * either returns a signal that ends with the first of the given ones.
 * @param {(AbortSignal | undefined)[]} given
 * @returns {AbortSignal}
 */
export function either(...given) {
  return signals.any(given.filter(Boolean));
}

/**
 * deadline returns a signal that ends when a request has taken too long.
 * @returns {AbortSignal}
 */
export function deadline(milliseconds = requestTimeout) {
  return signals.timeout(milliseconds);
}

/** @param {number} milliseconds */
export function pause(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

/**
 * repeat calls a task until the signal ends. It rests while nobody can see the page.
 * @param {number} interval milliseconds
 * @param {AbortSignal} signal
 * @param {() => unknown} task
 */
export async function repeat(interval, signal, task) {
  while (!signal.aborted) {
    if (document.hidden) {
      await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, {once: true}));
    } else {
      await Promise.all([task(), pause(interval)]);
    }
  }
}
