// A spreadsheet on its way into the cluster: the file, what the manager has said about it, and its preview.

import {asFailure, Failure} from '../common/failure.js';
import {contactMeanings} from './importwords.js';
import {pause} from '../common/time.js';

/** maxFileBytes is the front end's limit. A browser may not read a rejection while it is still sending. */
const maxFileBytes = 8 << 20;

/**
 * settleTime is how many milliseconds a preview waits after a change, because arrow keys select each option in turn.
 */
const settleTime = 200;

/** @typedef {{sheet?: string, row?: number, line?: number}} Place */
/** @typedef {Place & {column?: string, value?: string, cause: string}} Problem */
/** @typedef {{count: number, option?: string, examples: Problem[]}} Problems */
/** @typedef {{name: string, value?: string, why?: string}} Advice */
/**
 * @typedef {{letters: string, heading: string, key: string, meaning: string, contact?: string,
 *   samples: string[]}} Column
 */
/**
 * @typedef {object} PeopleQuestion
 * @property {string} meaning guestName or email
 * @property {{keys: string[], used?: boolean}[]} answers
 * @property {number} [chosen] the index of the manager's answer
 */
/**
 * @typedef {{sheet?: string, rows: number, bookings: boolean, columns: Column[], questions?: PeopleQuestion[]}} Table
 */
/** @typedef {{field: string, before?: string, after?: string}} Field */
/**
 * @typedef {Place & {op: string, eventType?: string, eventID?: string, customerID?: string, seats?: number,
 *   category?: string, orderID?: string, ticketTypes?: (string | null)[], title?: string, date?: string,
 *   startTime?: string}} Row
 */
/** @typedef {Row & {outcome?: string, fields: Field[]}} Change */

/**
 * @typedef {object} Summary
 * @property {Record<string, number>} counts
 * @property {import('./importcontacts.js').Contacts} [contacts]
 * @property {{eventType: string, label?: string}[]} addedTypes
 * @property {{code: string, count: number, examples: (Row & {detail: string})[]}[]} refusals
 */

/**
 * @typedef {object} Reading
 * @property {string} [plan]
 * @property {string} format
 * @property {number} rows
 * @property {string[]} sheets
 * @property {Table[]} tables
 * @property {string[]} notes
 * @property {Problem[]} headerProblems
 * @property {Problems[]} problems
 * @property {Advice[]} advice
 * @property {{arriving: number, first?: string}} [trial] of the advice
 * @property {Change[]} changes
 * @property {import('./audience.js').Reach} [mail] while mail is on
 * @property {{used: number, offered: number}} [accounts] how many guests match an account
 * @property {string} [firstDate]
 * @property {string} [lastDate]
 * @property {number} [over] how many events would be created in the past, or moved there
 * @property {boolean} [unfinished] an interrupted import has left temporary ticket types
 * @property {string} query that has given this preview
 * @property {string[]} guessed the keys of the columns whose meanings are guesses
 */

/** @typedef {Summary & Reading} Preview */
/** @typedef {{preview?: Preview, refusal?: string}} Answer */

/**
 * parameterOf returns the parameter for an answer. The question set-date gives set=date=…, and any whose name begins
 * with only- gives the parameter only.
 * @param {[string, string]} answer
 */
function parameterOf([name, value]) {
  if (name.startsWith('set-')) {
    return ['set', `${name.slice('set-'.length)}=${value}`];
  }
  return [name.startsWith('only-') ? 'only' : name, value];
}

/**
 * contentOf returns a copy of a file, or why it cannot be read.
 * @param {File} file
 */
export async function contentOf(file) {
  if (file.size > maxFileBytes) {
    return `The file is larger than ${maxFileBytes >> 20} MiB. Split it, or import it with the demsctl command.`;
  }

  const bytes = await file.arrayBuffer().catch(() => undefined);
  return bytes ? new Blob([bytes]) : 'It is a folder, or the browser does not have permission to open it.';
}

export class ImportFile {
  /** @type {Record<string, string>} the answers to questions, by their names: see parameterOf */
  options = {};
  /** @type {Map<string, string>} the meanings that the manager has chosen, by the keys of their columns */
  meanings = new Map();
  /** @type {Map<string, string>} the questions that have come up, with their likeliest answers */
  asked = new Map();
  /** @type {Preview | undefined} the latest preview. The form stays as it shows it while the next one loads */
  latest = undefined;
  /** @type {{eventType: string, eventID: string, date: string, title?: string}[]} that a guest list may be for */
  events = [];
  /** @type {Map<string, string>} the advised choices of rows, with what they do */
  choices = new Map();
  /** @type {Map<string, PeopleQuestion>} the questions about names and addresses that have come up, by meaning */
  peopleQuestions = new Map();
  showsAllColumns = false;

  /**
   * @param {string} name
   * @param {Blob} content a copy, which stays the same if the file is saved again
   * @param {boolean} [isPlan] it has the seats of a hall, and no events or bookings
   */
  constructor(name, content, isPlan = false) {
    this.name = name;
    this.content = content;
    this.isPlan = isPlan;
  }

  /**
   * set answers a question.
   * @param {string} name
   * @param {string} value
   */
  set(name, value) {
    this.options[name] = value;
    if (name === 'sheet') { // another sheet has other columns
      this.meanings.clear();
    }
    if (name === 'contacts') {
      this.meanings = new Map([...this.meanings].filter(([, meaning]) => !(meaning in contactMeanings)));
    }
    if (name === 'sheet' || name === 'contacts') {
      this.peopleQuestions.clear();
    }
    if (['sheet', 'contacts', 'set-event', 'similar'].includes(name)) {
      this.#withdrawConfirmation();
    }
  }

