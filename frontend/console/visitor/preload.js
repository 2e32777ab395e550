// Fetching seating plans while a customer waits for a sale, so that the rush needs only the seat map and the order.

import {requestedPause} from '../common/polling.js';
import {repeat} from '../common/time.js';
import {keyOf} from '../common/words.js';

/**
 * soon is in milliseconds. A plan is fetched at most this long before sales open, and is used until this long after.
 */
const soon = 600_000;

/** margin is the time before sales open in which no plan is fetched, in milliseconds. */
const margin = 3000;

/** mostEvents keeps a page light when a whole season goes on sale. */
const mostEvents = 2;

/** lookInterval is how often the page checks whether a plan is due, in milliseconds. */
const lookInterval = 1000;

/**
 * preloadPlans fetches each plan at a random moment, so that a crowd's requests are spread over its wait.
 * @param {import('./events.js').EventsView} view
 * @param {AbortSignal} signal
 */
export function preloadPlans(view, signal) {
  const {halls, api: {clock}} = view.session;
  /** @type {Map<string, number>} by event and its opening time, on the server's clock */
  const moments = new Map();

  repeat(lookInterval, signal, async () => {
    for (const {event, opens} of openingSoon(view).filter((one) => !halls.preloaded(one.event))) {
      const key = `${keyOf(event)} ${opens}`;
      const randomMoment = () => clock.now() + Math.random() * (opens - margin - lookInterval - clock.now());
      const moment = moments.get(key) ?? randomMoment();
      moments.set(key, moment);
      if (clock.now() < moment || clock.now() > opens - margin) {
        continue;
      }

      const failure = await halls.preload(event, opens + soon - clock.now());
      if (failure) {
        moments.set(key, Math.max(randomMoment(), clock.now() + requestedPause(failure)));
      } else {
        moments.delete(key); // if the event is edited, the crowd must not fetch the plan again all at once
      }
    }
  });
}

/**
 * openingSoon returns the listed events whose seat maps the customer can open next.
 * @param {import('./events.js').EventsView} view
 */
function openingSoon(view) {
  const now = view.session.api.clock.now();
  return (view.listing.events.value?.events ?? [])
    .filter((event) => event.plan && !view.needsShop(event))
    .map((event) => ({event, opens: Date.parse(event.opens ?? '')}))
    .filter(({opens}) => opens > now && opens <= now + soon)
    .sort((one, other) => one.opens - other.opens)
    .slice(0, mostEvents);
}
