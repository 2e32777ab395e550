// The REST interface, which is all that the console knows of the cluster. Views use it through Action and Load.

import {Clock} from './clock.js';
import {Connection} from './connection.js';
import {zonesIn} from './ended.js';
import {Failure} from './failure.js';
import {isEnglish, t} from './language.js';
import {explain} from './reasons.js';
import {deadline, either} from './time.js';

/** root is the address of the front end. A proxy may serve it under any path. Scripts are in console/bundle/. */
const root = new URL('../../', import.meta.url);

const connection = new Connection(root.href);

/** fileTimeout is in milliseconds. A front end has received, compared and imported a file by then. */
const fileTimeout = 110_000;

/** sharedPath matches the responses that all users share. Their ETags change with their content. */
const sharedPath = /^\/v1\/(events|events\/[^/]+\/[^/]+\/places|plans|plans\/[^/?]+|types)(\?|$)/;

/** mostKept is how many shared responses are kept for revalidation. */
const mostKept = 64;

/**
 * @typedef {object} Options
 * @property {object} [body]
 * @property {Blob} [file] is sent as it is, in place of a body
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 * @property {'json' | 'text' | 'stream' | 'lines' | 'sequenced' | Download} [as] how the body is read; default json.
 *   'sequenced' is JSON with the added field sequence, the log index at which it was read
 */

/** @typedef {(response: Response) => Promise<Blob>} Download Reads a large file, and throws if it is incomplete. */

/** Api sends the requests of one user, and none after that user's session has ended. */
export class Api {
  clock = new Clock();
  /** @type {{sequence?: number, setup?: string}} the log index and the setup's tag, from the last page of events */
  marks = {};
  /** @type {Record<string, string | undefined> | undefined} by city, from the same page; empty after signing in */
  zones = undefined;
  /** @type {Map<string, {tag: string, content: any, at: number}>} by path, the one that was used last at the end */
  #kept = new Map();

  /**
   * @param {import('./credentials.js').Credentials} credentials
   * @param {AbortSignal} ended
   * @param {(failure: Failure) => void} rejected is called when the credentials are no longer accepted
   */
  constructor(credentials, ended, rejected) {
    this.credentials = credentials;
    this.ended = ended;
    this.rejected = rejected;
  }

  /**
   * ask returns the response to a request, or throws a Failure.
   * @param {string} method
   * @param {string} path
   * @param {Options} options
   * @returns {Promise<any>}
   */
  async ask(method, path, options = {}) {
    if (method === 'GET' && sharedPath.test(path)) {
      return this.#revalidate(path.replace(/\?$/, ''), path, options);
    }
    return contentOf(await this.#respond(method, path, options), options).catch(incomplete);
  }

  /**
   * kept returns the last shared response from a path, and performance.now() at its arrival.
   * @param {string} path
   */
  kept(path) {
    return this.#kept.get(path);
  }

  /**
   * revalidate returns a shared response, whose body is sent only if it has changed. Callers must not change it.
   * @param {string} key
   * @param {string} path
   * @param {Options} options
   */
  async #revalidate(key, path, options) {
    const kept = this.#kept.get(key);
    const isPage = path.startsWith('/v1/events?');
    const headers = {...(kept && {'If-None-Match': kept.tag}), ...(isPage && {Prefer: 'setup'})};
    const response = await this.#respond('GET', path, {...options, headers});
    const content = kept && response.status === 304 ? kept.content : await response.json().catch(incomplete);

    const tag = response.headers.get('ETag');
    this.#kept.delete(key);
    if (tag) {
      this.#kept.set(key, {tag, content, at: performance.now()});
    }
    if (this.#kept.size > mostKept) {
      this.#kept.delete([...this.#kept.keys()][0]);
    }
    if (!isPage) {
      return content;
    }

    this.zones = zonesIn(response);

    // The log can grow while the events stay the same.
    this.marks = {sequence: sequenceOf(response), setup: response.headers.get('Dems-Setup') ?? undefined};
    return {...content, sequence: this.marks.sequence ?? content.sequence};
  }

