// The camera as a scanner.

import {Failure, asFailure} from '../common/failure.js';
import {changed, html} from '../common/markup.js';
import {note} from '../common/parts.js';
import {Reader} from './reader.js';
import {repeat} from '../common/time.js';

/** lookInterval is the time between two pictures that are read, in milliseconds. */
const lookInterval = 250;

/** forgetAfter is for how many milliseconds a code has to be out of sight before it counts as another scan. */
const forgetAfter = 3000;

/** @type {Record<string, string>} by the name of the error */
const problems = {
  NotAllowedError: 'Your browser has blocked it. Allow camera access for this page.',
  NotFoundError: 'No camera was found on this device.',
  NotReadableError: 'Another app may be using it.',
};

export class Camera {
  /** @type {AbortController | undefined} while the camera is on, or is being switched on */
  #use = undefined;
  /** @type {Map<string, number>} when each code was last in sight */
  #seen = new Map();
  #advice = '';
  #problem = '';

  /**
   * @param {import('../common/api.js').Api} api
   * @param {(code: string) => void} scanned is called once for each code that is shown to the camera
   */
  constructor(api, scanned) {
    this.api = api;
    this.scanned = scanned;
  }

  get isOn() {
    return this.#use !== undefined;
  }

  async switchOn() {
    if (!navigator.mediaDevices) {
      this.switchOff('The camera works only on pages that are served over HTTPS.');
      return;
    }

    const use = new AbortController();
    this.#use = use;
    this.#problem = '';
    changed();

    await this.#attempt(use.signal, async () => {
      const reader = new Reader(this.api);
      const video = await this.#open(use.signal);
      repeat(lookInterval, use.signal, () => this.#attempt(use.signal, () => this.#look(reader, video, use.signal)));
    });
  }

  switchOff(problem = '') {
    this.#use?.abort();
    this.#use = undefined;
    this.#seen.clear();
    this.#advice = '';
    this.#problem = problem;
  }

  button() {
    return html`
      <button type="button" data-do="camera">${this.isOn ? 'Turn off the camera' : 'Use the camera'}</button>`;
  }

  render() {
    if (this.#problem) {
      const text = `${this.#problem} You can still type codes or use a handheld scanner.`;
      return note({key: 'camera', title: 'The camera is off.', text});
    }

    return this.isOn && html`
      <div class="lens" data-key="lens">
        <video id="lens" playsinline aria-label="Camera view"></video>
        <p class="soft" role="status">${this.#advice || 'Point the camera at one QR code.'}</p>
      </div>`;
  }

  /**
   * attempt switches the camera off if a step fails.
   * @param {AbortSignal} signal
   * @param {() => Promise<void>} step
   */
  async #attempt(signal, step) {
    try {
      await step();
    } catch (error) {
      if (!(error instanceof DOMException)) {
        throw error;
      }
      if (!signal.aborted) {
        this.switchOff(problems[error.name] ?? `Browser error: ${error.message}`);
        changed();
      }
    }
  }

  /**
   * open shows the camera's picture until the signal aborts. That may be before the user has allowed the camera.
   * @param {AbortSignal} signal
   */
  async #open(signal) {
    const stream = await navigator.mediaDevices.getUserMedia({video: {facingMode: 'environment'}});
    const [track] = stream.getVideoTracks();
    if (signal.aborted) {
      track.stop();
      throw signal.reason;
    }

    signal.addEventListener('abort', () => track.stop());
    track.addEventListener('ended', () => {
      this.switchOff('It was unplugged, or camera access was withdrawn.');
      changed();
    }, {signal});

    const video = /** @type {HTMLVideoElement} */ (document.getElementById('lens'));
    video.muted = true;
    video.srcObject = stream;
    await video.play();
    return video;
  }

  /**
   * look reads one picture. It ignores one with several codes: a sheet may have tickets of guests who are not here.
   * @param {Reader} reader
   * @param {HTMLVideoElement} video
   * @param {AbortSignal} signal
   */
  async #look(reader, video, signal) {
    const codes = video.readyState >= video.HAVE_CURRENT_DATA ? await reader.read(video, signal).catch(asFailure) : [];
    if (signal.aborted) {
      return;
    }
    if (codes instanceof Failure) {
      this.#advice = `Cannot read QR codes right now. ${codes.message}`;
      changed();
      return;
    }

    const isNew = codes.length === 1 && !this.#seen.has(codes[0]);
    if (isNew) {
      this.#seen.set(codes[0], Date.now());
      this.scanned(codes[0]);
    }

    for (const [code, time] of this.#seen) {
      if (codes.includes(code)) {
        this.#seen.set(code, Date.now());
      } else if (Date.now() - time > forgetAfter) {
        this.#seen.delete(code);
      }
    }

    this.#advice = codes.length > 1 ? 'Several QR codes are in view. Scan one at a time.' : '';
    changed();
  }
}
