// The replacement of a wrong node as a story in five steps. In reality it takes about a second, so
// it is shown slowly, and never ahead of what has really happened.

const beat = 1500;
const farewell = 6000; // how long the end stays

/** @typedef {import('../common/types.js').Incident} Incident */
/** @typedef {(cast: {node: string, incarnation: number, others: string}) => string} Line */

/**
 * @typedef {object} Story What happened to one incarnation of a node, or an incident that stands alone.
 * @property {string} key
 * @property {string} node
 * @property {number} incarnation
 * @property {Incident[]} incidents
 * @property {number[]} times when each step happened, in milliseconds
 * @property {number} end the last step
 */

/** stepOf names the steps. */
export const stepOf = {lie: 0, outvoted: 1, convicted: 2, emptied: 3, back: 4};

/**
 * steps are the five parts of the story, with a sentence for somebody who has never seen it.
 * @type {{name: string, look: string, say: Line, why: Line}[]}
 */
export const steps = [
  {
    name: 'Wrong result', look: 'odd',
    say: ({node}) => `${node} returns a wrong result.`,
    why: ({others}) => `${others} agree on a different result. ` +
      'The majority wins, so the client got the correct result.',
  },
  {
    name: 'Outvoted', look: 'odd',
    say: ({node}) => `${node} is outvoted.`,
    why: () => 'Every result is compared. One wrong result could be a glitch, ' +
      'but three in a row point to a faulty node.',
  },
  {
    name: 'Convicted', look: 'guilty',
    say: ({node}) => `${node} is convicted.`,
    why: ({others}) => `${others} checked their own records and confirmed that it was wrong. ` +
      `Its results no longer count.`,
  },
  {
    name: 'Wiped', look: 'out',
    say: ({node}) => `${node} is wiped.`,
    why: ({others}) => `None of its data can be trusted. ${others} keep handling requests, ` +
      `so clients are not affected.`,
  },
  {
    name: 'Rejoined', look: 'ok',
    say: ({node, incarnation}) => `${node} is back, as incarnation ${incarnation + 1}.`,
    why: () => 'It got a fresh copy of the data, which was verified before it rejoined. All of this was automatic.',
  },
];

/** @type {Record<string, number>} the step that a kind of incident reaches */
const reaches = {
  accusation: stepOf.outvoted,
  verdict: stepOf.outvoted,
  conviction: stepOf.convicted,
  recovery: stepOf.convicted,
  removal: stepOf.emptied,
  quarantine: stepOf.emptied,
  readdition: stepOf.back,
};

/**
 * isByOperator reports whether an operator requested a node's replacement. Only the recorded cause shows that.
 * @param {Incident} conviction
 */
export const isByOperator = (conviction) => conviction.detail === 'asked for by an operator';

/**
 * isByVoters reports whether the other nodes convicted a node of wrong results. Every other automatic conviction
 * records the node that requested it.
 * @param {Incident} conviction
 */
export const isByVoters = (conviction) => !conviction.by && !isByOperator(conviction);

/**
 * tell groups incidents into stories. The one that began last comes first.
 * @param {Incident[]} incidents
 */
export function tell(incidents) {
  /** @type {Map<string, Story>} */
  const stories = new Map();
  for (const incident of incidents) {
    const {kind, node, time, sequence} = incident;
    const incarnation = incident.incarnation - (kind === 'readdition' ? 1 : 0);

    // A recovery with evidence ends a conviction. One without says only that a silent node answers again.
    const isPart = kind === 'recovery' ? Boolean(incident.expected) : kind in reaches;
    const key = isPart ? `${node}/${incarnation}` : `${sequence}/${kind}/${node}`;
    const story = stories.get(key) ?? {key, node, incarnation, incidents: [], times: [], end: stepOf.back};
    stories.set(key, story);

    story.incidents.push(incident);
    if (isPart) {
      story.times[reaches[kind]] ??= Date.parse(time);
      story.end = kind === 'quarantine' || kind === 'recovery' ? reaches[kind] : stepOf.back;
    }
  }

  const began = (/** @type {Story} */ story) => Date.parse(story.incidents[0].time);
  return [...stories.values()].reverse().sort((a, b) => began(b) - began(a));
}

/** Player shows a story step by step. */
export class Player {
  /** @type {Story | undefined} */
  story = undefined;
  /** step is what is shown of the story; -1 is nothing. */
  step = -1;
  /** held is true while the user has paused the story. */
  held = false;
  #since = 0;

  /** shown is the story that is on the screen. */
  get shown() {
    return this.step >= 0 ? this.story : undefined;
  }

  /**
   * follow continues a story, or begins a new one.
   * @param {Story} story
   * @param {number} now
   */
  follow(story, now) {
    if (this.story?.key !== story.key) {
      this.step = stepOf.lie;
      this.held = false;
      this.#since = now;
    }
    this.story = story;
  }

  /**
   * advance goes on by a step if it is time and the step has happened.
   * @param {number} now
   */
  advance(now) {
    if (!this.shown || this.held) {
      return;
    }

    const isLast = this.step >= this.shown.end;
    if (isLast && now - this.#since >= farewell) {
      this.step = -1;
    } else if (!isLast && now - this.#since >= beat && this.step + 1 < this.shown.times.length) {
      this.step++;
      this.#since = now;
    }
  }
}
