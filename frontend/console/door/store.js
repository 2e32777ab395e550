// The door's database on the device. It is IndexedDB, because a browser writes localStorage to disk only seconds later,
// and a large list would not fit there.

import {pause} from '../common/time.js';

/** databaseName includes the page's path, because one host may serve several clusters. */
const databaseName = `dems-door ${location.pathname}`;

/** leaseTime is for how many milliseconds a tab keeps a lease without renewing it. */
const leaseTime = 3000;

/** patience is for how many milliseconds the door waits for a database that hangs. */
const patience = 5000;

/**
 * @typedef {'scans' | 'heads' | 'bases' | 'leases'} Table
 * @type {Table[]}
 */
const tables = ['scans', 'heads', 'bases', 'leases'];

/** Store never throws. The storage may be forbidden, full or cleared at any time, and the door has to keep working. */
export class Store {
  /** @type {Promise<IDBDatabase> | undefined} */
  #database = undefined;

  /**
   * read returns the value of a key, or all values. It returns undefined if there is none, and null if reading fails.
   * @param {Table} table
   * @param {string} [key]
   * @returns {Promise<any>}
   */
  async read(table, key) {
    let value;
    const isRead = await this.#transact([table], 'readonly', (transaction) => {
      const records = transaction.objectStore(table);
      const request = key === undefined ? records.getAll() : records.get(key);
      request.onsuccess = () => {
        value = request.result;
      };
    });
    return isRead ? value : null;
  }

  /**
   * write makes all changes or none, and reports whether they are on the disk.
   * @param {[Table, string, unknown][]} changes each has a key and its value; undefined deletes it
   */
  write(changes) {
    const changed = [...new Set(changes.map(([table]) => table))];
    return this.#transact(changed, 'readwrite', (transaction) => {
      for (const [table, key, value] of changes) {
        if (value === undefined) {
          transaction.objectStore(table).delete(key);
        } else {
          transaction.objectStore(table).put(value, key);
        }
      }
      transaction.commit(); // otherwise it would wait for this page, which may be closing
    });
  }

  /**
   * lease reports whether holder is the one tab that may do the job called name, for the next few seconds. Web Locks
   * would need HTTPS, and a tab that a phone has frozen would keep its lock. If the storage fails, the result is
   * true: a job that two tabs do is better than one that none does.
   * @param {string} name
   * @param {string} holder
   */
  async lease(name, holder) {
    let isTaken = false;
    await this.#transact(['leases'], 'readwrite', (transaction) => {
      const leases = transaction.objectStore('leases');
      const request = leases.get(name);
      request.onsuccess = () => {
        const last = request.result;
        isTaken = last?.holder !== holder && Math.abs(Date.now() - last?.time) < leaseTime;
        if (!isTaken) {
          leases.put({holder, time: Date.now()}, name);
        }
      };
    });
    return !isTaken;
  }

  /**
   * transact reports whether a transaction has succeeded.
   * @param {Table[]} names
   * @param {IDBTransactionMode} mode
   * @param {(transaction: IDBTransaction) => void} fill
   * @returns {Promise<boolean>}
   */
  #transact(names, mode, fill) {
    const run = async () => {
      this.#database ??= open();
      const durability = names.includes('scans') ? 'strict' : 'relaxed'; // a scan must survive an empty battery
      const transaction = (await this.#database).transaction(names, mode, {durability});
      fill(transaction);
      return new Promise((resolve) => {
        transaction.oncomplete = () => resolve(true);
        transaction.onabort = () => resolve(false);
      });
    };

    const reopen = () => {
      this.#database = undefined; // browsers close the connection when they clear the storage, or lose its process
      return false;
    };
    return Promise.race([run().catch(reopen), pause(patience).then(() => false)]);
  }
}

/** @returns {Promise<IDBDatabase>} */
function open() {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open(databaseName, 1);
    request.onupgradeneeded = () => tables.forEach((table) => request.result.createObjectStore(table));
    request.onerror = () => reject(request.error);
    request.onsuccess = () => {
      request.result.onversionchange = () => request.result.close();
      resolve(request.result);
    };
  });
}
