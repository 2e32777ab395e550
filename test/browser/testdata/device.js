// Saving and restoring all that a site stores in localStorage and IndexedDB. It knows nothing of the door's formats.

/** @param {IDBRequest} request */
const resultOf = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});

/** @returns {Promise<string>} JSON for restore */
export async function dump() {
  const databases = [];
  for (const {name, version} of await indexedDB.databases()) {
    const database = await resultOf(indexedDB.open(name));
    const tables = {};
    for (const table of database.objectStoreNames) {
      const records = database.transaction(table).objectStore(table);
      const [keys, values] = await Promise.all([records.getAllKeys(), records.getAll()].map(resultOf));
      tables[table] = Object.fromEntries(keys.map((key, index) => [key, values[index]]));
    }
    databases.push({name, version, tables});
  }
  return JSON.stringify({local: {...localStorage}, databases}, null, 1);
}

/** @param {{local: object, databases: {name: string, version: number, tables: object}[]}} device */
export async function restore({local, databases}) {
  Object.assign(localStorage, local);
  for (const {name, version, tables} of databases) {
    const opening = indexedDB.open(name, version);
    opening.onupgradeneeded = () => {
      for (const [table, values] of Object.entries(tables)) {
        const records = opening.result.createObjectStore(table);
        Object.entries(values).forEach(([key, value]) => records.put(value, key));
      }
    };
    (await resultOf(opening)).close();
  }
}
