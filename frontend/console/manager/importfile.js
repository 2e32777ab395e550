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
/** @typedef {{name: string, value?: string}} Option */
/** @typedef {{options: Option[], why: string, advised?: boolean, free?: boolean}} Choice an answer to a question */
/** @typedef {{id: string, cause: string, count: number, examples: Problem[], answers: Choice[]}} Question */
/**
 * @typedef {{letters: string, heading: string, key: string, meaning: string, contact?: string,
 *   samples: string[]}} Column
 */
/** @typedef {{sheet?: string, rows: number, bookings: boolean, columns: Column[]}} Table */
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
 * @property {Question[]} questions
 * @property {Option[]} advice
 * @property {{arriving: number, first?: string}} [trial] of the advice
 * @property {Change[]} changes
 * @property {import('./audience.js').Reach} [mail] while mail is on
 * @property {{used: number}} [accounts] how many guests match an account
 * @property {string} [firstDate]
 * @property {string} [lastDate]
 * @property {number} [over] how many events would be created in the past, or moved there
 * @property {string} query that has given this preview
 * @property {string[]} guessed the keys of the columns whose meanings are guesses
 */

/** @typedef {Summary & Reading} Preview */
/** @typedef {{preview?: Preview, refusal?: string}} Answer */

/**
 * Setting is an option as a subject and its value: ['year', '2031'], or ['column=Artists', 'title'].
 * @typedef {[string, string]} Setting
 */

/**
 * @param {Option} option
 * @returns {Setting}
 */
export function settingOf({name, value = 'true'}) {
  if (!['column', 'set', 'only'].includes(name)) {
    return [name, value];
  }
  const at = name === 'column' ? value.lastIndexOf('=') : value.indexOf('=');
  return [`${name}=${value.slice(0, at)}`, value.slice(at + 1)];
}

/** @param {Choice} answer */
function subjectsOf({options}) {
  return options.map((option) => settingOf(option)[0]);
}

/** @param {Setting} setting */
function parameterOf([subject, value]) {
  const [name, ...column] = subject.split('=');
  return [name, [...column, value].join('=')];
}

/** readingOptions say how a file is written, or what to do with any such file. */
const readingOptions = [
  'encoding', 'sheet', 'column', 'set', 'only', 'type', 'add-types', 'capacity', 'year', 'two-years', 'date-order',
  'earliest', 'zones', 'shorten', 'skip-invalid', 'contacts', 'accounts', 'ids', 'category', 'front',
];

/**
 * confirms reports whether a subject is about the particular rows that the manager has seen.
 * @param {string} subject
 */
