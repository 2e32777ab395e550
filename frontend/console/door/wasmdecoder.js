// The server's QR decoder as WebAssembly: downloading it, and running it in a Web Worker.

import {programChecksum, programName, workerName} from './decoderfiles.js';
import {squareOf} from './pictures.js';

/** addresses are those of the worker and the program. They are beside this script, in console/bundle/. */
export const addresses = [workerName, programName].map((name) => new URL(name, import.meta.url).href);

const [workerAddress, programAddress] = addresses;

/** patience is for how many milliseconds the download or the worker may be silent before it counts as failed. */
const patience = 20_000;

/** DamagedDownload means that something other than the program has arrived, such as the page of a proxy. */
export class DamagedDownload extends Error {}

/**
 * download returns the program. It has no deadline, so that it also succeeds on a slow network.
 * @param {RequestCache} cache
 * @returns {Promise<ArrayBuffer>}
 */
export async function download(cache) {
  const silence = new AbortController();
  const watch = () => setTimeout(() => silence.abort(), patience);
  let alarm = watch();

  const chunks = [];
  try {
    const response = await fetch(programAddress, {cache, signal: silence.signal});
    if (!response.ok || !response.body) {
      throw new Error(`${programAddress} has the status ${response.status}.`);
    }
    const body = response.body.getReader();
    for (let chunk = await body.read(); !chunk.done; chunk = await body.read()) {
      chunks.push(chunk.value);
      clearTimeout(alarm);
      alarm = watch();
    }
  } finally {
    clearTimeout(alarm);
  }

  const program = await new Blob(chunks).arrayBuffer();
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', program));
  if ([...digest].map((byte) => byte.toString(16).padStart(2, '0')).join('') !== programChecksum) {
    throw new DamagedDownload(`${programAddress} has the wrong checksum.`);
  }
  return program;
}

/** A WasmDecoder is one worker. internal/decoder/worker.js lists its messages. After any failure, it stays closed. */
export class WasmDecoder {
  #worker = new Worker(workerAddress);
  /** @type {((reply: unknown) => void)[]} for each message that has no reply yet, in order */
  #waiting = [];
  #isClosed = false;

  constructor() {
    this.#worker.onmessage = ({data}) => (data === null ? this.close() : this.#waiting.shift()?.(data));
    this.#worker.onerror = () => this.close();
  }

  /**
   * isAllowed reports whether the browser runs WebAssembly. It needs no program, so a download can be spared.
   * @returns {Promise<boolean>}
   */
  isAllowed() {
    return this.#ask('probe');
  }

  /** @param {ArrayBuffer} program is copied, so the caller can use it again */
  async start(program) {
    await this.#ask(program);
  }

  /**
   * @param {import('./pictures.js').Picture} picture
   * @returns {Promise<string[]>}
   */
  find(picture) {
    const square = squareOf(picture);
    const pixels = square.getImageData(0, 0, square.canvas.width, square.canvas.height);
    return this.#ask(pixels, [pixels.data.buffer]);
  }

  close() {
    this.#isClosed = true;
    this.#worker.terminate();
    this.#waiting.splice(0).forEach((settle) => settle(null));
  }

  /**
   * ask returns the reply to message, or throws if the worker has failed.
   * @param {'probe' | ArrayBuffer | ImageData} message
   * @param {Transferable[]} transferred
   * @returns {Promise<any>}
   */
  async #ask(message, transferred = []) {
    const alarm = setTimeout(() => this.close(), patience);
    const reply = this.#isClosed ? null : await new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#worker.postMessage(message, transferred);
    });
    clearTimeout(alarm);

    if (reply === null) {
      throw new Error('The QR decoder has failed.');
    }
    return reply;
  }
}
