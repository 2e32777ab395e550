// The browser's storage. It may be blocked or full; a value then lasts only as long as the page.

class Store {
  /** @type {Map<string, string>} the values that the browser has refused */
  #refused = new Map();

  /** @param {() => Storage} open throws if the storage is blocked */
  constructor(open) {
    this.open = open;
  }

  /**
   * get returns a value, or nothing if it is missing or damaged.
   * @param {string} key
   * @returns {any}
   */
  get(key) {
    try {
      return JSON.parse(this.#refused.get(key) ?? this.open().getItem(key) ?? 'null') ?? undefined;
    } catch {
      return undefined;
    }
  }

  /**
   * set reports whether the value survives the page.
   * @param {string} key
   * @param {unknown} value undefined removes it
   */
  set(key, value) {
    try {
      if (value === undefined) {
        this.open().removeItem(key);
      } else {
        this.open().setItem(key, JSON.stringify(value));
      }
      this.#refused.delete(key);
      return true;
    } catch {
      this.#refused.set(key, JSON.stringify(value ?? null));
      return false;
    }
  }

  /** @returns {string[]} */
  keys() {
    try {
      return [...new Set([...this.#refused.keys(), ...Object.keys(this.open())])];
    } catch {
      return [...this.#refused.keys()];
    }
  }

  /**
   * take returns a value once.
   * @param {string} key
   */
  take(key) {
    const value = this.get(key);
    this.set(key, undefined);
    return value;
  }
}

export const tab = new Store(() => sessionStorage);
export const device = new Store(() => localStorage);

/** doorsKey has a value on a device where a door can open without the server. See door/profiles.js. */
export const doorsKey = `dems-doors ${location.pathname}`;
