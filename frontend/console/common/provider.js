// Tokens from an identity provider: authorization code with PKCE, and refresh tokens.

import {Failure} from './failure.js';
import {t} from './language.js';
import {device, tab} from './storage.js';
import {deadline} from './time.js';

const pendingKey = 'dems-sign-in';

/** signedOutKey has a value from a sign-out until the next sign-in through a provider. */
const signedOutKey = `dems-provider-signed-out ${location.pathname}`;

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
    ...(device.get(signedOutKey) && {prompt: 'login'}),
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

/** demandLogin keeps the provider's own session from signing the next person in as the user who has signed out. */
export function demandLogin() {
  device.set(signedOutKey, true);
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
  if (!isFrom(pending.provider, answer)) {
    throw new Failure(t('provider.otherIssuer'));
  }
  const code = answer.get('code');
  if (!code) {
    throw new Failure(answer.get('error_description') ?? t('provider.refused'));
  }

  const grant = await askForGrant(pending.provider, {
    grant_type: 'authorization_code',
    code,
    redirect_uri: pending.back,
    code_verifier: pending.verifier,
  });
  device.set(signedOutKey, undefined);
  return grant;
}

/**
 * isFrom reports whether answer may be the response of provider (RFC 9207). A dishonest provider could otherwise pass
 * the user on to an honest one, and would then be sent that provider's code.
 * @param {SignIn} provider
 * @param {URLSearchParams} answer
 */
function isFrom(provider, answer) {
  const issuers = answer.getAll('iss');
  return issuers.length > 0 ? issuers.every((issuer) => issuer === provider.issuer) : !provider.sendsIssuer;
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
