// The manager's view for spreadsheets: choose a file, say what it means, see what would change, and confirm.

import {Action} from '../common/action.js';
import {reachWords, waitingWords} from './audience.js';
import {columns} from './importcolumns.js';
import {contactChanges, writtenContacts} from './importcontacts.js';
import {ImportFile, contentOf} from './importfile.js';
import {questions} from './importquestions.js';
import {changedRows, changes, deeds, notes, obstacle, problems, refusals, rest} from './importreport.js';
import {plain} from './importwords.js';
import {catchFocus, focusOn} from '../common/input.js';
import {Load} from '../common/load.js';
import {changed, html} from '../common/markup.js';
import {blockedIf, confirmation, loaded, note, outcome} from '../common/parts.js';
import {paces, poll} from '../common/polling.js';
import {count, monthName} from '../common/words.js';

/** @typedef {import('./importfile.js').Preview} Preview */
/** @typedef {import('./importfile.js').Summary} Summary */

const verdictHeading = '.import .prospect h2';

export class ImportView {
  title = 'Import';
  /** @type {ImportFile | undefined} */
  file = undefined;
  /** @type {{summary: Summary, month?: string, notes: string[]} | undefined} of the import that is done */
  finished = undefined;
  /** @type {{title: string, text: string} | undefined} why a file was not taken */
  rejection = undefined;
  /** @type {{title: string, text: string} | undefined} why the preview is not the one that was confirmed */
  renewal = undefined;
  isDraggedOver = false;
  /** isAsked is true while the manager is to confirm that events are put into the past. */
  isAsked = false;
  /** round grows with everything that outdates the preview. */
  #round = 0;
  #isLoading = false;

