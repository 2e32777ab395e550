// The door list of one event, in memory.

/**
 * @typedef {{ticket: number, hash?: string, place?: string, category?: string, ticketType?: string, checkedIn?: string,
 *   outside?: boolean}} Entry
 */
/**
 * @typedef {object} Update A response of the route door-list.
 * @property {number} version
 * @property {string} time
 * @property {boolean} [complete] it has all tickets, and not only those that have changed
 * @property {number} count of the whole list after the update
 * @property {number} checksum likewise
 * @property {Entry[]} [tickets]
 * @property {number[]} [removed]
 */

export class TicketList {
  version = 0;
  /** time is when the server sent the last update. Like askedAt, it is in milliseconds by the server's clock. */
  time = 0;
  /** askedAt is when the last update was requested. The list has everything that was confirmed before then. */
  askedAt = 0;
  checksum = 0;
  /** @type {Map<number, Entry>} */
  byNumber = new Map();
  /** @type {Map<string | undefined, Entry>} */
  byHash = new Map();

  /** @param {Entry[]} entries are checked only by the next update */
  constructor(entries = []) {
    for (const entry of entries) {
      this.#replace(entry.ticket, entry);
      this.checksum = (this.checksum + checksumOf(entry)) >>> 0;
    }
  }

  /**
   * apply reports whether update leads to the list that its count and checksum describe. If not, nothing changes.
   * @param {Update} update
   * @param {number} askedAt
   */
  apply(update, askedAt) {
    /** @type {Map<number, Entry | undefined>} */
    const changes = new Map(update.tickets?.map((entry) => [entry.ticket, entry]));
    update.removed?.forEach((number) => changes.set(number, undefined));

    let count = this.byNumber.size;
    let checksum = this.checksum;
    for (const [number, entry] of changes) {
      const previous = this.byNumber.get(number);
      count += Number(entry !== undefined) - Number(previous !== undefined);
      checksum = (checksum + checksumOf(entry) - checksumOf(previous)) >>> 0;
    }
    if (count !== update.count || checksum !== update.checksum) {
      return false;
    }

    changes.forEach((entry, number) => this.#replace(number, entry));
    this.checksum = checksum;
    this.version = update.version;
    this.time = Date.parse(update.time);
    this.askedAt = askedAt;
    return true;
  }

  /**
   * updateFor returns the update that turns an earlier list into this one. numbers are the tickets that have changed.
   * @param {number[]} numbers
   * @returns {Update}
   */
  updateFor(numbers) {
    return {
      version: this.version,
      time: new Date(this.time).toISOString(),
      count: this.byNumber.size,
      checksum: this.checksum,
      tickets: numbers.flatMap((number) => this.byNumber.get(number) ?? []),
      removed: numbers.filter((number) => !this.byNumber.has(number)),
    };
  }

  /**
   * @param {number} number
   * @param {Entry | undefined} entry
   */
  #replace(number, entry) {
    this.byHash.delete(this.byNumber.get(number)?.hash);
    if (entry) {
      this.byNumber.set(number, entry);
      this.byHash.set(entry.hash, entry);
    } else {
      this.byNumber.delete(number);
    }
  }
}

/** crcTable has the CRC-32 (IEEE) of each byte. Browsers have no function for this checksum. */
const crcTable = Int32Array.from({length: 256}, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) {
    crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
  }
  return crc;
});

const encoder = new TextEncoder();

/** encoded is reused, because allocating for each ticket takes most of the time. The longest ticket is far shorter. */
const encoded = new Uint8Array(4096);

/**
 * checksumOf returns what a ticket adds to the checksum of its list.
 * @param {Entry | undefined} entry
 */
function checksumOf(entry) {
  if (!entry) {
    return 0;
  }

  const {ticket, hash, place, category, ticketType, checkedIn, outside} = entry;
  const fields = [ticket, hash, place, category, ticketType, checkedIn && Date.parse(checkedIn), outside ? 1 : ''];
  const {written = 0} = encoder.encodeInto(fields.join('\n'), encoded);

  let crc = -1;
  for (let i = 0; i < written; i++) {
    crc = crcTable[(crc ^ encoded[i]) & 0xff] ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}
