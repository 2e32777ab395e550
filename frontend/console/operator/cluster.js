// The operator's view: every node's results side by side, and the replacement of a wrong one.

import {abreast, compare, isSilent} from './compare.js';
import {Controls} from './controls.js';
import {Failure} from '../common/failure.js';
import {incidentList} from './incidents.js';
import {Load, always} from '../common/load.js';
import {loom} from './loom.js';
import {changed, html} from '../common/markup.js';
import {measure, sparks} from './meter.js';
import {loaded} from '../common/parts.js';
import {isByVoters, Player, stepOf, steps, tell} from './story.js';
import {Tape} from './tape.js';
import {repeat} from '../common/time.js';
import {Topology} from './topology.js';
import {list} from '../common/words.js';
import {paces} from '../common/polling.js';

/** @typedef {import('./compare.js').Status} Status */
/** @typedef {import('./compare.js').Troubled} Troubled */
/** @typedef {import('../common/types.js').NodeStatus} NodeStatus */

/**
 * @typedef {object} History
 * @property {import('../common/types.js').Incident[]} incidents
 * @property {import('./story.js').Story[]} stories
 * @property {number} seen the sequence of the last incident from before the view was opened
 */

export class ClusterView {
  title = 'Cluster';
  player = new Player();

  /** @type {Load<boolean, Status>} */
  status = new Load(always, (_, signal, previous) => this.#loadStatus(signal, previous));
  /** @type {Load<boolean, History>} */
  history = new Load(always, (_, signal, previous) => this.#loadHistory(signal, previous));
  /** @type {Load<boolean, import('./meter.js').Meter>} */
  meter = new Load(always, async (_, signal, previous) => {
    const metrics = await this.session.api.ask('GET', '/metrics', {signal, as: 'text'});
    return measure(metrics, performance.now(), previous);
  });

  /** @param {import('../common/session.js').Session} session */
  constructor(session) {
    this.session = session;
    this.tape = new Tape(session.api, () => this.player.held);
    this.controls = new Controls(session);
    this.topology = new Topology(session, this.status);

    // Both parts have a confirmation and an outcome. A button belongs to the part in which it stands.
    const shared = (/** @type {string} */ name) => (/** @type {Element} */ button) => {
      const part = button.closest('.topology') ? this.topology : this.controls;
      return part.handlers[name](button);
    };
    const closing = (/** @type {string} */ name) => (/** @type {Element} */ button) => {
      button.closest('section')?.querySelector('h2')?.focus({preventScroll: true}); // the button will disappear
      return shared(name)(button);
    };

    /** @type {import('../common/types.js').Handlers} */
    this.handlers = {
      ...this.controls.handlers,
      ...this.topology.handlers,
      confirm: shared('confirm'),
      keep: closing('keep'),
      dismiss: closing('dismiss'),
      unblockForm: closing('unblockForm'),
      step: (button) => {
        this.player.held = true;
        this.player.step = Number(button.value);
      },
      pause: () => {
        this.player.held = !this.player.held;
      },
    };
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.player = new Player();
    this.status.watch(paces.cluster, signal);
    this.history.watch(paces.cluster, signal);
    this.meter.watch(paces.rate, signal);
    this.tape.watch(signal);
    repeat(250, signal, () => this.#play());
    signal.addEventListener('abort', () => this.controls.sample.stop());
  }

  /** columns returns what is shown of each node. */
  columns() {
    return this.status.value ? compare(this.status.value, this.tape.rows, this.player) : [];
  }

  /**
   * @param {AbortSignal} signal
   * @param {Status} [previous]
   */
  async #loadStatus(signal, previous) {
    /** @type {Partial<Status> & {leader: string, frontEnds?: Troubled[]} & Troubled} */
    const status = await this.session.api.get('/v1/cluster', {}, signal);
    const {nodes, leader, level, raise, notes, frontEnds = [], problems: own} = status;
    if (!nodes?.length) {
      throw new Failure('This front end has not reached any node yet.', 503, 'unavailable');
    }

    this.controls.follow(nodes, leader);
    document.documentElement.style.setProperty('--nodes', String(nodes.length));
    const others = own ? [...frontEnds, {id: 'Cluster', problems: own}] : frontEnds;
    return {nodes, leader, level, raise, notes, others, abreast: abreast(nodes, previous?.abreast)};
  }

  /**
   * @param {AbortSignal} signal
   * @param {History} [previous]
   */
  async #loadHistory(signal, previous) {
    const known = previous?.incidents ?? [];
    const last = known.at(-1)?.sequence ?? 0;
    const page = await this.session.api.get('/v1/incidents', {from: last + 1}, signal);
    const incidents = known.concat(page.incidents ?? []);
    return {incidents, stories: tell(incidents), seen: previous?.seen ?? incidents.at(-1)?.sequence ?? 0};
  }

  /** play tells the story of the last node that was convicted while the view was open. */
  #play() {
    /** @type {History} */
    const {incidents, stories, seen} = this.history.value ?? {incidents: [], stories: [], seen: 0};
    const conviction = incidents.filter(({kind, sequence}) => kind === 'conviction' && sequence > seen).at(-1);
    const story = conviction && stories.find((one) => one.incidents.includes(conviction));
    // The story's steps are about wrong results, so no other replacement is played.
    if (conviction && isByVoters(conviction) && story?.times[stepOf.outvoted]) {
      this.player.follow(story, performance.now());
    }

    this.player.advance(performance.now());
    changed();
  }

