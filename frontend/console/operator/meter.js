// The service as clients notice it, from the metrics of this front end.

import {html} from '../common/markup.js';

const secondsShown = 60;

/**
 * @typedef {object} Meter What happened in the last minute.
 * @property {{now: number, answers: number, seconds: number, failed: number}} totals
 * @property {number} wrong results that were outvoted, since the front end started
 * @property {number} failed requests that ended with 5xx, since the view was opened
 * @property {number[]} failures the same in each of the last five seconds
 * @property {number[]} rates responses per second
 * @property {number[]} times milliseconds that a response took on average
 */

/**
 * measure returns previous, updated with a new sample of the metrics.
 * @param {string} metrics the text of /metrics
 * @param {number} now
 * @param {Meter} [previous]
 * @returns {Meter}
 */
export function measure(metrics, now, previous) {
  const otherRoute = /route="(?!\/v1\/(events|customers|tickets|batch))/;
  const ofClients = metrics.split('\n').filter((line) => !otherRoute.test(line));
  const total = (/** @type {string} */ name, labels = '') => ofClients
    .filter((line) => line.startsWith(`dems_frontend_${name}{`) && line.includes(labels))
    .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
  const totals = {
    now,
    answers: total('request_duration_seconds_count'),
    seconds: total('request_duration_seconds_sum'),
    failed: total('requests_total', 'class="5xx"'),
  };

  const start = {totals, failed: 0, failures: [], rates: [], times: []};
  const {totals: before, failed: failedBefore, failures, rates, times} = previous ?? start;

  // Totals fall when the front end starts again.
  const answers = Math.max(totals.answers - before.answers, 0);
  const failed = Math.max(totals.failed - before.failed, 0);
  const rate = answers && answers / (now - before.now) * 1000;
  const time = answers ? (totals.seconds - before.seconds) / answers * 1000 : times.at(-1) ?? 0;

  return {
    totals,
    wrong: total('wrong_answers_total'),
    failed: failedBefore + failed,
    failures: [...failures, failed].slice(-5),
    rates: [...rates, rate].slice(-secondsShown),
    times: [...times, time].slice(-secondsShown),
  };
}

/** @param {Meter} meter */
export function sparks({rates, times}) {
  return [
    spark(Math.round(rates.at(-1) ?? 0).toLocaleString('en'), rates, 'responses per second'),
    spark(`${(times.at(-1) ?? 0).toFixed(1)} ms`, times, 'on average'),
  ];
}

/**
 * @param {string} value
 * @param {number[]} values
 * @param {string} words
 */
function spark(value, values, words) {
  const top = Math.max(...values, 1) * 1.15;
  const left = secondsShown - values.length;
  const points = values.map((each, index) => `${(left + index) * 2},${(39 - each / top * 38).toFixed(1)}`);
  return html`
    <div class="spark">
      <p><b>${value}</b><span class="small soft">${words}</span></p>
      <svg viewBox="0 0 118 40" preserveAspectRatio="none" aria-hidden="true">
        <polyline points="${points.join(' ')}"/>
      </svg>
    </div>`;
}
