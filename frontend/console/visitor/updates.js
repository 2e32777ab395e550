// Keeping the customer's view up to date with as few requests as possible.

import {pageAge} from '../common/browse.js';
import {isIdle, paces, poll} from '../common/polling.js';
import {asFailure} from '../common/failure.js';
import {eventWith, scheduleWith} from './merge.js';
import {preloadPlans} from './preload.js';
import {pause} from '../common/time.js';
import {keyOf} from '../common/words.js';

/** rush is for how many milliseconds before and after sales open a crowd returns to its idle pages. */
const rush = {before: 120_000, after: 600_000};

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
  /** isMerged says that the page has added an order to the schedule itself, so the next poll has to read it. */
  #isMerged = false;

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
      poll(paces.offers, signal, () => this.#catchUp(), false, () => isIdle() && !this.#isInRush);
      preloadPlans(this.view, signal);
    }
  }

  /** @returns {boolean} whether sales for a listed event are about to open, or have just opened */
  get #isInRush() {
    const now = this.session.api.clock.now();
    const openings = this.view.listing.events.value?.events.map(({opens}) => Date.parse(opens ?? '')) ?? [];
    return openings.some((opens) => now > opens - rush.before && now < opens + rush.after);
  }

  /** @returns {boolean} whether anything other than a failed poll suggests that the schedule lacks some seats */
  get mayLackSeats() {
    const {action, schedule, news: {unread}} = this.view;
    if (this.session.isStaff || !schedule.value) {
      return true; // the page has not been tracking this customer's changes
    }
    // The user can unblock the forms after a lost response, even before the read that follows it has failed.
    const mayLackOwnRequest = this.#isBehind || action.isLate;
    return mayLackOwnRequest || (unread.value?.changes ?? 0) !== this.#changesSeen;
  }

  /**
   * afterNewSeats shows a new order or booking. A whole crowd gets here at once, so it leaves every read that it can
   * to the next poll.
   * @param {{order?: import('../common/types.js').Order, booking: import('../common/types.js').Item}} response has
   *   either order or booking
   * @param {import('../common/types.js').Event[]} listedBefore the programme when the request was sent
   */
  async afterNewSeats({order, booking}, listedBefore) {
    const {listing, schedule, news} = this.view;
    const items = order?.items ?? [booking];
    const page = listing.events.value;
    const event = page?.events.find((one) => items.every((item) => keyOf(item) === keyOf(one)));
    if (!page || !event || !schedule.value || !this.#isResponseEnough(event)) {
      await this.afterRequest();
      return;
    }

    // Counts that a poll has changed meanwhile may already include these seats.
    const before = listedBefore.find((one) => keyOf(one) === keyOf(event));
    if (before?.available === event.available) {
      const counted = eventWith(event, items, order?.expires ? 'held' : 'booked');
      listing.events.amend({...page, events: page.events.map((one) => one === event ? counted : one)});
    }

    if (order) {
      news.remember([event]);
      schedule.amend(scheduleWith(schedule.value, event, order));
      this.#isMerged = true;
    } else {
      this.#isBehind = Boolean(await schedule.refresh()); // the response to a plain booking has no ticket codes
    }
  }

  /**
   * isResponseEnough reports whether a response that grants seats at an event describes all that has changed.
   * @param {import('../common/types.js').EventKey} event
   */
  #isResponseEnough(event) {
    const {view} = this;
    if (this.session.isStaff) {
      return false; // the page may show another customer by now
    }
    if (view.action.isLate) {
      return false; // a retry gets the original response, although the seats may have been cancelled since
    }
    // New seats can use up a hold, replace a waiting-list entry, or join a booking.
    return !view.claims.holdOn(event) && !view.claims.waitOn(event) && !view.bookingOf(event);
  }

  /** afterRequest shows the effect of the user's own request, or the cause of its rejection. */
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
      failure?.isOutage ? undefined : session.followSetup(setup), // that would be three more requests that fail
      (sequence !== before || view.nextFree.offer.failure) && view.nextFree.offer.refresh(),
      view.listing.recheckTypes(),
    ]);
    return failure ?? personal;
  }

  /**
   * readProgramme refreshes the list of events. While a customer is idle or the list is not shown, it usually requests
   * just one event, because that response has the same headers with the log index and the setup's tag.
   */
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

    // A position counts only changes, so it stays behind a log that ends with a rejection or an election.
    const isAtEnd = parseInt(unread.value?.cursor.position ?? '', 10) === sequence || this.#changesAt === sequence;
    if (unread.failure || !isAtEnd) {
      await unread.refresh();
      this.#changesAt = unread.value && !unread.value.hasMore ? sequence ?? 0 : 0;
    }

    // A customer's first booking, hold or waiting-list entry appears in their change feed. A new title or a better
    // position on a waiting list does not, so a schedule that is not empty is read whenever the log has grown.
    const own = schedule.value;
    const seen = unread.failure ? undefined : unread.value?.changes;
    const hasClaims = [own?.bookings, own?.holds, own?.waits].some((all) => all?.length);
    const hasLogGrown = sequence === undefined || sequence !== this.scheduleAt;
    const isOutdated = schedule.failure || this.#isMerged || (seen ?? 0) !== this.#changesSeen;
    if (isOutdated || ((hasClaims || seen === undefined) && hasLogGrown)) {
      this.#isMerged = false;
      await schedule.refresh();
      if (!schedule.failure) {
        this.#changesSeen = seen ?? 0;
      }
    }
    return schedule.failure ?? unread.failure;
  }
}