  /** @type {Load<number, import('./importfile.js').Answer>} */
  answer = new Load(() => this.file && this.#round, (_, signal) => {
    return /** @type {ImportFile} */ (this.file).ask(this.session, signal);
  });

  /**
   * @param {import('../common/session.js').Session} session
   * @param {(month: string) => void} showMonth goes to the city's events of a month
   */
  constructor(session, showMonth) {
    this.session = session;
    this.showMonth = showMonth;
    this.action = new Action(session, 'import');
  }

  /** @returns {import('../common/types.js').Handlers} */
  get handlers() {
    return {
      choose: () => document.getElementById('importFile')?.click(),
      file: (input) => {
        const files = [...input.files];
        input.value = ''; // else choosing the same file again, after it was corrected, would do nothing
        return this.#take(files);
      },
      meaning: (select) => this.#set(`column=${select.name}`, select.value),
      decide: (control) => {
        this.file?.decide(control);
        this.#renew();
      },
      answer: (control) => this.#set(control.name, control.value.trim()),
      tick: (box) => this.#set(box.name, box.checked ? box.value : box.dataset.off ?? ''),
      allColumns: () => {
        Object.assign(this.file ?? {}, {showsAllColumns: true});
        focusOn('.import .columns .unread select');
      },
      confirm: () => this.#confirm(),
      askOver: () => {
        this.isAsked = true;
      },
      keep: () => {
        this.isAsked = false;
        focusOn('.import [data-do=askOver]');
      },
      show: (button) => this.showMonth(button.value),
      dismiss: () => {
        this.action.dismiss();
        this.#renew();
        focusOn(verdictHeading);
      },
      unblockForm: () => {
        this.action.unblock();
        this.#renew(partlyDone);
        focusOn(`${verdictHeading}, .import [data-do=choose]`);
      },
    };
  }

  /** @param {AbortSignal} signal */
  start(signal) {
    this.#acceptDrops(signal);
    poll(paces.retry, signal, async () => {
      await (this.answer.failure && !this.#isLoading && this.#load());
      return this.answer.failure;
    });

    if (this.file && !this.action.busy) { // the manager may have changed events meanwhile
      this.#renew(this.renewal);
    }
  }

  /**
   * acceptDrops takes a file that is dropped anywhere on the page.
   * @param {AbortSignal} signal
   */
  #acceptDrops(signal) {
    const hover = (/** @type {boolean} */ isOver) => {
      this.isDraggedOver = isOver;
      changed();
    };
    const hasFiles = (/** @type {DragEvent} */ event) => Boolean(event.dataTransfer?.types.includes('Files'));

    addEventListener('dragover', (event) => {
      if (hasFiles(event)) {
        event.preventDefault();
        hover(true);
      }
    }, {signal});
    addEventListener('dragleave', (event) => event.relatedTarget || hover(false), {signal});
    addEventListener('drop', async (event) => {
      if (hasFiles(event)) {
        event.preventDefault();
        hover(false);
        await this.#take([...event.dataTransfer?.files ?? []]);
        changed();
      }
    }, {signal});
  }

  /** @param {File[]} files */
  async #take(files) {
    if (files.length === 0 || this.action.busy) {
      return;
    }

    const [{name}] = files;
    const reject = (/** @type {string} */ text) => {
      this.rejection = {title: `Could not read ${name}.`, text};
    };
    if (files.length > 1) {
      return reject('Drop one file at a time.');
    }

    const content = await contentOf(files[0]);
    if (!(content instanceof Blob)) {
      return reject(content);
    }
    return this.#open(new ImportFile(name, content));
  }

  /**
   * open replaces the file. One with the same name is taken to be corrected, and keeps most answers.
   * @param {ImportFile} file
   */
  #open(file) {
    if (file.name === this.file?.name && this.answer.value?.preview) {
      file.inherit(this.file);
    } else {
      file.set('contacts', 'true');
    }

    this.file = file;
    this.finished = undefined;
    this.action.dismiss();
    this.#renew();
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  #set(name, value) {
    this.file?.set(name, value);
    this.#renew();
  }

  /**
   * renew asks for a new preview.
   * @param {{title: string, text: string}} [reason]
   */
  #renew(reason) {
    this.renewal = reason;
    this.isAsked = false;
    this.rejection = undefined;
    this.action.moveOn();
    this.#round++;
    this.#load();
  }

  async #load() {
    const round = this.#round;
    this.#isLoading = true;
    await this.answer.refresh();
    if (round !== this.#round) {
      return;
    }

    this.#isLoading = false;
    const preview = this.answer.value?.preview;
    if (preview) {
      this.file?.note(preview);
      changed();
    }
  }

  async #confirm() {
    const {file, action} = this;
    this.isAsked = false;
    const preview = this.answer.value?.preview;
    if (!file || !preview?.plan || action.busy) {
      return;
    }

    await action.send({
      what: `Importing ${file.name}`,
      method: 'POST',
      path: `/v1/import?${preview.query}&plan=${preview.plan}`,
      file: file.content,
      done: (/** @type {Summary} */ summary) => {
        this.finished = {summary, month: preview.firstDate?.slice(0, 7), notes: preview.notes};
        this.file = undefined;
        return report(file.name, summary, action.state === 'unknown');
      },
      refused: (failure) => {
        // A rejection says nothing about earlier attempts, which may have imported some rows.
        const wasInDoubt = action.state === 'unknown';
        const isOutdated = wasInDoubt || failure.code === 'precondition_failed';
        if (isOutdated) {
          this.#renew(wasInDoubt ? partlyDone : changedMeanwhile);
        }
        return isOutdated;
      },
    });
    changed();
    catchFocus(verdictHeading);
  }

  /** @returns {import('../common/markup.js').Markup} */
  render() {
    const {file, rejection} = this;
    return html`
      <div class="title" data-key="title">
        <h1>${file ? file.name : 'Import a spreadsheet'}</h1>
        ${this.#chooser()}
      </div>
      ${rejection && note({key: 'rejection', ...rejection, refused: true})}
      ${file ? [this.#form(file), this.#verdict()] : [this.#result(), invitation]}
      ${this.isDraggedOver && dropping}`;
  }

  #chooser() {
    const isFirst = !this.file && !this.finished;
    return html`
      <button class="${isFirst && 'main'}" data-do="choose" ${blockedIf(this.action.busy)}>
        ${isFirst ? 'Choose a file' : 'Choose another file'}
      </button>
      <input type="file" id="importFile" data-change="file" accept=".csv,.tsv,.txt,.xlsx,.ndjson,.jsonl" hidden>`;
  }

  /** @param {ImportFile} file */
  #form(file) {
    const preview = file.latest;
    if (!preview) {
      return undefined;
    }

    const open = questions(file, preview, this.session);
    return html`
      <fieldset class="two" data-key="form ${file.name}" ${this.action.busy && html`disabled`}>
        <section>
          <div class="head"><h2>Columns</h2><span class="soft">${count(preview.rows, 'row')}</span></div>
          ${preview.format === 'ndjson' ? html`<p class="soft">Each line is an operation.</p>` : columns(file, preview)}
          ${notes(preview)}
        </section>
        <section class="questions">
          <div class="head"><h2>Questions</h2></div>
          ${open.length > 0 ? open : html`<p class="soft">There are no questions about this file.</p>`}
        </section>
      </fieldset>`;
  }

  #verdict() {
    const show = (/** @type {import('./importfile.js').Answer} */ {preview, refusal = ''}) => {
      const title = 'The file cannot be read with these settings.';
      return preview ? this.#preview(preview) : note({key: 'refusal', title, text: plain(refusal), refused: true});
    };
    return html`
      <section class="prospect" data-key="verdict">
        <div class="head"><h2 tabindex="-1">What will change</h2></div>
        ${this.renewal && note({key: 'renewal', ...this.renewal})}
        ${outcome(this.action)}
        ${loaded(this.answer, 'the preview', show)}
      </section>`;
  }

  /** @param {Preview} preview */
  #preview(preview) {
    if (!preview.plan) {
      return html`${note({key: 'obstacle', ...obstacle(preview)})}${problems(preview)}${contactChanges(preview)}`;
    }

    const rows = changedRows(preview);
    const contacts = writtenContacts(preview);
    const hasEffect = rows + contacts > 0;
    const {mail} = preview;
    const isBlocked = this.action.busy;
    const question = this.isAsked && confirmation({
      title: `Import ${count(preview.over ?? 0, 'event')} with dates in the past?`,
      text: 'Importing a file from an earlier season recreates archived events. It also moves upcoming events with ' +
        'the same IDs into the past, where archiving them would invalidate their tickets.',
      yes: 'Import anyway',
      no: 'Do not import',
      blocked: isBlocked,
    });
    return html`
      <div class="summary" data-key="summary">
        <p role="status"><b>${hasEffect ? deeds(preview) : 'Nothing will change'}.</b> ${rest(preview)}</p>
        ${hasEffect && html`
          <button class="main" data-do="${preview.over ? 'askOver' : 'confirm'}" ${blockedIf(isBlocked)}
            >Import ${rows > 0 ? count(rows, 'row') : count(contacts, 'contact')}</button>`}
      </div>
      ${mail && mail.recipients + mail.unreachable > 0 && html`<p data-key="reach">${reachWords(mail)}</p>`}
      ${mail?.waiting && html`
        <p data-key="waiting">${waitingWords(mail)} You can download each list in its event’s panel.</p>`}
      ${question}
      ${refusals(preview)}${problems(preview)}${contactChanges(preview)}${changes(preview, this.session.halls)}`;
  }

  #result() {
    if (!this.finished) {
      return outcome(this.action); // of an import from before a reload, whose file is gone
    }

    const {summary, month} = this.finished;
    return html`
      <section class="prospect" data-key="verdict">
        <div class="head"><h2 tabindex="-1">What has changed</h2></div>
        ${outcome(this.action)}
        <div data-key="warnings">${notes(this.finished)}</div>
        ${month && html`
          <p data-key="onward">
            <button class="main" data-do="show" value="${month}">Show ${monthName(month)}</button>
          </p>`}
        ${refusals(summary)}
      </section>`;
  }
}

