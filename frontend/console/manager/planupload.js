// A plan on its way from a file into the cluster: what its columns mean, its preview, and its name.

import {patterns} from '../common/ids.js';
import {columns} from './importcolumns.js';
import {ImportFile, contentOf} from './importfile.js';
import {questions} from './importquestions.js';
import {notes, problems, unasked} from './importreport.js';
import {placeOf, plain} from './importwords.js';
import {catchFocus} from '../common/input.js';
import {Load} from '../common/load.js';
import {html} from '../common/markup.js';
import {blockedIf, loaded, note} from '../common/parts.js';
import {count} from '../common/words.js';
import {ownEventID} from './eventnames.js';

/** @typedef {import('./importfile.js').Answer} Answer */

const expected = 'Use an Excel or CSV file with the columns “section”, “row”, ' +
  '“place” (the seat number) and “category”, or a JSON file from the pretix seating plan editor.';

export class PlanUpload {
  /** @type {ImportFile | undefined} */
  file = undefined;
  #rejection = '';
  #uploads = 0;
  /** @type {{name?: string, id?: string}} */
  #typed = {};

  /** @type {Load<(string | number)[], Answer>} */
  answer = new Load(() => this.file && [this.#uploads, this.file.query()], async (_, signal) => {
    const file = /** @type {ImportFile} */ (this.file);
    const answer = await file.ask(this.panel.view.session, signal);
    if (answer.preview) {
      file.note(answer.preview);
    }
    return answer;
  });

  /** @type {import('../common/types.js').Handlers} */
  handlers = {
    chooseFile: () => document.getElementById('planFile')?.click(),
    file: (input) => this.#take(input),
    meaning: (select) => this.file?.set(`column=${select.name}`, select.value),
    disregard: (button) => this.file?.set(`column=${button.value}`, 'ignore'),
    decide: (control) => this.file?.decide(control),
    answer: (control) => this.file?.set(control.name, control.value.trim()),
    tick: (box) => this.file?.set(box.name, box.checked ? box.value : ''),
    allColumns: () => Object.assign(this.file ?? {}, {showsAllColumns: true}),
    naming: (input) => Object.assign(this.#typed, {[input.dataset.part]: input.value}),
    savePlan: () => this.#save(),
  };

  /** @param {import('./hallspanel.js').HallsPanel} panel */
  constructor(panel) {
    this.panel = panel;
  }

  /** @returns {import('../common/hall.js').Plan | undefined} once the file has no problems */
  get plan() {
    return /** @type {any} */ (this.answer.value?.preview?.plan);
  }

  /** naming returns the name and the ID. Both follow from the file until they are typed. */
  #naming() {
    const stem = this.file?.name.replace(/\.\w+$/, '') ?? '';
    const words = stem.normalize('NFKD').toLowerCase().replace(/\p{M}/gu, '').match(/[a-z0-9]+/g) ?? ['hall'];
    const {name = this.plan?.name ?? stem, id = words.join('-').slice(0, 64)} = this.#typed;
    return {name, id, planID: ownEventID(this.panel.view.session.homeCity, id)};
  }

  /** @param {HTMLInputElement} input */
  async #take(input) {
    const [chosen] = input.files ?? [];
    input.value = ''; // else choosing the same file again, after it was corrected, would do nothing
    if (!chosen) {
      return;
    }

