// The panel in which a manager adds a type of events, or gives one another label.

import {focusOn} from '../common/input.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded} from '../common/parts.js';

const longestName = 32;

export class TypesPanel {
  opener = '.title [data-do=types]';
  label = '';
  /** name is what is typed as the name. Without one, it follows from the label. */
  name = '';

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    type: (form) => this.#read(form),
    putType: (form) => this.#put(form),
    relabel: (button) => {
      this.#fill(this.view.session.typeLabel(button.value), button.value);
      focusOn('#typeLabel');
    },
  };

  /** @param {import('./city.js').CityView} view */
  constructor(view) {
    this.view = view;
  }

  /** @param {HTMLFormElement} form */
  #read(form) {
    const given = new FormData(form);
    this.label = String(given.get('label')).replaceAll('\t', ' ').trim();
    this.name = String(given.get('name')).trim();
  }

  /**
   * @param {string} label
   * @param {string} name
   */
  #fill(label, name) {
    Object.assign(this, {label, name});
    for (const [id, value] of [['typeLabel', label], ['typeName', name]]) {
      const field = /** @type {HTMLInputElement | null} */ (document.getElementById(id));
      if (field && this.view.panel === this) {
        field.value = value;
      }
    }
  }

  /** wanted is the name as the cluster reads it. */
  get #wanted() {
    return (this.name || this.label).normalize('NFKD').toLowerCase().replace(/[^a-z0-9]/g, '').slice(0, longestName);
  }

  /** existing is the type that the name stands for, if there is one. The cluster reads a final s as a plural. */
  get #existing() {
    const names = this.view.session.types.map(([name]) => name);
    return [this.#wanted, this.#wanted.replace(/s$/, '')].find((name) => names.includes(name));
  }

  /** @param {HTMLFormElement} form */
  async #put(form) {
    this.#read(form);
    const {label, view} = this;
    await view.send({
      what: `Saving the type ${label}`,
      method: 'PUT',
      path: `/v1/types/${this.#wanted}`,
      body: {label},
      done: async ({outcome}) => {
        await view.session.namedTypes.refresh();
        this.#fill('', '');
        return outcome === 'created' ?
          {title: 'Event type added.', text: `You can now use the type “${label}” for new events in any city.`} :
          {title: 'Label updated.', text: `Events of this type now show “${label}” in every city.`};
      },
    });
  }

  render() {
    const {session, action} = this.view;
    const existing = this.#existing;
    const needsName = this.label !== '' && this.#wanted.length < 2;
    return html`
      <div class="panel" data-key="types">
        <div class="head">
          <h2 tabindex="-1">Event types</h2>
          <button class="quiet" data-do="close">Close</button>
        </div>
        <form class="opts" data-submit="putType" data-input="type">
          <div class="fields">
            <div>
              <label class="lab" for="typeLabel">Label (shown to visitors)</label>
              <input id="typeLabel" name="label" pattern=".*\\S.*" dir="auto" autocomplete="off" required autofocus>
            </div>
            <div>
              <label class="lab" for="typeName">Name (used in URLs and spreadsheets)</label>
              <input id="typeName" name="name" placeholder="${this.#wanted}" ${needsName && html`required`}
                pattern="\\s*[A-Za-z0-9]{2,${longestName}}\\s*" title="2 to ${longestName} letters (a-z) or digits"
                autocapitalize="off" spellcheck="false" autocomplete="off">
            </div>
            <p class="small soft">
              Event types are shared by all cities. You cannot remove a type or change its name, but you can change
              its label.
            </p>
          </div>
          <p>
            <button class="main" ${blockedIf(action.busy || session.namedTypes.value === undefined)}
              >${existing ? `Relabel “${session.typeLabel(existing)}”` : 'Add the type'}</button>
          </p>
        </form>
        ${loaded(session.namedTypes, 'the event types', () => this.#list())}
      </div>`;
  }

  #list() {
    const rows = this.view.session.types.map(([name, label]) => html`
      <li data-key="${name}">
        <span><bdi>${label}</bdi> <span class="id">${name}</span></span>
        <button class="quiet" data-do="relabel" value="${name}" aria-label="Edit the type ${label}">Edit</button>
      </li>`);
    return html`<ul class="lines" data-key="list">${rows}</ul>`;
  }
}
