// The tickets of a booking, for a manager to show or print.

import {html} from '../common/markup.js';
import {blockedIf} from '../common/parts.js';

/**
 * handout is all that the page prints while it is shown. The panel handles print.
 * @param {import('../common/passes.js').Passes} passes
 * @param {string} customer
 * @param {unknown} [buttons] stand beside the one that prints
 */
export function handout(passes, customer, buttons) {
  const words = passes.codes()?.length === 1 ? 'Print the ticket' : 'Print the tickets';
  const tickets = passes.render(customer);
  const isReady = passes.arePrintable && !passes.session.addressBook.isLoading;
  return html`
    <div class="passes handout" data-key="handout">
      <p class="row">
        <button class="main" data-do="print" ${blockedIf(!isReady)}>${words}</button>${buttons}
      </p>
      ${tickets}
    </div>`;
}