const changedMeanwhile = {
  title: 'Nothing was imported, because events or bookings changed after the preview.',
  text: 'The preview has been updated.',
};

const partlyDone = {
  title: 'The server did not respond, so some or all of the rows may have been imported.',
  text: 'This preview shows what is left to import.',
};

const dropping = html`<p class="dropping" data-key="dropping">Drop the file to see what it would change.</p>`;

const invitation = html`
  <div class="dropzone" data-key="invitation">
    <p class="prompt">Drop a programme or a guest list here.</p>
    <p>You will see a preview before anything changes. Nothing is cancelled unless you choose that.</p>
    <p class="soft small">
      Use an Excel (.xlsx) or CSV file with a row of headings, such as Date, Time, Title, Room and Seats.
    </p>
  </div>`;

/**
 * report says what an import has done. After a lost response, the counts are those of the last attempt alone.
 * @param {string} name of the file
 * @param {Summary} summary
 * @param {boolean} wasInDoubt
 */
function report(name, summary, wasInDoubt) {
  const lost = wasInDoubt ? 'An earlier attempt got no response. ' : '';
  if (changedRows(summary) + writtenContacts(summary) > 0) {
    return {title: `Imported ${name}: ${deeds(summary)}.`, text: `${lost}${rest(summary)}`};
  }

  const isWhole = summary.counts.refused === 0;
  const title = wasInDoubt && isWhole ? `Imported ${name}.` : 'Nothing more was imported.';
  return {title, text: `${lost}${rest(summary)}`};
}
