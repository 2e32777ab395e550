// Finding the codes in a camera's picture: in the browser if it can, and else at the front end.

import {deadline, either} from '../common/time.js';

/** side is the most pixels a side of a frame that is sent. */
const side = 480;

/** mostCharacters is the longest frame in base64 that fits into a request. */
const mostCharacters = 64_000;

/** frameTimeout is in milliseconds. By then the camera shows something else. */
const frameTimeout = 4000;

/** @type {any} The types of TypeScript lack BarcodeDetector, as many browsers do. */
const browser = window;

export class Reader {
  /** @type {{detect: (picture: HTMLVideoElement) => Promise<{rawValue: string}[]>} | undefined} */
  #detector = browser.BarcodeDetector && new browser.BarcodeDetector();
  #canvas = document.createElement('canvas');

  /** @param {import('../common/api.js').Api} api */
  constructor(api) {
    this.api = api;
  }

  /**
   * read returns the codes in sight. It throws a Failure if the front end is needed, and does not read the frame.
   * @param {HTMLVideoElement} video
   * @param {AbortSignal} signal
   * @returns {Promise<string[]>}
   */
  async read(video, signal) {
    const found = await this.#detector?.detect(video).catch(() => undefined);
    if (found) {
      return [...new Set(found.map(({rawValue}) => rawValue))];
    }

    // Some browsers have the class without the system's service behind it.
    const options = {body: {frame: this.#frameOf(video)}, signal: either(signal, deadline(frameTimeout))};
    const {text} = await this.api.ask('POST', '/v1/qr-scans', options);
    return text ? [text] : [];
  }

  /**
   * frameOf returns the square in the middle of the picture, as JPEG in base64. A noisy one is made smaller.
   * @param {HTMLVideoElement} video
   * @returns {string}
   */
  #frameOf(video, size = side) {
    const {videoWidth: width, videoHeight: height} = video;
    const square = Math.min(width, height);
    const canvas = Object.assign(this.#canvas, {width: size, height: size});
    const [left, top] = [(width - square) / 2, (height - square) / 2];
    canvas.getContext('2d')?.drawImage(video, left, top, square, square, 0, 0, size, size);

    const [, frame] = canvas.toDataURL('image/jpeg', 0.6).split(',');
    return frame.length > mostCharacters ? this.#frameOf(video, Math.floor(size * 0.75)) : frame;
  }
}
