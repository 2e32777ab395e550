// Waiting and repeating.

/** requestTimeout is in milliseconds. A server that works has answered by then. */
const requestTimeout = 15_000;

/**
 * either returns a signal that aborts when any of the given ones does. Safari has AbortSignal.any only from 17.4 on.
 * @param {(AbortSignal | undefined)[]} given
 * @returns {AbortSignal}
 */
export function either(...given) {
  const first = new AbortController();
  for (const signal of given) {
    if (signal?.aborted) {
      first.abort();
    }
    signal?.addEventListener('abort', () => first.abort(), {signal: first.signal});
  }
  return first.signal;
}

/**
 * deadline returns a signal that aborts when a request has taken too long.
 * @returns {AbortSignal}
 */
export function deadline(milliseconds = requestTimeout) {
  const late = new AbortController();
  setTimeout(() => late.abort(), milliseconds);
  return late.signal;
}

/** @param {number} milliseconds */
export function pause(milliseconds) {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

/**
 * repeat calls a task until the signal aborts. It rests while nobody can see the page. To ask the server, use poll.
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
