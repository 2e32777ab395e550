// Recovery from a missing script. During an upgrade, the page can come from one version, and a front end of another
// version then doesn't have its files. This script is part of the page itself, because any file could be missing.
//
// A reload loses no seats: the cluster keeps the holds, and the tab keeps the sign-in.

/** slowestRetry is in seconds. Retries slow down, because the files also fail when a crowd has filled the server. */
const slowestRetry = 8;

/** hasSwitched is true once this page has tried the files of another version. */
let hasSwitched = false;

/**
 * isOwnScript reports whether target loads one of the console's files. A CDN or a browser extension can add scripts to
 * the page, even from the same origin. The console works without those, so their failure must not restart it.
 * @param {EventTarget | null} target
 * @returns {target is HTMLScriptElement}
 */
function isOwnScript(target) {
  return target instanceof HTMLScriptElement && target.src.startsWith(new URL('./console/', document.baseURI).href);
}

/** pause waits for roughly the given number of seconds. It is partly random, so that a crowd doesn't retry in step. */
function pause(seconds = 1) {
  return new Promise((resolve) => setTimeout(resolve, seconds * (500 + Math.random() * 1000)));
}

/** currentPage returns the page of whichever front end serves the files. It waits for as long as none does. */
async function currentPage() {
  for (let failures = 1; ; failures++) {
    const response = await fetch('./console/index.html', {cache: 'no-store'}).catch(() => undefined);
    const text = response?.ok && await response.text().catch(() => undefined);
    if (text) {
      return new DOMParser().parseFromString(text, 'text/html');
    }
    await pause(Math.min(failures, slowestRetry));
  }
}

/** reload is the only way to retry a module, because browsers remember a failure for as long as the page lives. */
async function reload() {
  await pause();
  await currentPage(); // without a front end, the browser would show its own error page, which never retries
  location.reload();
}

/**
 * switchVersion starts the console from the files of the other version. A reload would not help for as long as a
 * cache or a proxy keeps returning this page.
 * @param {HTMLScriptElement} failed
 */
async function switchVersion(failed) {
  const page = await currentPage();
  const source = [...page.scripts].find(isOwnScript)?.src;
  if (hasSwitched || !source || source === failed.src) {
    await reload();
    return;
  }

  hasSwitched = true;
  const script = Object.assign(document.createElement('script'), {type: 'module', src: source});
  document.body.replaceWith(page.body);
  document.head.append(...page.querySelectorAll('link'), script);
}

addEventListener('error', ({target}) => isOwnScript(target) && switchVersion(target), {capture: true});
addEventListener('filemissing', reload);