export function confirms(subject) {
  return !readingOptions.includes(subject.split('=')[0]);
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
  /** @type {Setting[]} what the manager has chosen */
  settings = [];
  /** @type {Map<string, Question>} by their IDs: those of the latest preview, and those that are answered */
  questions = new Map();
  /** @type {Preview | undefined} the latest preview. The form stays as it shows it while the next one loads */
  latest = undefined;
  /** @type {{eventType: string, eventID: string, date: string, title?: string}[]} that a guest list may be for */
  events = [];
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
   * get returns the value of a subject, or ''.
   * @param {string} subject
   */
  get(subject) {
    return this.settings.filter(([other]) => other === subject).at(-1)?.[1] ?? '';
  }

  /**
   * set changes the value of a subject. An empty value removes the setting.
   * @param {string} subject
   * @param {string} value
   */
  set(subject, value) {
    const isOwn = (/** @type {Choice} */ answer) => answer.free && subjectsOf(answer)[0] === subject;
    const question = [...this.questions.values()].find(({answers}) => answers.some(isOwn));
    const replaced = question?.answers.filter((answer) => this.hasChosen(answer)).flatMap(subjectsOf) ?? [];
    this.#replace([subject, ...replaced], value ? [[subject, value]] : []);
  }

  /**
   * decide answers a question, or withdraws its answer.
   * @param {HTMLInputElement} control one of the question's radio buttons, or its tick box
   */
  decide({name, checked, dataset}) {
    const {answers} = /** @type {Question} */ (this.questions.get(name));
    const subjects = answers.flatMap(subjectsOf);
    const chosen = checked ? answers[Number(dataset.answer)].options.map(settingOf) : [];
    // A column that is stored in contacts can still give the guests' IDs.
    const isOfContacts = answers.every(({options}) => settingOf(options[0])[1] in contactMeanings);
    const ids = this.settings.filter(([key, value]) => isOfContacts && value === 'person' && subjects.includes(key));
    this.#replace(subjects, [...ids, ...chosen]);
  }

  /**
   * replace removes the settings of subjects, and those that depend on them, and then adds settings.
   * @param {string[]} subjects
   * @param {Setting[]} settings
   */
  #replace(subjects, settings) {
    const changes = (/** @type {RegExp} */ pattern) => subjects.some((subject) => pattern.test(subject));
    const isOutdated = (/** @type {Setting} */ [subject, value]) => {
      if (subject.startsWith('column=')) {
        return changes(/^(sheet|encoding)$/) || (changes(/^contacts$/) && value in contactMeanings);
      }
      // The answer would apply to other rows than those that the manager has seen.
      const rowsChange = changes(/^(sheet$|contacts$|accounts$|set=event$|column=|only=)/);
      return confirms(subject) && (rowsChange || (subject === 'contact-changes' && changes(/^similar$/)));
    };

    const kept = this.settings.filter((setting) => !subjects.includes(setting[0]) && !isOutdated(setting));
    this.settings = [...kept, ...settings];
  }

  /**
   * hasChosen reports whether an answer is in effect.
   * @param {Choice} answer
   */
  hasChosen({options, free}) {
    return options.map(settingOf).every(([subject, value]) => {
      return this.settings.some((setting) => setting[0] === subject && (free || setting[1] === value));
    });
  }

  /**
   * inherit takes over the answers for an earlier version of the file, except those that confirm something.
   * @param {ImportFile} earlier
   */
  inherit({settings, questions, events}) {
    Object.assign(this, {settings: settings.filter(([subject]) => !confirms(subject)), questions, events});
  }

  /**
   * query returns the parameters of a request. Of two meanings for a column, the later counts.
   * @param {Setting[]} guesses
   */
  query(guesses = []) {
    return new URLSearchParams([['name', this.name], ...[...guesses, ...this.settings].map(parameterOf)]).toString();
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

    const preview = await this.#askWithGuesses(api, signal).catch(asFailure);
    if (!(preview instanceof Failure)) {
      if (preview.questions.some(({id}) => id.includes('set=event'))) {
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
   * @param {import('../common/api.js').Api} api
   * @param {AbortSignal} signal
   * @returns {Promise<Preview>}
   */
  async #askWithGuesses(api, signal) {
    const send = async (/** @type {string} */ query) => {
      const path = `/v1/import/${this.isPlan ? 'plan' : 'preview'}?${query}`;
      const answer = await api.ask('POST', path, {file: this.content, signal});
      return {questions: [], ...answer, query, guessed: []};
    };

    /** @type {Preview} */
    const plain = await send(this.query());
    // A column that can be read in several ways is left to the manager.
    const disputed = plain.questions.filter(({answers}) => answers.length > 1).flatMap(({answers}) => answers)
      .flatMap(({options, advised}) => advised ? options : []).map(({value}) => value);
    const advised = plain.advice.filter(({name, value}) => name === 'column' && !disputed.includes(value));
    const guesses = advised.map(settingOf).filter(([subject, meaning]) => {
      const chosen = this.get(subject);
      return !chosen || (chosen in contactMeanings && meaning === 'person');
    });
    const guessed = guesses.map(([subject]) => subject.slice('column='.length));
    return guesses.length === 0 ? plain : {...await send(this.query(guesses)), guessed};
  }

  /**
   * note keeps a preview for the form. A question stays while it has an answer, so that the answer can be changed.
   * @param {Preview} preview
   */
  note(preview) {
    this.latest = preview;

    for (const [id, {answers}] of this.questions) {
      if (!answers.some((answer) => this.hasChosen(answer)) && !preview.questions.some((asked) => asked.id === id)) {
        this.questions.delete(id);
      }
    }
    preview.questions.forEach((question) => this.questions.set(question.id, question));
  }
}
