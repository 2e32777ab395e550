// The types that modules share. openapi.json describes those that are responses of the REST interface.

/**
 * @typedef {object} View A page of the console. It is made for one session, and holds all of its own state.
 * @property {string} title
 * @property {string} [subject] replaces the title in the browser's tab
 * @property {(signal: AbortSignal) => void} [start] keeps the view up to date until the signal aborts
 * @property {() => import('./markup.js').Markup} render
 * @property {Handlers} handlers
 */

/** @typedef {Record<string, (element: any) => unknown>} Handlers By the names that input.js reads. */

/** @typedef {{eventType: string, eventID: string}} EventKey */

/**
 * @typedef {object} Details The fields that a manager may set.
 * @property {string} [title]
 * @property {string} [venue]
 * @property {string} [description]
 * @property {string} [startTime]
 * @property {string} [endTime]
 * @property {string} [opens]
 * @property {string} [closes]
 * @property {number} [offerSeconds]
 * @property {string} [date] of a custom ID; lists have it for short IDs, too
 * @property {string} [endDate]
 * @property {number} [seatsPerCustomer]
 * @property {Record<string, number>} [categories]
 * @property {boolean} [paid]
 * @property {string} [plan]
 * @property {string[]} [blocked] seats and ranges; lists of events lack them
 * @property {string[]} [ticketTypes]
 */

/** @typedef {EventKey & Details} Captioned */
/**
 * @typedef {{seats?: number, category?: string, orderID?: string, places?: string[], place?: string, apart?: boolean,
 *   split?: boolean, formerPlaces?: string[], ticketType?: string, ticketTypes?: (string | null)[]}}
 * Party Some seats of one customer and event.
 */
/** @typedef {{booked: number, available: number, held?: number}} Counts They count seats. */
/**
 * @typedef {Counts & {capacity: number, capacityFollows?: boolean, waiting?: number, checkedIn?: number,
 *   inside?: number,
 *   byCategory?: Record<string, Counts>}} Seats
 */
/** @typedef {Captioned & Seats & {city: string, revision: number}} Event */
/** @typedef {Event & {date: string}} Listed */
/** @typedef {{events: Listed[], next?: string}} EventPage */
/**
 * @typedef {Partial<Captioned> & Party & {customerID: string, outcome: string, tickets?: number[], cause?: string}}
 * Affected A booking of a removed event. It has eventType only if it was moved to an event of another type.
 */
/**
 * @typedef {EventKey & {ticket: number, customerID: string, category?: string, orderID?: string, place?: string,
 *   ticketType?: string, checkedIn?: unknown, outside?: unknown}} FoundTicket
 */
/** @typedef {Party & {ticket: number, code: string, checkedIn?: string}} Ticket */
/**
 * @typedef {Party & {customerID: string, ticket?: number, checkedIn?: string, outside?: boolean}} Guest One seat of a
 * guest list.
 */
/** @typedef {Captioned & Party & {tickets: Ticket[]}} Booking All booked seats of an event. */
/** @typedef {Captioned & Party & {expires: string, offer?: boolean}} Hold One for each order and category. */
/** @typedef {Captioned & Party & {position: number}} Wait */
/** @typedef {{bookings: Booking[], holds?: Hold[], waits?: Wait[]}} Schedule */
/** @typedef {EventKey & Party & {customerID: string, outcome: string, reason: string, expires?: string}} Effect */
/** @typedef {EventKey & Party} Item */
/** @typedef {{orderID: string, expires?: string, items: (Item & {tickets?: Ticket[]})[]}} Order Held if it expires. */

/**
 * @typedef {object} Change A line of the change feed. It also has the other parameters of its operation.
 * @property {string} id
 * @property {string} time
 * @property {string} op
 * @property {string} [outcome]
 * @property {string} [by]
 * @property {string} [customerID]
 * @property {number} [capacity]
 * @property {string} [oldEventType]
 * @property {string} [oldEventID]
 * @property {string} [newEventType]
 * @property {string} [newEventID]
 * @property {string} [expires]
 * @property {string} [title]
 * @property {string} [date]
 * @property {Details} [before] the former dates, times and venue, if one of them has changed
 * @property {string[]} [holders] who has a seat at such a change
 * @property {string[]} [waitlist] and who is on the waiting list
 * @property {Affected[]} [affected]
 * @property {{tickets: number, used: number}} [archived] set if a removal has archived the event
 * @property {Effect[]} [effects]
 * @property {number} [seats]
 * @property {string} [category]
 * @property {string} [orderID]
 * @property {number} [ticket]
 * @property {{ticket: number, customerID?: string}} [replaced] the ticket that a replacement has invalidated
 * @property {string} [place]
 * @property {string} [ticketType]
 * @property {string[]} [formerPlaces]
 * @property {Guest} [exchanged] the ticket that has swapped seats with this one
 * @property {{items: (Item & {tickets?: Ticket[]})[], expires?: string}} [order] as it is afterwards
 * @property {Item[]} [dropped] the seats that orders have lost
 */

/**
 * @typedef {object} SignIn An identity provider.
 * @property {string} issuer
 * @property {string} client
 * @property {string} authorize the address where people sign in
 * @property {string} token the address that gives tokens
 * @property {string} [scope]
 * @property {string} [audience]
 * @property {boolean} [sendsIssuer] whether its responses always say who has sent them
 */

/**
 * @typedef {object} Settings
 * @property {number | null} monthlyLimit
 * @property {boolean} [closeAtEnd]
 * @property {boolean} [closeWhenOver]
 * @property {boolean} [closeCustomWhenOver]
 */

/**
 * @typedef {object} Identity
 * @property {'off' | 'token'} authentication
 * @property {string} [role]
 * @property {string} [user] of customers, managers, shops and doors
 * @property {string} [name] of auditors and operators
 * @property {string} [expires]
 * @property {boolean} [faults]
 * @property {SignIn[]} [signIns]
 * @property {string} [siteName]
 * @property {string} [howToBuy]
 * @property {boolean} [publicEvents]
 * @property {boolean} [emailSignIn]
 * @property {string} [privacyURL]
 * @property {boolean} [account] the user has signed in by email
 * @property {boolean} [noPaidHolds] the user may neither hold seats of a paid event nor join its waiting list
 * @property {{city: string, name: string}[]} [cities] for an anonymous visitor, who may not read the registry
 */

/**
 * @typedef {object} NodeStatus
 * @property {string} id
 * @property {number} incarnation
 * @property {string} state
 * @property {'voter' | 'nonvoter' | 'none'} suffrage
 * @property {number} applied
 * @property {string} digest
 * @property {number} strikes
 * @property {number} [maxLevel]
 * @property {string} [address]
 * @property {'joining' | 'joined' | 'leaving'} [phase]
 * @property {{code: string, detail: string}[]} [problems]
 */

/**
 * @typedef {object} Vote The results of the nodes to one request.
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
