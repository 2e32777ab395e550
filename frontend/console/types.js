// The types that modules share. openapi.json describes those that are answers of the REST interface.

/**
 * @typedef {object} View A page of the console. It is made for one session, and holds all of its own state.
 * @property {string} title
 * @property {(signal: AbortSignal) => void} [start] keeps the view up to date until the signal ends
 * @property {() => import('./markup.js').Markup} render
 * @property {Handlers} handlers
 */

/** @typedef {Record<string, (element: any) => unknown>} Handlers By data-do, data-change or data-submit. */

/** @typedef {{eventType: string, eventID: string}} EventKey */
/** @typedef {EventKey & {city: string, date: string, capacity: number, booked: number, available: number}} Listed */
/** @typedef {{events: Listed[], next?: string}} EventPage */
/** @typedef {{customerID: string, outcome: string, eventID?: string}} Affected */

/**
 * @typedef {object} SignIn An identity provider.
 * @property {string} issuer
 * @property {string} client
 * @property {string} authorize the address where people sign in
 * @property {string} token the address that gives tokens
 * @property {string} [scope]
 * @property {string} [audience]
 */

/**
 * @typedef {object} Identity
 * @property {'off' | 'token'} authentication
 * @property {string} [role]
 * @property {string} [user] of customers and managers
 * @property {string} [name] of auditors and operators
 * @property {string} [expires]
 * @property {boolean} [faults]
 * @property {SignIn[]} [signIns]
 */

/**
 * @typedef {object} NodeStatus
 * @property {string} id
 * @property {number} incarnation
 * @property {string} state
 * @property {string} suffrage
 * @property {number} applied
 * @property {string} digest
 * @property {number} strikes
 * @property {number} [maxLevel]
 * @property {string} [address]
 * @property {'joining' | 'joined' | 'leaving'} [phase]
 * @property {{code: string, detail: string}[]} [problems]
 */

/**
 * @typedef {object} Vote The answers of the nodes to one request.
 * @property {string} op
 * @property {string} by
 * @property {string} answer
 * @property {Record<string, {answer: string, results: string, state: string}>} nodes
 */

/**
 * @typedef {object} Incident
 * @property {number} sequence
 * @property {string} time
 * @property {string} kind
 * @property {string} node
 * @property {number} incarnation
 * @property {string} [by]
 * @property {number} [index]
 * @property {string} [expected]
 * @property {string} [answered]
 * @property {string} [detail]
 */

export {};
