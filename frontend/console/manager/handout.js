// The tickets of a booking, for a manager to show or print.

import {html} from '../common/markup.js';

export class Handout {
  /**
   * @param {import('../common/session.js').Session} session
   * @param {() => import('../common/types.js').Booking | undefined} booking
   */
  constructor(session, booking) {
    this.session = session;
    this.booking = booking;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    return signal;
  }

  render() {
    return html`<div class="handout" data-key="handout"><button class="main" data-do="print">Print</button>${this.booking()?.tickets?.map(({code}) => html`<p><code>${code}</code></p>`)}</div>`;
  }
}