  /**
   * setMeaning says what a column contains.
   * @param {string} key
   * @param {string} meaning
   */
  setMeaning(key, meaning) {
    this.meanings.set(key, meaning);
    this.#withdrawConfirmation();
  }

  /**
   * choosePeople answers one of peopleQuestions.
   * @param {string} meaning
   * @param {number} chosen the index of the answer
   */
  choosePeople(meaning, chosen) {
    const question = /** @type {PeopleQuestion} */ (this.peopleQuestions.get(meaning));
    const {keys} = question.answers[chosen];
    question.chosen = chosen;

    const offered = question.answers.flatMap((answer) => answer.keys);
    offered.forEach((key) => this.meanings.delete(key));
    keys.forEach((key) => this.setMeaning(key, meaning));
    if (keys.length === 0) {
      offered.forEach((key) => this.setMeaning(key, 'ignore'));
    }
  }

  /**
   * awaits reports whether question is still open. Choosing a meaning in the list of columns settles it, too.
   * @param {PeopleQuestion} question
   */
  awaits({meaning, chosen}) {
    const isAsked = this.latest?.tables.some(({questions = []}) => questions.some((one) => one.meaning === meaning));
    return chosen === undefined && Boolean(isAsked);
  }

  /** hasOpenQuestions is true until the manager has said which columns have the names and the addresses. */
  get hasOpenQuestions() {
    return [...this.peopleQuestions.values()].some((question) => this.awaits(question));
  }

  /** withdrawConfirmation is for answers after which other contacts may change than those that the manager has seen. */
  #withdrawConfirmation() {
    delete this.options['contact-changes'];
  }

  /**
   * query returns the parameters of a request. Of two meanings for a column, the later counts.
   * @param {string[]} guesses values of the parameter column
   */
  query(guesses = []) {
    const chosen = [...this.meanings].map(([key, meaning]) => `${key}=${meaning}`);
    return new URLSearchParams([
      ['name', this.name],
      ...Object.entries(this.options).filter(([, value]) => value).map(parameterOf),
      ...[...guesses, ...chosen].map((mapping) => ['column', mapping]),
    ]).toString();
  }

  /**
   * ask returns the preview, with the columns read as the front end advises. It returns a rejection instead of throwing
   * it, because retrying would not help.
   * @param {import('../common/session.js').Session} session
   * @param {AbortSignal} signal
   * @returns {Promise<Answer>}
   */
  async ask({api, homeCity: city, today}, signal) {
    await pause(this.latest ? settleTime : 0);

    const preview = await this.#askWithAccounts(api, signal).catch(asFailure);
    if (!(preview instanceof Failure)) {
      if (preview.advice.some(({name, value}) => name === 'set' && value?.startsWith('event='))) {
        this.events = (await api.get('/v1/events', {city, from: today, limit: 1000}, signal)).events;
      }
      return {preview};
    }
    if (preview.isOutage) {
      throw preview;
    }
    return {refusal: preview.message};
  }

  /**
   * askWithAccounts preselects the guests' accounts once a preview offers them.
   * @param {import('../common/api.js').Api} api
   * @param {AbortSignal} signal
   */
  async #askWithAccounts(api, signal) {
    const preview = await this.#askWithGuesses(api, signal);
    if (!preview.accounts?.offered || 'accounts' in this.options) {
      return preview;
    }

    this.options.accounts = 'use';
    this.asked.set('accounts', 'use');
    return this.#askWithGuesses(api, signal);
  }

  /**
   * @param {import('../common/api.js').Api} api
   * @param {AbortSignal} signal
   * @returns {Promise<Preview>}
   */
  async #askWithGuesses(api, signal) {
    const send = async (/** @type {string} */ query) => {
      const path = `/v1/import/${this.isPlan ? 'plan' : 'preview'}?${query}`;
      const answer = await api.ask('POST', path, {file: this.content, signal});
      return {...answer, query, guessed: []};
    };
    const keyOf = (/** @type {string} */ mapping) => mapping.slice(0, mapping.lastIndexOf('='));

    /** @type {Preview} */
    const plain = await send(this.query());
    const advised = plain.advice.filter(({name}) => name === 'column').map(({value = ''}) => value);
    const guesses = advised.filter((mapping) => {
      const chosen = this.meanings.get(keyOf(mapping));
      return !chosen || (chosen in contactMeanings && mapping.endsWith('=person'));
    });
    return guesses.length === 0 ? plain : {...await send(this.query(guesses)), guessed: guesses.map(keyOf)};
  }

  /**
   * note keeps a preview for the form. A question stays once it has come up, so that its answer can be changed.
   * @param {Preview} preview
   */
  note(preview) {
    this.latest = preview;

    for (const {meaning, answers} of preview.tables.flatMap((table) => table.questions ?? [])) {
      if (this.peopleQuestions.get(meaning)?.chosen === undefined) {
        const none = answers.some(({used}) => used && meaning === 'guestName') ? [] : [{keys: []}];
        this.peopleQuestions.set(meaning, {meaning, answers: [...answers, ...none]});
      }
    }
    if (preview.contacts?.unconfirmed && preview.plan) { // the rows can be booked without these changes
      this.asked.set('contact-changes', '');
    }

    for (const {option = 'skip-invalid'} of preview.problems) {
      const advice = preview.advice.find(({name}) => name === option);
      this.asked.set(option === 'column' ? 'skip-invalid' : option, advice?.value ?? '');
    }

    for (const {name, value = '', why = ''} of preview.advice) {
      if (name === 'set') {
        this.asked.set(`set-${value.split('=')[0]}`, '');
      } else if (name === 'only') {
        this.choices.set(value, why);
      } else if (name === 'front') {
        this.asked.set(name, '');
      }
    }
  }
}
