// The service worker of a door, which front ends serve as /console/door-worker.js. If the network fails, it serves the
// page and its files from the cache that install.js has filled. It knows no version of the console, and stores nothing.

/** @type {any} TypeScript can't check a worker and a page in one project. */
const worker = self;

/** @type {string} the address of the page */
const root = worker.registration.scope;

/** cacheName is the same in install.js. */
const cacheName = `dems-door ${root}`;

/** patience is for how many milliseconds the network may be silent before the cache is used. */
const patience = 2000;

/** shortPatience replaces it for the files of a page that has come from the cache, which would each wait again. */
const shortPatience = 200;

/** consoleScript matches the page of each version. A header would not do, because proxies add and replace those. */
const consoleScript = /<script[^>]+console\/bundle\//;

let isPageFromCache = false;

/**
 * networkFirst returns the response of DEMS. It returns the cached one if the network fails or is silent, if the server
 * is unavailable or busy, or if something else responds, such as a proxy or the login page of a Wi-Fi.
 * @param {Request} request
 * @param {string} address under which the cache has the response
 */
async function networkFirst(request, address) {
  const fresh = fetch(request);
  fresh.catch(() => {}); // it may fail long after the cache has answered
  const cached = await caches.match(address, {cacheName, ignoreVary: true}).catch(() => undefined);
  if (!cached) {
    return fresh;
  }

  const isPage = address === root;
  const silence = new Promise((resolve) => setTimeout(resolve, isPageFromCache && !isPage ? shortPatience : patience));
  const isUsable = fresh.then((response) => isFromDems(response, isPage)).catch(() => false);
  const works = await Promise.race([isUsable, silence]);
  if (isPage) {
    isPageFromCache = !works;
  }
  return works ? fresh : cached;
}

/**
 * isFromDems reports whether response is that of a working front end, of any version. It waits for the whole body,
 * because a network can also fall silent halfway.
 * @param {Response} response
 * @param {boolean} isPage
 */
async function isFromDems(response, isPage) {
  const body = await response.clone().blob();
  if (isPage) {
    return response.ok && consoleScript.test(await body.text());
  }

  // The 404 of DEMS makes recovery.js load the server's version of the console.
  const type = response.headers.get('Content-Type') ?? '';
  return response.ok ? /javascript|wasm/.test(type) : response.status === 404 && type.includes('problem+json');
}

worker.addEventListener('install', () => worker.skipWaiting());

// The open page may need a file later, such as the camera's decoder.
worker.addEventListener('activate', (/** @type {any} */ event) => event.waitUntil(worker.clients.claim()));

// Everything else bypasses the worker: the API, and console/index.html, by which recovery.js looks for a server.
worker.addEventListener('fetch', (/** @type {any} */ event) => {
  const {request} = event;
  const [address] = request.url.split(/[?#]/);
  const isPage = request.mode === 'navigate' && address === root;
  if (request.method === 'GET' && (isPage || address.startsWith(`${root}console/bundle/`))) {
    event.respondWith(networkFirst(request, address));
  }
});

export {};
