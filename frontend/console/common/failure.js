// The reasons for which a request has no result.

/** Failure is a request that did not succeed. Its message is for people. */
export class Failure extends Error {
  /** retryAfter is for how many milliseconds the server wants to be left alone. */
  retryAfter = 0;

  /**
   * @param {string} message
   * @param {number} status of the response; 0 if there was none
   * @param {string} code of the problem; empty if the response is not from a front end
   * @param {Record<string, any>} problem all fields of the response, such as item or checkedIn
   */
  constructor(message, status = 0, code = '', problem = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.problem = problem;
  }

  /** isOutage reports whether the fault is not the request's, so that it may succeed later. */
  get isOutage() {
    return this.status < 400 || this.status >= 500 || this.status === 408 || this.isBusy;
  }

  /** isBusy reports whether the server has asked for fewer requests. No retry outlasts an account's daily limit. */
  get isBusy() {
    return (this.status === 429 && this.code !== 'account_limit') || this.status === 503;
  }

  /**
   * changedNothing reports whether the copy of the request that got this response had no effect. A proxy cannot know
   * that. The browser may have sent an earlier copy, which Action allows for.
   */
  get changedNothing() {
    return this.code === 'unavailable' || (this.code !== '' && this.status < 500);
  }
}

/**
 * asFailure returns an error that is a Failure. Any other is a bug of the page, and is thrown again.
 * @param {unknown} error
 */
export function asFailure(error) {
  if (error instanceof Failure) {
    return error;
  }
  throw error;
}
