// Keeping the customer's view up to date with as few requests as possible.

import {isIdle, onWake, paces, poll} from '../common/polling.js';
import {asFailure} from '../common/failure.js';
import {pause} from '../common/time.js';

/** pageAge is how many milliseconds a page of events can lag behind a change. */
const pageAge = 1000;

/**
 * Updates polls the programme, which all visitors share and which is cheap to revalidate. Its response says how long
 * the cluster's log is, and whether the setup has changed. The nodes must answer personal reads one by one, so those
 * are made only if the log has grown.
 */
export class Updates {
  /** @type {number | undefined} the log index at which the schedule was read */
  scheduleAt = undefined;
  /** changesSeen is how many of the customer's changes the schedule is known to include. */
  #changesSeen = 0;
  /** changesAt is the length of the log before the customer's changes were last read. */
  #changesAt = 0;
  #programmeAt = 0;
  /** isBehind says that the schedule may lack the effect of the user's own request. */
  #isBehind = false;

  /** @param {import('./events.js').EventsView} view */
  constructor(view) {
    this.view = view;
    this.session = view.session;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    const {listing, schedule, news, nextFree} = this.view;
    const loads = [listing.events, schedule, news.unread, nextFree.offer];
    for (const load of loads) {
      if (this.session.isStaff) {
        load.watch(paces.staff, signal);
      } else {
        load.follow(signal);
      }
    }

    if (this.session.isStranger) {
      poll(paces.programme, signal, () => this.#catchUp(), false);
    } else if (this.session.isStaff) {
      poll(paces.programme, signal, async () => void await listing.recheckTypes(), false);
    } else {
      poll(paces.retry, signal, () => this.#followOwnRequest(), false);
      poll(paces.offers, signal, () => this.#catchUp(), false);
      onWake(signal, () => this.#catchUp());
    }
  }

  /** afterRequest shows the effect of the user's own request, or the cause of its refusal. */
  async afterRequest() {
    const {listing, schedule, news} = this.view;
    await Promise.all([schedule.refresh(), news.unread.value?.notices.length && news.unread.refresh()]);
    this.#isBehind = Boolean(schedule.failure);

    // The counts of the programme come last. In a rush, they then include the request, and one read is enough.
    listing.events.refresh().then(async () => {
      if ((this.session.api.marks.sequence ?? 0) < (this.scheduleAt ?? Infinity)) {
        await pause(pageAge);
        await listing.events.refresh();
      }
    });
  }

  /** followOwnRequest reads the schedule until it shows the outcome of a request, so that nobody books twice. */
  async #followOwnRequest() {
    const failure = this.#isBehind ? await this.view.schedule.refresh() : undefined;
    this.#isBehind = Boolean(failure);
    return failure;
  }

  async #catchUp() {
    const {session, view} = this;
    const before = session.api.marks.sequence;
    const failure = await this.#readProgramme();
    if (failure?.isBusy) {
      return failure;
    }

    const {sequence, setup} = failure ? {sequence: undefined, setup: undefined} : session.api.marks;
    const [personal] = await Promise.all([
      session.isStranger ? undefined : this.#readPersonal(sequence),
      failure?.isOutage ? undefined : session.followSetup(setup), // that would be four more requests that fail
      (sequence !== before || view.nextFree.offer.failure) && view.nextFree.offer.refresh(),
      view.listing.recheckTypes(),
    ]);
    return failure ?? personal;
  }

  /** readProgramme mostly asks for a single event while nobody looks at the programme. That has the same headers. */
  async #readProgramme() {
    const {events} = this.view.listing;
    const isDue = !isIdle() || performance.now() > this.#programmeAt + paces.programme.idle;
    if (this.session.isStranger || (events.question() && isDue)) {
      this.#programmeAt = performance.now();
      return events.refresh();
    }
    return this.session.api.get('/v1/events', {limit: 1}).then(() => undefined, asFailure);
  }

  /** @param {number | undefined} sequence the length of the log, if it is known */
  async #readPersonal(sequence) {
    const {schedule, news: {unread}} = this.view;

    // A position counts only changes, so it stays behind a log that ends with a refusal or an election.
    const isAtEnd = parseInt(unread.value?.cursor.position ?? '', 10) === sequence || this.#changesAt === sequence;
    if (unread.failure || !isAtEnd) {
      await unread.refresh();
      this.#changesAt = unread.value && !unread.value.hasMore ? sequence ?? 0 : 0;
    }

    // A first claim shows in the customer's changes. A new title or a better position on a waiting list does not.
    const own = schedule.value;
    const seen = unread.failure ? undefined : unread.value?.changes;
    const hasClaims = [own?.bookings, own?.holds, own?.waits].some((all) => all?.length);
    const hasLogGrown = sequence === undefined || sequence !== this.scheduleAt;
    if (schedule.failure || (seen ?? 0) !== this.#changesSeen || ((hasClaims || seen === undefined) && hasLogGrown)) {
      await schedule.refresh();
      this.#changesSeen = seen ?? 0;
    }
    return schedule.failure ?? unread.failure;
  }
}
