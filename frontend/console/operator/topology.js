// The cluster's level, nodes and cities, and how an operator changes them.

import {Action} from '../common/action.js';
import {Failure} from '../common/failure.js';
import {html} from '../common/markup.js';
import {blockedIf, confirmation, loaded, note, outcome} from '../common/parts.js';
import {count} from '../common/words.js';

/** @typedef {import('./compare.js').Status} Status */
/** @typedef {import('../common/types.js').NodeStatus} NodeStatus */

/**
 * @typedef {object} Change
 * @property {string} what
 * @property {string} method
 * @property {string} path
 * @property {object} [body]
 * @property {() => string | undefined} [objection] why the request must not be sent
 * @property {import('../common/action.js').Words} result
 */

export class Topology {
  /** @type {{title: string, text: string, yes: string, change: Change} | undefined} what waits for a confirmation */
  question = undefined;
  /** moving is the node for which the form asks for an address, or empty. */
  moving = '';

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    upgrade: (button) => this.#askUpgrade(button.value),
    addNode: (form) => this.#addNode(form),
    askAddress: (button) => {
      this.moving = button.value;
      this.question = undefined;
    },
    moveNode: (form) => this.#moveNode(form),
    removeNode: (button) => this.#askRemoval(button.value),
    putCity: (form) => this.#putCity(form),
    confirm: () => this.question && this.#send(this.question.change),
    keep: () => {
      this.question = undefined;
    },
    dismiss: () => this.action.dismiss(),
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {import('../common/load.js').Load<boolean, Status>} status
   */
  constructor(session, status) {
    this.session = session;
    this.status = status;
    this.action = new Action(session.api);
  }

