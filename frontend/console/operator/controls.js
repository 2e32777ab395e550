// The operator's controls of the cluster.

import {Action} from '../common/action.js';
import {endsWithChecksum} from '../common/checksum.js';
import {download} from '../common/download.js';
import {html} from '../common/markup.js';
import {blockedIf, choices, confirmation, outcome} from '../common/parts.js';
import {Sample} from './sample.js';

const faults = {
  'wrong-results': 'wrong results',
  'wrong-state': 'altered data',
  'slow': 'slow responses',
  'mute': 'no responses',
};

export class Controls {
  /** @type {Record<string, string>} what to act on, and how to break it */
  chosen = {node: '', fault: 'wrong-results'};
  isConfirming = false;

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    choose: (input) => {
      this.chosen[input.name] = input.value;
      this.isConfirming = false;
    },
    lie: (button) => this.#break(button.value || this.chosen.fault),
    mend: () => this.#send('Clearing the faults', 'All injected faults have been cleared.', 'DELETE', '/v1/faults'),
    sample: () => (this.sample.isRunning ? this.sample.stop() : this.sample.start()),
    lead: () => {
      const {node} = this.chosen;
      return this.#send(`Making ${node} the leader`,
        `${node} is now the leader.`, 'POST', '/v1/cluster/leader', {to: node});
    },
    replace: () => {
      this.isConfirming = true;
    },
    keep: () => {
      this.isConfirming = false;
    },
    confirm: () => {
      const {node} = this.chosen;
      this.isConfirming = false;
      return this.#send(`Replacing ${node}`, `${node} is being replaced.`, 'POST', `/v1/cluster/nodes/${node}/replace`);
    },
    backup: () => this.action.send({
      what: 'Saving a backup',
      method: 'GET',
      path: '/v1/snapshot',
      as: backupOf,
      once: true,
      done: (content) => ({title: `Saved as ${saveBackup(content)}.`}),
    }),
    dismiss: () => this.action.dismiss(),
    unblockForm: () => this.action.unblock(),
  };

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.action = new Action(session, 'controls');
    this.sample = new Sample(session);
  }

  /**
   * follow chooses a node if none is chosen, or the chosen one has left.
   * @param {import('../common/types.js').NodeStatus[]} nodes
   * @param {string} leader
   */
  follow(nodes, leader) {
    if (!nodes.some(({id}) => id && id === this.chosen.node)) {
      const follower = nodes.find(({id, state}) => state === 'healthy' && id !== leader);
      this.chosen.node = (follower ?? nodes[0]).id;
      this.isConfirming = false;
    }
  }

  /** @param {string} kind */
  async #break(kind) {
    const {node} = this.chosen;
    const result = `Fault injected into ${node}. You will see its effect on the next requests.`;
    await this.#send(`Injecting a fault into ${node}`, result, 'POST', '/v1/faults', {node, kind});
    if (this.action.state === 'done') {
      this.sample.start();
    }
  }

  /**
   * @param {string} what
   * @param {string} result
   * @param {string} method
   * @param {string} path
   * @param {object} [body]
   */
  #send(what, result, method, path, body) {
    return this.action.send({what, method, path, body, once: true, done: () => ({title: result})});
  }

  /** drillButtons renders the buttons that start a drill, which are shown above its steps. */
  drillButtons() {
    return html`
      ${this.session.runsDrills && html`
        <button class="main" data-do="lie" value="wrong-results"
          ${blockedIf(this.action.busy)}>Make ${this.chosen.node} lie</button>`}
      ${this.sample.isPossible && html`
        <button data-do="sample">${this.sample.isRunning ? 'Stop sample bookings' : 'Send sample bookings'}</button>`}`;
  }

  /** @param {import('./compare.js').Status} status */
  render({nodes, leader}) {
    const {node} = this.chosen;
    const names = Object.fromEntries(nodes.map(({id}) => [id, id]));
    const others = nodes.filter(({id, state}) => id !== node && state === 'healthy').length;
    const leads = node === leader && html`<button data-do="lead" disabled>${node} is the leader</button>`;
    return html`
      <section>
        <div class="head">
          <h2 tabindex="-1">Manage node</h2>
          <span class="pick" role="radiogroup" aria-label="Node">${choices('node', names, node, 'choose')}</span>
        </div>
        <div class="acts">
          ${outcome(this.action)}
          <div>
            <p>Changing the leader delays writes by a few milliseconds, but none fail.</p>
            ${leads || this.#button('lead', `Make ${node} the leader`)}
          </div>
          <div>
            <p>Replacing wipes the node and gives it a fresh copy of the data. The other nodes keep running.</p>
            ${this.#button('replace', `Replace ${node}`)}
          </div>
          ${this.isConfirming && confirmation({
            title: `Wipe the data on ${node}?`,
            text: `Healthy nodes until it is back: ${others} of ${nodes.length}.`,
            yes: `Wipe and replace ${node}`,
            blocked: this.action.busy,
          })}
          ${this.session.runsDrills && this.#drills()}
          <div>
            <p>A backup contains all data, as confirmed by a majority of the nodes.</p>
            ${this.#button('backup', 'Save a backup')}
          </div>
        </div>
      </section>`;
  }

  #drills() {
    const options = Object.entries(faults).map(([kind, words]) => html`
      <option value="${kind}" ${kind === this.chosen.fault && html`selected`}>Drill: ${words}</option>`);
    return html`
      <div>
        <select name="fault" aria-label="Fault to inject" data-change="choose">${options}</select>
        ${this.#button('lie', `Inject into ${this.chosen.node}`)}
      </div>
      <div><p>Stop all drills.</p>${this.#button('mend', 'Clear all faults')}</div>`;
  }

  /**
   * @param {string} handler
   * @param {string} words
   */
  #button(handler, words) {
    return html`<button data-do="${handler}" ${blockedIf(this.action.busy)}>${words}</button>`;
  }
}

/**
 * saveBackup has the browser save a backup, and returns the name of the file.
 * @param {Blob} content
 */
function saveBackup(content) {
  const name = `dems-${new Date().toISOString().slice(0, 19).replaceAll(':', '')}.backup`;
  download(name, content);
  return name;
}

/** @param {Response} response */
async function backupOf(response) {
  const content = await response.blob();
  if (!await endsWithChecksum(content)) {
    throw new Error('the checksum is wrong');
  }
  return content;
}
