// Tokens from an identity provider: authorization code with PKCE, and refresh tokens.

import {Failure} from './failure.js';
import {t} from './language.js';
import {tab} from './storage.js';
import {deadline} from './time.js';

const pendingKey = 'dems-sign-in';

/** @typedef {import('./types.js').SignIn} SignIn */

/**
 * @typedef {object} Grant The tokens that a provider has given. Times are by the browser's clock, which may be wrong.
 * @property {SignIn} provider
 * @property {string} accessToken
 * @property {string} [refreshToken]
 * @property {number} received
 * @property {number} lifetime of the access token, in milliseconds; 0 if the provider does not say
 */

/**
 * beginSignIn redirects to an identity provider, which redirects back here with an authorization code.
 * @param {SignIn} provider
 */
export async function beginSignIn(provider) {
  if (!isSecureContext) {
    throw new Failure(t('provider.insecure'));
  }

  const state = crypto.randomUUID();
  const verifier = crypto.randomUUID() + crypto.randomUUID();
  const back = location.origin + location.pathname;
  if (!tab.set(pendingKey, {provider, state, verifier, back})) {
    throw new Failure(t('provider.noStorage'));
  }

  const address = new URL(provider.authorize);
  const parameters = {
    response_type: 'code',
    client_id: provider.client,
    redirect_uri: back,
    scope: provider.scope || 'openid',
    ...(provider.audience && {audience: provider.audience}),
    state,
    nonce: crypto.randomUUID(), // some providers demand one; it comes back in the ID token, which the console ignores
    code_challenge: await challengeOf(verifier),
    code_challenge_method: 'S256',
  };
  for (const [name, value] of Object.entries(parameters)) {
    address.searchParams.set(name, value);
  }
  location.assign(address);
}

/** @param {string} verifier */
async function challengeOf(verifier) {
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(verifier));
  const base64 = btoa(String.fromCharCode(...new Uint8Array(digest)));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** finishSignIn exchanges the code in the page's address for a grant. It returns none if no provider led here. */
export async function finishSignIn() {
  const answer = new URLSearchParams(location.search);
  const pending = tab.take(pendingKey) ?? {};
  if (!answer.has('state')) {
    return undefined;
  }

  history.replaceState(null, '', location.pathname);
  if (!pending.provider || answer.get('state') !== pending.state) {
    throw new Failure(t('provider.otherTab'));
  }
  const code = answer.get('code');
  if (!code) {
    throw new Failure(answer.get('error_description') ?? t('provider.refused'));
  }

  return askForGrant(pending.provider, {
    grant_type: 'authorization_code',
    code,
    redirect_uri: pending.back,
    code_verifier: pending.verifier,
  });
}

/**
 * refresh exchanges a grant's refresh token for a new grant.
 * @param {Grant} grant
 */
export function refresh({provider, refreshToken = ''}) {
  return askForGrant(provider, {grant_type: 'refresh_token', refresh_token: refreshToken});
}

/**
 * @param {SignIn} provider
 * @param {Record<string, string>} parameters
 * @returns {Promise<Grant>}
 */
async function askForGrant(provider, parameters) {
  const body = new URLSearchParams({...parameters, client_id: provider.client});
  const response = await fetch(provider.token, {method: 'POST', body, signal: deadline()}).catch(() => undefined);
  const given = await response?.json().catch(() => undefined);
  if (!given?.access_token) {
    throw new Failure(given?.error_description ?? t('provider.noToken'), response?.status);
  }

  return {
    provider,
    accessToken: given.access_token,
    refreshToken: given.refresh_token ?? parameters.refresh_token, // not every provider rotates it
    received: Date.now(),
    lifetime: Number(given.expires_in) * 1000 || 0,
  };
}
