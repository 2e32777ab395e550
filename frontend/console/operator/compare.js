// The words and pattern of each node. The legend promises "same pattern, same content". So all patterns come from one
// moment of the log, and a node of which nothing is known at that moment has none.

import {stepOf, steps} from './story.js';
import {differs, isUnanimous} from './tape.js';

/** voteLifetime is for how many milliseconds a vote counts as current. */
const voteLifetime = 2000;

/** @type {Record<string, string>} */
const verdicts = {ok: '= matches', odd: '≠ differs', guilty: 'Convicted', out: 'Wiped'};

/** @typedef {import('../common/types.js').NodeStatus} NodeStatus */

/** @typedef {Pick<NodeStatus, 'id' | 'address' | 'problems'>} Troubled */

/**
 * @typedef {object} PlannedRaise When the cluster raises its feature level automatically, or why it doesn't.
 * @property {number} level
 * @property {string} [at] only if there are no obstacles
 * @property {{code: string, server: string, detail: string}[]} [obstacles]
 * @property {{events: {event: string, title?: string, date: string}[], more?: boolean}} [closings]
 */

/**
 * @typedef {object} Status
 * @property {string} leader
 * @property {number} [level]
 * @property {PlannedRaise} [raise]
 * @property {NodeStatus[]} nodes
 * @property {string[]} [notes] advice that raises no alarm
 * @property {Troubled[]} others the front ends that have problems, and the cluster if it has some as a whole
 * @property {NodeStatus[]} abreast the nodes whose digests can be compared; see the function abreast
 */

/**
 * @typedef {object} Column
 * @property {string} id
 * @property {string} look ok, odd, guilty or out
 * @property {string} verdict
 * @property {string} [pattern] 16 hexadecimal digits or more
 * @property {number} incarnation
 * @property {boolean} [isJoining] it counts for no majority yet
 * @property {{entry: number, of: string, digest: string}} [facts]
 */

/**
 * abreast returns the nodes whose digests can be compared, because they have applied the same log entry. While the
 * healthy nodes are at different entries, it returns last, without the nodes that have since been replaced or removed.
 * @param {NodeStatus[]} nodes
 * @param {NodeStatus[]} last
 */
export function abreast(nodes, last = []) {
  const entries = new Set(nodes.filter(({state}) => state === 'healthy').map(({applied}) => applied));
  if (entries.size > 1) {
    return last.filter((old) => nodes.some(({id, incarnation}) => id === old.id && incarnation === old.incarnation));
  }
  return nodes.filter(({applied}) => entries.has(applied));
}

/**
 * isSilent reports whether a node is unreachable. A node that is down for another reason reports that as a problem.
 * @param {NodeStatus} node
 */
export function isSilent({state, problems}) {
  return state === 'down' && (!problems?.length || problems.some(({code}) => code === 'unreachable'));
}

/**
 * compare returns a column for each node: as it is, or as it was at the step of the story that is shown.
 * @param {Status} status
 * @param {import('./tape.js').Row[]} votes newest first
 * @param {import('./story.js').Player} player
 * @returns {Column[]}
 */
export function compare(status, votes, {shown, step}) {
  const patterns = patternsOf(status, shown ? votes.filter(isUnanimous) : votes);
  const healthy = status.nodes.filter(({state}) => state === 'healthy');
  const common = commonest(healthy.map(({id}) => patterns[id]));
  const columns = status.nodes.map((node) => present(node, patterns[node.id], common));

  return shown && step < stepOf.back ? columns.map((column) => replayed(column, shown, step)) : columns;
}

/**
 * patternsOf returns the digits of each node's pattern. They come from the vote that shows why a node is accused, or
 * else from a recent vote, or else from the digests of the nodes' data.
 * @param {Status} status
 * @param {import('./tape.js').Row[]} votes
 * @returns {Record<string, string | undefined>}
 */
function patternsOf(status, votes) {
  const accused = status.nodes.filter(({state}) => state === 'suspected' || state === 'incorrect');
  const healthy = status.nodes.filter(({state}) => state === 'healthy');
  const complete = votes.filter(({nodes}) => healthy.every(({id}) => id in nodes));
  const vote = complete.find((one) => accused.some(({id}) => differs(one, id))) ??
    complete.find(({received}) => performance.now() - received < voteLifetime);

  if (!vote) {
    return Object.fromEntries(status.abreast.map(({id, digest}) => [id, digest]));
  }
  const answers = Object.entries(vote.nodes);
  return Object.fromEntries(answers.map(([id, {state, results}]) => [id, state.slice(0, 8) + results.slice(0, 8)]));
}

/**
 * commonest returns the pattern of more than half of the nodes that have one.
 * @param {(string | undefined)[]} patterns
 */
function commonest(patterns) {
  const known = patterns.filter(Boolean);
  return known.find((one) => known.filter((other) => other === one).length * 2 > known.length);
}

/**
 * @param {NodeStatus} node
 * @param {string | undefined} pattern
 * @param {string | undefined} common
 * @returns {Column}
 */
function present(node, pattern, common) {
  const {id, incarnation, state} = node;
  const facts = isSilent(node) ? undefined : {entry: node.applied, of: 'data', digest: node.digest};
  const own = {id, incarnation, facts};
  const deviation = pattern === common ? undefined : pattern;

  if (node.phase === 'joining') {
    return {...own, look: 'out', verdict: isSilent(node) ? 'Not started' : 'Joining', isJoining: true};
  }

  switch (state) {
    case 'healthy': {
      const look = deviation ? 'odd' : 'ok';
      return {...own, look, verdict: pattern ? verdicts[look] : 'Responding', pattern};
    }
    case 'suspected':
      return {...own, look: 'odd', verdict: deviation ? verdicts.odd : 'Suspected', pattern: deviation};
    case 'incorrect':
      return {...own, look: 'guilty', verdict: verdicts.guilty, pattern: deviation};
    case 'replacing':
      return {...own, look: 'out', verdict: verdicts.out};
    default:
      return {...own, look: 'out', verdict: isSilent(node) ? 'No response' : 'Not ready'};
  }
}

/**
 * replayed shows a column as it was when a node was found wrong. By now that node has the right data again, so the
 * digests are those of the verdict, as in "results 5f3a…" or "state fad6…".
 * @param {Column} column
 * @param {import('./story.js').Story} story
 * @param {number} step
 * @returns {Column}
 */
function replayed(column, story, step) {
  const isAccused = column.id === story.node;
  const {look} = steps[step];
  const then = isAccused ? {id: column.id, incarnation: story.incarnation, look, verdict: verdicts[look]} : column;
  const verdict = story.incidents.find(({kind}) => kind === 'verdict');
  const [what, digest] = (isAccused ? verdict?.answered : verdict?.expected)?.split(' ') ?? [];
  if (!digest || step === stepOf.emptied || (!isAccused && column.look !== 'ok')) {
    return then;
  }

  const facts = {entry: verdict?.index ?? 0, of: what === 'state' ? 'data' : 'answer', digest};
  return {...then, verdict: verdicts[then.look], pattern: digest, facts};
}
