// Keeping the console's own files on the device, for worker.js to serve when the network fails.

import {deadline} from '../common/time.js';

/** root is the address of the page, and the scope of the service worker. Scripts are in console/bundle/. */
const root = new URL('../../', import.meta.url).href;

/** cacheName is the same in worker.js. */
const cacheName = `dems-door ${root}`;

/** downloadTimeout is in milliseconds. */
const downloadTimeout = 60_000;

/**
 * @typedef {'done' | 'insecure' | 'unsupported' | 'outdated' | 'failed'} Installation It is outdated if the server has
 * another version of the console than this page.
 */

/**
 * install stores the files of the running console, and registers the service worker. It can be called again at any
 * time, and then fetches only what is missing.
 * @param {string[]} extras the addresses of files that the page loads only on some devices
 * @returns {Promise<Installation>}
 */
export async function install(extras) {
  if (!isSecureContext) {
    return 'insecure';
  }

  try {
    if (!navigator.serviceWorker) {
      return 'unsupported';
    }
    if (!await storeFiles(extras)) {
      return 'outdated';
    }

    const known = await navigator.serviceWorker.getRegistration(root);
    if (known?.scope !== root || !known.active) {
      await navigator.serviceWorker.register(`${root}console/door-worker.js`, {scope: root});
      await Promise.race([navigator.serviceWorker.ready, new Promise((_, reject) => {
        deadline().onabort = reject;
      })]);
    }
    return 'done';
  } catch {
    return 'failed';
  }
}

/** uninstall removes what install has left, if anything. */
export async function uninstall() {
  try {
    const known = await navigator.serviceWorker.getRegistration(root);
    await (known?.scope === root && known.unregister());
    await caches.delete(cacheName);
  } catch {
    // A browser that lacks or forbids these has nothing installed.
  }
}

/**
 * storeFiles reports whether the cache holds this version of the console. It stores the page after the files that the
 * page needs, and deletes older files last, so the cache always has a console that works.
 * @param {string[]} extras
 */
async function storeFiles(extras) {
  const bundle = `${root}console/bundle/`;
  const script = [...document.scripts].map(({src}) => src).filter((src) => src.startsWith(bundle)).at(-1) ?? '';
  const files = [script, import.meta.url, ...extras];
  const cache = await caches.open(cacheName);
  const stored = (/** @type {string} */ address) => cache.match(address, {ignoreVary: true});
  const startsScript = async (/** @type {Response | undefined} */ response) => {
    return Boolean((await response?.clone().text())?.includes(script.slice(root.length)));
  };

  // The service worker never answers for this address of the page.
  const newPage = await startsScript(await stored(root)) ? undefined : await get(`${root}console/index.html`);
  if (newPage && !await startsScript(newPage)) {
    return false;
  }

  for (const file of files) {
    if (!await stored(file)) {
      await cache.put(file, await get(file));
    }
  }
  if (newPage) {
    await cache.put(root, newPage);
    const older = (await cache.keys()).filter(({url}) => url !== root && !files.includes(url));
    await Promise.all(older.map((request) => cache.delete(request)));
  }
  return true;
}

/**
 * get throws if a proxy responds with a page of its own, which must neither be stored nor count as an upgrade.
 * @param {string} address
 */
async function get(address) {
  const response = await fetch(address, {signal: deadline(downloadTimeout), redirect: 'error'});
  if (!response.ok) {
    throw new Error(`${address} has the status ${response.status}`);
  }

  const isPage = response.headers.get('Content-Type')?.startsWith('text/html');
  if (isPage && !(address.endsWith('.html') && (await response.clone().text()).includes('./console/'))) {
    throw new Error(`${address} is not from DEMS`);
  }
  return response;
}
