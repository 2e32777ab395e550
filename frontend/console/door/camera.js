// The camera as a scanner, in browsers that can read codes.

import {changed, html} from '../common/markup.js';
import {note} from '../common/parts.js';
import {repeat} from '../common/time.js';

/** lookInterval is the time between two pictures that are read, in milliseconds. */
const lookInterval = 150;

/** forgetAfter is for how many milliseconds a code has to be out of sight before it counts as another scan. */
const forgetAfter = 3000;

/** @typedef {{detect: (picture: HTMLVideoElement) => Promise<{rawValue: string}[]>}} Detector */

/** @type {any} The types of TypeScript lack BarcodeDetector, as many browsers do. */
const browser = window;

/** @type {Record<string, string>} by the name of the error */
const problems = {
  NotAllowedError: 'The browser does not allow it. Allow the camera for this page.',
  NotFoundError: 'This device has none.',
  NotReadableError: 'Another program may be using it.',
  NotSupportedError: 'This browser cannot read codes.',
};

export class Camera {
  /** @type {AbortController | undefined} while the camera is on, or is being switched on */
  #use = undefined;
  /** @type {Map<string, number>} when each code was last in sight */
  #seen = new Map();
  #seesSeveral = false;
  #problem = '';

  /** @param {(code: string) => void} scanned is called once for each code that is shown to the camera */
  constructor(scanned) {
    this.scanned = scanned;
  }

  get isOn() {
    return this.#use !== undefined;
  }

  async switchOn() {
    const use = new AbortController();
    this.#use = use;
    this.#problem = '';
    changed();

    await this.#attempt(use.signal, async () => {
      /** @type {Detector} */
      const detector = new browser.BarcodeDetector();
      const video = await this.#open(use.signal);
      repeat(lookInterval, use.signal, () => this.#attempt(use.signal, () => this.#look(detector, video, use.signal)));
    });
  }

  switchOff(problem = '') {
    this.#use?.abort();
    this.#use = undefined;
    this.#seen.clear();
    this.#seesSeveral = false;
    this.#problem = problem;
  }

  /** button is empty if the browser cannot read codes. A page without HTTPS has no mediaDevices. */
  button() {
    const isPossible = 'BarcodeDetector' in window && 'mediaDevices' in navigator;
    return isPossible && html`
      <button type="button" data-do="camera">${this.isOn ? 'Switch the camera off' : 'Use the camera'}</button>`;
  }

  render() {
    if (this.#problem) {
      const text = `${this.#problem} Codes can still be typed or scanned into the field.`;
      return note({key: 'camera', title: 'The camera is off.', text});
    }

    const advice = this.#seesSeveral ? 'Several codes are in sight. Show one at a time.' : 'Show a code to the camera.';
    return this.isOn && html`
      <div class="lens" data-key="lens">
        <video id="lens" playsinline aria-label="The picture of the camera"></video>
        <p class="soft" role="status">${advice}</p>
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
        this.switchOff(problems[error.name] ?? `The browser says: ${error.message}`);
        changed();
      }
    }
  }

  /**
   * open shows the camera's picture until the signal ends. That may be before the user has allowed the camera.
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
      this.switchOff('It was unplugged, or is no longer allowed.');
      changed();
    }, {signal});

    const video = /** @type {HTMLVideoElement} */ (document.getElementById('lens'));
    video.muted = true;
    video.srcObject = stream;
    await video.play();
    return video;
  }

  /**
   * look reads one picture. Of several codes it takes none: a sheet may have tickets of guests who are not here.
   * @param {Detector} detector
   * @param {HTMLVideoElement} video
   * @param {AbortSignal} signal
   */
  async #look(detector, video, signal) {
    const found = video.readyState >= video.HAVE_CURRENT_DATA ? await detector.detect(video) : [];
    if (signal.aborted) {
      return;
    }

    const codes = [...new Set(found.map(({rawValue}) => rawValue))];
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

    this.#seesSeveral = codes.length > 1;
    changed();
  }
}