  render() {
    const status = this.status.value;
    if (!status) {
      return html`<h1>Cluster</h1>${loaded(this.status, 'the nodes', () => '')}`;
    }

    const columns = this.columns();
    return html`
      ${this.#headline(status, columns)}
      <div class="two">
        <div>
          <div>${this.#stage()}${problems(status)}${remarks(status)}${this.topology.reminder(status)}</div>
          <div>${loom(columns, status.leader, this.tape)}</div>
          ${this.topology.render(status)}
        </div>
        <div class="side">
          ${this.#noticed(status.nodes)}
          <section>
            <div class="head"><h2>Incidents</h2></div>
            ${loaded(this.history, 'the incidents', ({stories}) => incidentList(stories))}
          </section>
          ${this.session.changesCluster && this.controls.render(status)}
        </div>
      </div>`;
  }

  /**
   * @param {Status} status
   * @param {import('./compare.js').Column[]} columns
   */
  #headline({nodes, others}, columns) {
    const [say, why] = this.#news(nodes) ?? condition(nodes, columns, others);
    const {wrong, failed} = this.meter.value ?? {};
    return html`
      <div class="say">
        <div aria-live="polite"><h1>${say}</h1><p>${why}</p></div>
        <dl>
          <div><dt>wrong results outvoted</dt><dd>${wrong?.toLocaleString('en') ?? '–'}</dd></div>
          <div>
            <dt>failed requests</dt><dd class="${failed ? 'bad' : ''}">${failed?.toLocaleString('en') ?? '–'}</dd>
          </div>
        </dl>
      </div>`;
  }

  /**
   * news returns a headline and its explanation if something matters more than the condition of single nodes.
   * @param {NodeStatus[]} nodes
   */
  #news(nodes) {
    const {failure} = this.status;
    const {shown, step} = this.player;
    const stale = 'This page shows the last status that it reported.';

    if (failure && (failure.code || !failure.isOutage)) {
      return ['This front end did not return the cluster status.', `${failure.message} ${stale}`];
    }
    if (failure) {
      return ['This front end is not responding.', `${stale} Clients can use another front end.`];
    }

    const survivors = nodes.filter((node) => node.problems?.some(({code}) => code === 'survivor'));
    if (survivors.length > 0) {
      const advice = 'Start them with their original data directories or, if those are lost, run demsd recover.';
      return [
        `Do not delete the data on ${names(survivors)}.`,
        `Too many of the other nodes have no data, so there is no majority. ${advice}`,
      ];
    }

    const stuck = nodes.filter((node) => node.problems?.some(({code}) => code === 'stuck'));
    if (stuck.length > 0 && !hasMajority(nodes)) {
      const advice = `Do not delete any data directory. Follow the advice shown below for ${names(stuck)}.`;
      return ['A bug has stopped the cluster.', advice];
    }

    if (!hasMajority(nodes)) {
      return [
        'The cluster has no majority and cannot respond.',
        'Requests are delayed or rejected, so that no client gets an unconfirmed result. ' +
          'The cluster resumes automatically when a majority of the nodes is back.',
      ];
    }
    if (shown) {
      const cast = {...shown, others: names(membersOf(nodes).filter(({id}) => id !== shown.node))};
      return [steps[step].say(cast), steps[step].why(cast)];
    }

    const keepers = nodes.filter((node) => node.problems?.some(({code}) => code === 'rolled_back'));
    if (keepers.length > 0) {
      const advice = `Run demsd recover to retrieve the operations from ${names(keepers)}.`;
      return ['Acknowledged operations were lost.', `Data directories were rolled back to an earlier state. ${advice}`];
    }
    return undefined;
  }

  #stage() {
    const {story, shown, step, held} = this.player;
    const seconds = shown ? (shown.times[stepOf.back] - shown.times[stepOf.outvoted]) / 1000 : 0;
    const took = seconds > 0 && `Shown in slow motion. All of this actually took ${seconds.toFixed(2)} s.`;
    return html`
      <div class="stage">
        <p>${took || 'What happens when a node returns wrong results:'}</p>
        <p class="do">${this.controls.drillButtons()}<button data-do="pause">${held ? 'Resume' : 'Pause'}</button></p>
      </div>
      <ol class="story">${steps.map(({name, look}, index) => html`
        <li class="${index <= step && 'done'} ${look}">
          <button data-do="step" value="${index}" ${!story?.times[Math.max(index, stepOf.outvoted)] && html`disabled`}
            ${step === index && html`aria-current="step"`}>${name}</button>
        </li>`)}</ol>`;
  }

  /** @param {NodeStatus[]} nodes */
  #noticed(nodes) {
    const fails = this.meter.value?.failures.some(Boolean) || !hasMajority(nodes);
    return html`
      <section>
        <div class="head">
          <h2>Impact on clients</h2>
          <b>${this.meter.state === 'loaded' && (fails ? 'Requests fail' : 'None')}</b>
        </div>
        ${loaded(this.meter, 'the metrics', sparks)}
      </section>`;
  }
}