  /** @param {string} level */
  #askUpgrade(level) {
    this.question = {
      title: `Raise the level to ${level}?`,
      text: `This is one way: servers before version 0.${level}.0 cannot run in the cluster afterwards. ` +
        'An old demsctl snapshot save cannot verify its backups, ' +
        'and old Go clients show new error codes as internal. ' +
        'From level 3 on, they miss own IDs and types in lists and exports, and old relays stop at them.',
      yes: 'Upgrade for good',
      change: {
        what: 'Upgrading the cluster',
        method: 'POST',
        path: `/v1/cluster/upgrade?to=${level}`,
        result: {title: 'The cluster is upgraded.', text: `It is at level ${level} now.`},
      },
    };
  }

  /** @param {HTMLFormElement} form */
  #addNode(form) {
    const id = typed(form, 'node').toLowerCase();
    const address = typed(form, 'address');
    const text = `Start it at ${address} with an empty data folder, and with itself and the members in --peers.`;
    return this.#send({
      what: `Adding ${id}`,
      method: 'PUT',
      path: nodePath(id),
      body: {address},
      objection: () => { // the same request would move a member
        const taken = this.#nodes.find((node) => node.id === id && node.address !== address);
        return taken && `The ID ${id} is taken by the node at ${taken.address}.`;
      },
      result: {title: `${id} is admitted.`, text},
    }, form);
  }

  /** @param {HTMLFormElement} form */
  async #moveNode(form) {
    const id = this.moving;
    const address = typed(form, 'address');
    await this.#send({
      what: `Moving ${id}`,
      method: 'PUT',
      path: nodePath(id),
      body: {address},
      objection: () => (this.#nodes.some((node) => node.id === id) ? undefined : `${id} was removed meanwhile.`),
      result: {title: `${id} has the address ${address}.`, text: 'Start it there with its data folder.'},
    });

    if (this.action.state === 'done') {
      this.moving = '';
    }
  }

  /** @param {string} id */
  #askRemoval(id) {
    const voters = this.#nodes.filter((node) => node.id !== id && node.suffrage === 'voter');
    const healthy = voters.filter(({state}) => state === 'healthy').length;
    const risk = (healthy - 1) * 2 > voters.length ? '' : ' The cluster then tolerates no failure.';
    this.question = {
      title: `Remove ${id}?`,
      text: 'A member stops and keeps its data folder, and its ID is never used again. That leaves ' +
        `${count(voters.length, 'voter')}, ${healthy} of them healthy.${risk}`,
      yes: `Remove ${id} for good`,
      change: {
        what: `Removing ${id}`,
        method: 'DELETE',
        path: nodePath(id),
        result: {title: `The removal of ${id} is decided.`, text: 'It is listed until it has left.'},
      },
    };
  }

  /** @param {HTMLFormElement} form */
  #putCity(form) {
    const city = typed(form, 'city').toUpperCase();
    const name = typed(form, 'title');
    const former = this.session.cities[city];
    this.question = {
      title: former ? `Rename ${former} to ${name}?` : `Add ${name} as ${city}?`,
      text: former ? `Its letters stay ${city}.` : 'A city cannot be removed, and its letters never change.',
      yes: former ? `Rename ${city}` : `Add ${city}`,
      change: {
        what: `Saving ${name}`,
        method: 'PUT',
        path: `/v1/cities/${encodeURIComponent(city)}`,
        body: {name},
        result: {title: `${city} is ${name}.`},
      },
    };
  }

  get #nodes() {
    return this.status.value?.nodes ?? [];
  }

  /**
   * send asks once: a repetition could undo what another operator has done since.
   * @param {Change} change
   * @param {HTMLFormElement} [form] is emptied after a success
   */
  #send({objection, result, ...request}, form) {
    this.question = undefined;
    return this.action.send({
      ...request,
      once: true,
      check: async () => {
        await this.status.refresh();
        const reason = objection?.();
        if (reason) {
          throw new Failure(reason, 409, 'unsafe_change');
        }
        return true;
      },
      done: async () => {
        await Promise.all([this.status.refresh(), this.session.registry.refresh()]);
        form?.reset();
        return result;
      },
    });
  }

  /**
   * reminder says that an upgrade is due, if every node knows a higher level.
   * @param {Status} status
   */
  reminder({level, nodes}) {
    const known = Math.min(...nodes.map(({maxLevel}) => maxLevel ?? 0));
    return level !== undefined && known > level && note({
      key: 'upgrade',
      title: 'An upgrade is due.',
      text: `The cluster is at level ${level}, and every node knows level ${known}.`,
      buttons: this.session.changesCluster && html`
        <button data-do="upgrade" value="${known}" ${blockedIf(this.action.busy)}>Upgrade to level ${known}</button>`,
    });
  }

  /** @param {Status} status */
  render({level, nodes}) {
    const canChange = this.session.changesCluster && (level ?? 0) >= 2;
    const reply = this.question ? confirmation({...this.question, blocked: this.action.busy}) : outcome(this.action);
    const isOfCity = (this.question?.change ?? this.action.order)?.path.startsWith('/v1/cities/');

    return html`
      <section class="topology" data-key="topology">
        <div class="head"><h2 tabindex="-1">Nodes and cities</h2><b>${level && `Level ${level}`}</b></div>
        <div class="lists">
          <div>
            <ul aria-label="Nodes">${nodes.map((node) => this.#node(node, canChange))}</ul>
            ${canChange && (this.moving ? this.#moveForm() : this.#addForm())}
            <div>${!isOfCity && reply}</div>
          </div>
          <div>
            <div>${loaded(this.session.registry, 'the cities', cityList)}</div>
            ${canChange && this.#cityForm()}
            <div>${isOfCity && reply}</div>
          </div>
        </div>
        ${level === 1 && html`<p class="soft">Nodes and cities can change from level 2 on.</p>`}
      </section>`;
  }

  /**
   * @param {NodeStatus} node
   * @param {boolean} canChange
   */
  #node({id, address, phase}, canChange) {
    const blocked = blockedIf(this.action.busy || phase === 'leaving');
    return html`
      <li data-key="site ${id || address}">
        <p><b>${id}</b> ${address} ${phase && phase !== 'joined' && html`<small class="tag">${phase}</small>`}</p>
        ${canChange && html`
          <button class="quiet" data-do="askAddress" value="${id}" aria-label="Move ${id}" ${blocked}>Move</button>
          <button class="quiet" data-do="removeNode" value="${id}" aria-label="Remove ${id}"
            ${blocked}>Remove</button>`}
      </li>`;
  }

  #addForm() {
    return html`
      <form data-submit="addNode" data-key="add">
        ${field('New node', 'node', html`pattern=" *[A-Za-z].*" title="An ID that begins with a letter, as in n4"`)}
        ${field('Its address, as HOST:PORT', 'address')}
        <p><button ${blockedIf(this.action.busy)}>Add the node</button></p>
      </form>`;
  }

  #moveForm() {
    return html`
      <form data-submit="moveNode" data-key="move ${this.moving}">
        ${field(`Stop ${this.moving} first. Its new address, as HOST:PORT`, 'address', html`autofocus`)}
        <p>
          <button ${blockedIf(this.action.busy)}>Move it</button>
          <button type="button" class="quiet" data-do="askAddress" value="">Close</button>
        </p>
      </form>`;
  }

  #cityForm() {
    return html`
      <form data-submit="putCity" data-key="city">
        ${field('Three letters', 'city', html`pattern=" *[A-Za-z]{3} *" title="Three letters, as in VAN"`)}
        ${field('Name of the city', 'title')}
        <p><button ${blockedIf(this.action.busy)}>Add or rename the city</button></p>
      </form>`;
  }
}

/** @param {{cities: {city: string, name: string}[]}} registry */
function cityList({cities}) {
  const items = cities.map(({city, name}) => html`<li><p><b>${city}</b> ${name}</p></li>`);
  return html`<ul aria-label="Cities">${items}</ul>`;
}

/**
 * @param {string} label
 * @param {string} name
 * @param {import('../common/markup.js').Markup} [attributes]
 */
function field(label, name, attributes) {
  return html`
    <label>
      <span class="lab">${label}</span>
      <input name="${name}" required autocomplete="off" spellcheck="false" ${attributes}>
    </label>`;
}

/**
 * @param {HTMLFormElement} form
 * @param {string} name
 */
function typed(form, name) {
  return String(new FormData(form).get(name)).trim();
}

/** @param {string} id */
function nodePath(id) {
  return `/v1/cluster/nodes/${encodeURIComponent(id)}`;
}