    const content = await contentOf(chosen);
    this.#rejection = content instanceof Blob ? '' : content;
    if (content instanceof Blob) {
      this.file = new ImportFile(chosen.name, content, true);
      this.#uploads++;
      this.#typed = {};
      this.panel.shown = undefined;
      this.panel.map.reset();
      this.panel.view.action.moveOn();
    }
  }

  async #save() {
    const {name, planID} = this.#naming();
    await this.panel.view.send({
      what: `Saving seating plan ${planID}`,
      method: 'PUT',
      path: `/v1/plans/${planID}`,
      body: {rows: this.plan?.rows, drawing: this.plan?.drawing, name: name.trim() || undefined},
      done: async () => {
        this.panel.view.session.halls.expire();
        await this.panel.plans.refresh();
        this.file = undefined;
        const text = 'To use it, open an event and click “Seat map”, ' +
          'or enter its ID in the “plan” column of a programme spreadsheet.';
        return {title: `Seating plan ${planID} saved.`, text};
      },
    });
    catchFocus('.city .side h2');
  }

  /** @returns {import('../common/markup.js').Markup} */
  render() {
    const {file} = this;
    const table = file?.latest;
    return html`
      <p class="row" data-key="chooser">
        <button data-do="chooseFile" autofocus>${file ? 'Choose another file' : 'Upload a plan'}</button>
        <input type="file" id="planFile" data-change="file" accept=".csv,.tsv,.txt,.xlsx,.json" hidden>
        <span class="soft">${file?.name ?? expected}</span>
      </p>
      ${this.#rejection && note({key: 'file', title: 'Could not read the file.', text: this.#rejection, refused: true})}
      ${file && html`
        <div class="import" data-key="upload ${this.#uploads}">
          ${table && html`
            <div data-key="table">
              ${columns(file, table)}${notes(table)}${questions(file, table, this.panel.view.session)}
            </div>`}
          ${loaded(this.answer, 'the preview', (answer) => this.#preview(answer))}
        </div>`}`;
  }

  /** @param {Answer} answer */
  #preview({preview, refusal = ''}) {
    const hall = this.panel.map.hall();
    if (!preview || !hall) {
      const causes = preview ? unasked(preview).map(withCell) : [refusal];
      const text = [...causes, ...preview?.questions.length ? ['Answer the questions first'] : []].map(plain).join(' ');
      const obstacle = note({key: 'obstacle', title: 'The plan cannot be saved yet.', text});
      return [obstacle, preview && disregarding(preview), preview && problems(preview)];
    }

    const {plans, view} = this.panel;
    const {name, id, planID} = this.#naming();
    const former = plans.value?.find((plan) => plan.planID === planID);
    return html`
      ${problems(preview)}${this.panel.drawing()}
      <form class="fields" data-key="naming" data-submit="savePlan">
        <div class="half">
          <label class="lab" for="planName">Hall name</label>
          <input id="planName" data-input="naming" data-part="name" data-default value="${name}" dir="auto">
        </div>
        <div class="half">
          <label class="lab" for="planID">Plan ID (used in spreadsheets)</label>
          <input id="planID" data-input="naming" data-part="id" data-default value="${id}" required
            pattern="${patterns.eventName}" title="Use up to 64 letters, digits, dots, hyphens and underscores"
            autocapitalize="off" spellcheck="false">
        </div>
        <p class="row">
          <button class="main" ${blockedIf(view.action.busy || !plans.value)}
            >${former ? 'Replace it with' : 'Save'} ${count(hall.places.length, 'seat')}</button>
          <span role="status">${former && `Plan ${planID} already exists, with ${count(former.places, 'seat')}.`}</span>
        </p>
      </form>`;
  }
}

/**
 * withCell returns the cause of a problem, after the cell that has it.
 * @param {import('./importfile.js').Problem} problem
 */
function withCell(problem) {
  const {column, value, cause} = problem;
  return column ? `${placeOf(problem)} has “${value}” under ${column}, but ${cause}` : cause;
}

/**
 * disregarding renders a button to ignore a column that is not imported but contradicts the seating plan.
 * @param {import('./importfile.js').Preview} preview
 */
function disregarding({tables, headerProblems}) {
  const named = headerProblems[0]?.column;
  const column = tables[0]?.columns.find(({heading, letters}) => (heading || letters) === named);
  return column?.meaning === 'ignore' && html`
    <p class="more" data-key="disregard">
      <button data-do="disregard" value="${column.key}">Change how “${named}” is imported</button>
    </p>`;
}
