// The part of a form in which a manager names the categories of an event, and gives each its seats.

import {categoryWords} from '../common/hall.js';
import {focusOn} from '../common/input.js';
import {changed, html} from '../common/markup.js';
import {count} from '../common/words.js';

const mostCategories = 32;

/** @typedef {{key: number, name: string, seats: string}} Row */

/**
 * categoriesIn returns the categories of a form, or nothing if it has no such part.
 * @param {FormData} given
 * @returns {[string, string][] | undefined}
 */
export function categoriesIn(given) {
  if (!given.has('hasCategories')) {
    return undefined;
  }

  const seats = given.getAll('categorySeats').map(String);
  return given.getAll('categoryName').map((name, index) => [String(name).trim().toLowerCase(), seats[index]]);
}

/** CategoryRows holds a row for each category, also while it is only half typed. */
export class CategoryRows {
  /** @type {Row[]} */
  #rows = [];
  #lastKey = 0;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    addCategory: (button) => {
      this.#rows.push({key: ++this.#lastKey, name: '', seats: ''});
      this.#announce(button.form);
      focusOn('.quota:last-of-type [name=categoryName]');
    },
    dropCategory: (button) => {
      this.#rows = this.#rows.filter(({key}) => key !== Number(button.value));
      this.#announce(button.form);
      focusOn('[data-do=addCategory]');
    },
  };

  /**
   * show replaces the rows with those of an event.
   * @param {Record<string, number>} [categories]
   */
  show(categories = {}) {
    this.#rows = Object.entries(categories).map(([name, seats]) => ({key: ++this.#lastKey, name, seats: `${seats}`}));
  }

  /**
   * read takes over what is typed, and marks a name that is there twice.
   * @param {HTMLFormElement} form
   */
  read(form) {
    const typed = categoriesIn(new FormData(form)) ?? [];
    const fields = /** @type {NodeListOf<HTMLInputElement>} */ (form.querySelectorAll('[name=categoryName]'));
    typed.forEach(([name, seats], index) => {
      Object.assign(this.#rows[index], {name, seats});
      const isRepeated = name !== '' && typed.findIndex(([other]) => other === name) < index;
      fields[index].setCustomValidity(isRepeated ? 'Another category already has this name.' : '');
    });
  }

  /**
   * announce fires an input event, so that the form is read again after a row was added or removed.
   * @param {HTMLFormElement} form
   */
  #announce(form) {
    changed();
    form.dispatchEvent(new Event('input', {bubbles: true}));
  }

  /**
   * @param {Record<string, import('../common/types.js').Counts>} [counts] of the categories that the event has
   * @param {import('../common/hall.js').Hall} [hall]
   */
  render(counts = {}, hall = undefined) {
    const taken = new Map(Object.entries(counts).map(([name, {booked, held = 0}]) => [name, booked + held]));
    return html`
      <fieldset class="quotas" data-key="categories">
        <legend>Categories</legend>
        <input type="hidden" name="hasCategories">
        ${this.#rows.map((row, index) => {
          return this.#row(row, index + 1, remarkOn(row.name, hall), this.#isFirst(row) ? taken.get(row.name) : 0);
        })}
        <p data-key="more">
          <button type="button" data-do="addCategory" ${this.#rows.length >= mostCategories && html`disabled`}
            >Add a category</button>
        </p>
        <p class="small soft" data-key="advice">
          Names can contain the letters a to z, digits, dots, hyphens and underscores. The categories can add up to
          more seats than the event has, but its total still limits how many are sold.
        </p>
      </fieldset>`;
  }

  /** @param {Row} row */
  #isFirst(row) {
    return this.#rows.find(({name}) => name === row.name) === row;
  }

  /**
   * row offers no removal of a category with seats taken, which the cluster would reject.
   * @param {Row} row
   * @param {number} number
   * @param {string} remark
   */
  #row({key, name, seats}, number, remark, taken = 0) {
    const remove = html`
      <button type="button" class="quiet" data-do="dropCategory" value="${key}" aria-label="Remove category ${number}"
        >Remove</button>`;
    return html`
      <div class="quota" data-key="${key}">
        <input name="categoryName" value="${name}" aria-label="Name of category ${number}" placeholder="Name" required
          pattern="\\s*[A-Za-z0-9._\\-]{1,64}\\s*" title="Use up to 64 letters, digits, dots, hyphens and underscores"
          autocapitalize="off" spellcheck="false" autocomplete="off">
        <input name="categorySeats" value="${seats}" aria-label="Seats in category ${number}" placeholder="Seats"
          type="number" min="${taken}" max="1000000" required>
        ${taken > 0 ? html`<span class="small soft">${count(taken, 'seat')} taken</span>` : remove}
        ${remark && html`<bdi class="small soft remark" data-key="remark">${remark}</bdi>`}
      </div>`;
  }
}

/**
 * remarkOn returns the label that a hall has for a category, or says that it lacks the category.
 * @param {string} name
 * @param {import('../common/hall.js').Hall} [hall]
 */
function remarkOn(name, hall) {
  if (hall && name && !hall.categories.has(name)) {
    return 'The seating plan has no seats in this category.';
  }
  const label = categoryWords(hall, name);
  return label === name ? '' : label;
}
