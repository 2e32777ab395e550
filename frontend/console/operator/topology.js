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
    unblockForm: () => this.action.unblock(),
  };

  /**
   * @param {import('../common/session.js').Session} session
   * @param {import('../common/load.js').Load<boolean, Status>} status
   */
  constructor(session, status) {
    this.session = session;
    this.status = status;
    this.action = new Action(session, 'topology');
  }

  /** @param {string} level */
  #askUpgrade(level) {
    this.question = {
      title: `Raise the feature level to ${level}?`,
      text: `This cannot be undone. Servers that do not support level ${level} cannot run in the cluster afterwards. ` +
        'Older versions of demsctl cannot verify the backups that they save.',
      yes: 'Upgrade permanently',
      change: {
        what: 'Upgrading the cluster',
        method: 'POST',
        path: `/v1/cluster/upgrade?to=${level}`,
        result: {title: 'Cluster upgraded.', text: `It is now at feature level ${level}.`},
      },
    };
  }

  /** @param {HTMLFormElement} form */
  #addNode(form) {
    const id = typed(form, 'node').toLowerCase();
    const address = typed(form, 'address');
    const text =
      `Start it at ${address} with an empty data directory. In --peers, list the new node and all current members.`;
    return this.#send({
      what: `Adding ${id}`,
      method: 'PUT',
      path: nodePath(id),
      body: {address},
      objection: () => { // the same request would move a member
        const taken = this.#nodes.find((node) => node.id === id && node.address !== address);
        return taken && `The ID ${id} is taken by the node at ${taken.address}.`;
      },
      result: {title: `${id} can now join the cluster.`, text},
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
      objection: () => (this.#nodes.some((node) => node.id === id) ? undefined : `${id} has since been removed.`),
      result: {
        title: `${id} now has the address ${address}.`,
        text: 'Start it at that address with its existing data directory.',
      },
    });

    if (this.action.state === 'done') {
      this.moving = '';
    }
  }

  /** @param {string} id */
  #askRemoval(id) {
    const voters = this.#nodes.filter((node) => node.id !== id && node.suffrage === 'voter');
    const healthy = voters.filter(({state}) => state === 'healthy').length;
    const risk = (healthy - 1) * 2 > voters.length ? '' : ' The cluster will then be unable to survive a node failure.';
    this.question = {
      title: `Remove ${id}?`,
      text: 'The node will stop and keep its data directory. Its ID can never be used again. That leaves ' +
        `${count(voters.length, 'voting member')}, ${healthy} of them healthy.${risk}`,
      yes: `Remove ${id} permanently`,
      change: {
        what: `Removing ${id}`,
        method: 'DELETE',
        path: nodePath(id),
        result: {title: `${id} is being removed.`, text: 'It stays in the list until it has left the cluster.'},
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
      text: former ? `Its code will still be ${city}.` : 'A city cannot be removed, and its code cannot be changed.',
      yes: former ? `Rename ${city}` : `Add ${city}`,
      change: {
        what: `Saving ${name}`,
        method: 'PUT',
        path: `/v1/cities/${encodeURIComponent(city)}`,
        body: {name},
        result: {title: `Saved ${city} as ${name}.`},
      },
    };
  }

  get #nodes() {
    return this.status.value?.nodes ?? [];
  }

  /**
   * send never retries, because a retry could undo what another operator has done since.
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
   * reminder offers an upgrade if every node knows a higher level, and says when the cluster will raise itself.
   * @param {Status} status
   */
  reminder({level, raise, nodes}) {
    const known = Math.min(...nodes.map(({maxLevel}) => maxLevel ?? 0));
    const isAvailable = level !== undefined && known > level && !raise?.obstacles?.some(blocksOperator);
    return (isAvailable || raise) && note({
      key: 'upgrade',
      title: isAvailable ? 'An upgrade is available.' : 'An upgrade is waiting.',
      text: `The cluster is at feature level ${level}${isAvailable ? `, but every node supports level ${known}` : ''}.`,
      details: raise && html`${plannedRaise(raise)}${closingsOf(raise)}`,
      buttons: isAvailable && this.session.changesCluster && html`
        <button data-do="upgrade" value="${known}" ${blockedIf(this.action.busy)}>Upgrade to level ${known}</button>`,
    });
  }

  /** @param {Status} status */
  render({level, nodes}) {
    const canChange = this.session.changesCluster;
    const question = this.question && confirmation({...this.question, blocked: this.action.busy});
    const reply = [question, (!question || this.action.isInDoubt) && outcome(this.action)];
    const isOfCity = (this.question?.change ?? this.action.order)?.path.startsWith('/v1/cities/');

    return html`
      <section class="topology" data-key="topology">
        <div class="head"><h2 tabindex="-1">Nodes and cities</h2><b>${level && `Feature level ${level}`}</b></div>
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
        ${field('New node ID', 'node', html`pattern=" *[A-Za-z].*" title="Must start with a letter, such as n4"`)}
        ${field('Address (HOST:PORT)', 'address')}
        <p><button ${blockedIf(this.action.busy)}>Add the node</button></p>
      </form>`;
  }

  #moveForm() {
    return html`
      <form data-submit="moveNode" data-key="move ${this.moving}">
        ${field(`Stop ${this.moving} first, then enter its new address (HOST:PORT)`, 'address', html`autofocus`)}
        <p>
          <button ${blockedIf(this.action.busy)}>Change the address</button>
          <button type="button" class="quiet" data-do="askAddress" value="">Close</button>
        </p>
      </form>`;
  }

  #cityForm() {
    return html`
      <form data-submit="putCity" data-key="city">
        ${field('City code', 'city', html`pattern=" *[A-Za-z]{3} *" title="Three letters, such as VAN"`)}
        ${field('City name', 'title')}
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

/**
 * blocksOperator reports whether an obstacle also prevents a raise by hand.
 * @param {{code: string}} obstacle
 */
function blocksOperator({code}) {
  return code !== 'held_back' && code !== 'not_counting';
}

/**
 * plannedRaise shows when the cluster raises itself, in the viewer's time zone, or what postpones that.
 * @param {import('./compare.js').PlannedRaise} raise
 */
function plannedRaise({level, at, obstacles = []}) {
  if (at) {
    const when = new Date(at).toLocaleString('en-GB', {dateStyle: 'long', timeStyle: 'short'});
    return html`
      <p>It raises itself to level ${level} on <time datetime="${at}">${when}</time>.
        After that, it cannot be downgraded.</p>`;
  }
  return html`
    <p>The automatic raise to level ${level} is postponed:</p>
    <ul aria-label="Obstacles">${obstacles.map(({detail}) => html`<li>${detail}</li>`)}</ul>`;
}

/**
 * closingsOf lists the past events whose sales the raise will close.
 * @param {import('./compare.js').PlannedRaise} raise
 */
function closingsOf({closings}) {
  const {events, more} = closings ?? {events: []};
  return Boolean(events.length > 0 || more) && html`
    <p>The raise closes the sales of events with custom IDs that are over. To keep one on sale, correct its date.</p>
    <ul aria-label="Events whose sales close">
      ${events.map(({event, title, date}) => html`<li>${event} <bdi>${title}</bdi> (${date})</li>`)}
      ${more && html`<li>There may be more.</li>`}
    </ul>`;
}