  /**
   * respond returns a response that is not an error, or throws a Failure.
   * @param {string} method
   * @param {string} path
   * @param {Options} options
   */
  async #respond(method, path, options) {
    const sent = performance.now();
    const response = await this.#sendWithProof(method, path, options);
    if (!response.ok && response.status !== 304) {
      const failure = await failureOf(response);
      failure.retryAfter = 1000 * Number(response.headers.get('Retry-After')) || 0;
      if (response.status === 401 && !this.ended.aborted) {
        this.rejected(failure);
      }
      throw failure;
    }

    if (response.headers.get('Content-Type')?.startsWith('text/html')) {
      throw new Failure(t('network.webPage'));
    }

    this.clock.learn(response.headers.get('Date'), sent);
    return response;
  }

  /**
   * get returns the response to a GET request. Parameters without a value are left out.
   * @param {string} path
   * @param {Record<string, string | number | undefined>} parameters
   * @param {AbortSignal} [signal]
   */
  get(path, parameters = {}, signal = undefined) {
    const given = Object.entries(parameters).filter(([, value]) => value);
    const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)]));
    return this.ask('GET', `${path}?${query}`, {signal});
  }

  /**
   * sendWithProof sends a request with the user's credentials, and retries with newer ones after a 401. It gives up
   * only if a token that was renewed for this request is rejected too, or if there is no newer one. A token that
   * another request has obtained in the meantime may already have expired.
   * @param {string} method
   * @param {string} path
   * @param {Options} options
   */
  async #sendWithProof(method, path, options) {
    let proof = await this.credentials.current();
    let isFinal = false;

    for (;;) {
      const response = await this.#send(method, path, proof, options);
      if (response.status !== 401 || isFinal) {
        return response;
      }

      isFinal = this.credentials.headers === proof;
      const renewed = await this.credentials.replace(proof);
      if (!renewed) {
        return response;
      }
      proof = renewed;
    }
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {Record<string, string>} proof
   * @param {Options} options
   */
  async #send(method, path, proof, {body, file, headers, signal, as}) {
    const isDownload = typeof as === 'function';
    const takesLong = isDownload || as === 'stream';
    try {
      return await connection.fetch(new URL(`.${path}`, root), {
        method,
        headers: {...proof, ...headers, ...(body && {'Content-Type': 'application/json'})},
        body: file ?? (body && JSON.stringify(body)),
        cache: 'no-store',
        signal: either(this.ended, signal, takesLong ? undefined : deadline(file && fileTimeout)),
      }, file !== undefined || isDownload);
    } catch {
      throw new Failure(t('network.silent'));
    }
  }
}

/** @returns {never} */
function incomplete() {
  throw new Failure(t('network.incomplete'));
}

/** @param {Response} response */
function sequenceOf({headers}) {
  return Number(headers.get('Dems-Sequence')) || undefined;
}

/**
 * contentOf reads the body, and throws if it is incomplete. A proxy may end such a response as if it were complete.
 * @param {Response} response
 * @param {Options} options
 */
async function contentOf(response, {as = 'json'}) {
  switch (as) {
    case 'lines':
      return linesOf(response);
    case 'sequenced':
      return {...await response.json(), sequence: sequenceOf(response)};
    case 'stream':
      return response.body;
    default:
      return typeof as === 'function' ? as(response) : response[as]();
  }
}

/** @param {Response} response */
async function linesOf(response) {
  const lines = (await response.text()).split('\n');
  const rest = lines.pop();
  if (rest || lines.length < Number(response.headers.get('Dems-Count'))) {
    throw new Error('lines are missing');
  }
  return {headers: response.headers, lines: lines.map((line) => JSON.parse(line))};
}

/** @param {Response} response */
async function failureOf(response) {
  const {status} = response;
  const problem = await response.json().catch(() => undefined);
  if (typeof problem?.code === 'string') {
    const message = (isEnglish() && problem.detail) || explain(problem.code, status);
    return new Failure(message, status, problem.code, problem);
  }
  return new Failure(t('network.proxy', {status}), status);
}