/** @param {{id: string}[]} nodes */
function names(nodes) {
  return list(nodes.map(({id}) => id));
}

/** @param {NodeStatus} node */
function isAway(node) {
  return isSilent(node) || node.state === 'replacing';
}

/** @param {NodeStatus[]} nodes */
function hasMajority(nodes) {
  const members = membersOf(nodes);
  return members.filter(isAway).length * 2 < members.length;
}

/**
 * membersOf leaves out the nodes that are being added, which count for no majority yet.
 * @param {NodeStatus[]} nodes
 */
function membersOf(nodes) {
  return nodes.filter(({phase}) => phase !== 'joining');
}

/**
 * condition returns a headline about the nodes that most need attention, and its explanation.
 * @param {NodeStatus[]} nodes
 * @param {import('./compare.js').Column[]} columns
 * @param {Troubled[]} others
 */
function condition(nodes, columns, others) {
  const healthy = nodes.filter(({state}) => state === 'healthy');
  const goOn = `${names(healthy)} ${healthy.length === 1 ? 'is' : 'are'} still running.`;
  const rest = healthy.length * 2 > membersOf(nodes).length ? goOn : 'The healthy nodes do not form a majority.';

  const banned = nodes.find(({state, suffrage}) => state === 'incorrect' && suffrage === 'none');
  if (banned) {
    const advice =
      'Find the cause, then replace the node. It will get a fresh copy of the data and rejoin the cluster.';
    return [`${banned.id} has been excluded.`, `It returned wrong results too often. ${rest} ${advice}`];
  }

  const away = membersOf(nodes).find((node) => isAway(node) && node.phase !== 'leaving');
  if (away) {
    return [`${away.id} is unavailable.`, `${rest} When ${away.id} is back, it will catch up automatically.`];
  }

  const odd = columns.filter(({look}) => look === 'odd' || look === 'guilty');
  if (odd.length > 0) {
    return [
      `${names(odd)} disagreed with the majority.`,
      'Clients only get results that a majority of the nodes agrees on.',
    ];
  }

  const joining = nodes.find(({phase}) => phase === 'joining');
  if (joining) {
    const next = isSilent(joining) ? `Start it at ${joining.address}, or remove it.` : 'It becomes a voting member ' +
      'once its data has been verified.';
    return [`${joining.id} is being added.`, `${rest} ${next}`];
  }

  const leaving = nodes.find(({phase}) => phase === 'leaving');
  if (leaving) {
    return [
      `${leaving.id} is being removed.`,
      'If it is the leader, it hands over first. Then it stops, and its data directory is kept.',
    ];
  }

  const troubled = nodes.filter((node) => node.problems?.length || node.state !== 'healthy');
  if (troubled.length > 0) {
    return [
      `${names(troubled)} ${troubled.length === 1 ? 'needs' : 'need'} attention.`,
      `${rest} See below for the cause.`,
    ];
  }

  if (others.length > 0) {
    return ['The servers need attention.', `${rest} See below for the cause.`];
  }

  if (nodes.length === 1) {
    return [`${nodes[0].id} is the only node.`, 'No other node checks its results or keeps a copy of its data.'];
  }
  return [
    `All ${nodes.length} nodes agree.`,
    `Every request is processed ${nodes.length} times, by ${names(nodes)}. ` +
      'Clients get the result that the majority agrees on.',
  ];
}

/** @param {Status} status */
function problems({nodes, others}) {
  const items = [...nodes, ...others].flatMap((node) => (node.problems ?? []).map(({code, detail}) => html`
    <li><b>${node.id || node.address}</b> <span>${detail} <span class="id">${code}</span></span></li>`));
  return items.length > 0 && html`<ul class="note problems" data-key="problems" aria-label="Problems">${items}</ul>`;
}

/** @param {Status} status */
function remarks({notes = []}) {
  const items = notes.map((text) => html`<li><p>${text}</p></li>`);
  return items.length > 0 && html`<ul class="note advice" data-key="notes" aria-label="Notes">${items}</ul>`;
}
