// Loading account.js on demand.

/** loadAccount returns nothing if the file is missing. recovery.js then reloads the page. */
export async function loadAccount() {
  const script = await import('./account.js').catch(() => undefined);
  if (!script) {
    dispatchEvent(new Event('filemissing'));
  }
  return script;
}
