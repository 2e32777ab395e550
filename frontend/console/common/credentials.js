// The proof of who the user is. It is in the header of each request, and stays in this tab unless the user chooses to
// keep it on the device.

import {Failure, asFailure} from './failure.js';
import {roleOf} from './ids.js';
import {t} from './language.js';
import {refresh} from './provider.js';
import {device, tab} from './storage.js';

const headersKey = 'dems';
const grantKey = 'dems-grant';

/** deviceKey includes the page's path, because one host may serve several clusters. */
const deviceKey = `dems-token ${location.pathname}`;

/** signOuts carries the name of a user who has signed out to the other tabs, which may have tokens of their own. */
export const signOuts = new BroadcastChannel(deviceKey);

/** refreshAfter is the part of a token's lifetime after which it is renewed. The rest bridges a provider's outage. */
const refreshAfter = 0.5;

/** retryInterval is how many milliseconds a provider that has failed is left alone. */
const retryInterval = 2000;

/** @typedef {import('./provider.js').Grant} Grant */

/** @param {string} token */
export const bearer = (token) => ({Authorization: `Bearer ${token}`});

/**
 * claimsOf reads the token in headers without checking it. It returns nothing unless that is a JWT.
 * @param {Record<string, string>} headers
 * @returns {{iss?: string, sub: string, role?: string} | undefined}
 */
function claimsOf(headers) {
  try {
    return JSON.parse(atob(headers.Authorization.split('.')[1].replaceAll('-', '+').replaceAll('_', '/')));
  } catch {
    return undefined;
  }
}

/** Credentials are the headers that identify a user. They renew a provider's token. */
export class Credentials {
  /** @type {Promise<void> | undefined} */
  #refreshing = undefined;
  #retryAt = 0;
  #isStored = false;
  /** wereKept is true if they are from an earlier visit. */
  wereKept = false;

  /**
   * @param {Record<string, string>} headers a token, or the name where authentication is off; none for nobody
   * @param {Grant} [grant]
   * @param {boolean} [stays] whether they are kept on the device after the tab is closed
   */
  constructor(headers = {}, grant = undefined, stays = false) {
    this.headers = headers;
    this.grant = grant;
    this.stays = stays;
  }

  /** stored returns the credentials that this tab had before it was loaded again, or else those of the device. */
  static stored() {
    const own = new Credentials(tab.get(headersKey), tab.get(grantKey));
    const kept = device.get(deviceKey);
    const found = own.areEmpty && kept ? new Credentials(kept, undefined, true) : own;
    found.wereKept = true;
    return found;
  }

  /** haveLeftDevice reports whether another tab has signed out, or has replaced the token that the tabs share. */
  get haveLeftDevice() {
    return this.stays && device.get(deviceKey)?.Authorization !== this.headers.Authorization;
  }

  /** seemToBeOfStaff reads a token of DEMS without checking it. It only selects the advice when that is rejected. */
  get seemToBeOfStaff() {
    const {sub, role} = claimsOf(this.headers) ?? {};
    return !this.areFromProvider && Boolean(role || (typeof sub === 'string' && roleOf(sub) !== 'customer'));
  }

  get whereKept() {
    if (!this.#isStored) {
      return t('session.notStored');
    }
    return t(this.stays ? 'session.onDevice' : 'session.inTab');
  }

  get areEmpty() {
    return Object.keys(this.headers).length === 0;
  }

  /** areFromProvider reports whether the token names an issuer. Those that staff hand out name none. */
  get areFromProvider() {
    const claims = claimsOf(this.headers);
    return claims ? Boolean(claims.iss) : this.grant !== undefined;
  }

  get areRenewable() {
    return Boolean(this.grant?.refreshToken);
  }

  store() {
    tab.set(grantKey, this.areRenewable ? this.grant : undefined);
    this.#isStored = tab.set(headersKey, this.stays ? {} : this.headers);
    if (this.stays) {
      this.#isStored = device.set(deviceKey, this.headers);
    }
  }

  /** @param {boolean} sparesDevice leaves the token on the device, for the other tabs to use */
  forget(sparesDevice) {
    if (!sparesDevice && device.get(deviceKey)?.Authorization === this.headers.Authorization) {
      device.set(deviceKey, undefined);
    }

    this.stays = false;
    this.headers = {};
    this.grant = undefined;
    this.store();
  }

  /** leaveDevice removes any token of the same user from the device. A closed tab may have left it there. */
  leaveDevice() {
    const user = claimsOf(this.headers)?.sub;
    if (user && claimsOf(device.get(deviceKey))?.sub === user) {
      device.set(deviceKey, undefined);
    }
  }

  /** current returns the headers for a request. It waits for the provider only if the token has expired. */
  async current() {
    const used = this.grant?.lifetime ? (Date.now() - this.grant.received) / this.grant.lifetime : 0;
    if (used >= 1) {
      await this.#renew();
    } else if (used >= refreshAfter) {
      this.#renew();
    }
    return this.headers;
  }

  /**
   * replace returns newer headers than those that a front end has rejected, or none if there will never be any. It
   * throws a Failure while the provider is unavailable, because that must not sign anybody out.
   * @param {Record<string, string>} rejected
   */
  async replace(rejected) {
    if (this.headers === rejected) {
      await this.#renew();
    }

    if (this.headers !== rejected) {
      return this.headers;
    }
    if (this.areRenewable) {
      throw new Failure(t('provider.notRenewed'), 503, 'unavailable');
    }
    return undefined;
  }

  /** renew joins the refresh that is under way: a provider may end the session if a refresh token comes twice. */
  #renew() {
    if (this.grant?.refreshToken && Date.now() >= this.#retryAt) {
      this.#refreshing ??= this.#refresh(this.grant);
    }
    return this.#refreshing;
  }

  /** @param {Grant} grant */
  async #refresh(grant) {
    const next = await refresh(grant).catch(asFailure);
    this.#refreshing = undefined;
    if (this.grant !== grant) {
      return; // the user has signed out meanwhile
    }

    if (!(next instanceof Failure)) {
      this.grant = next;
      this.headers = bearer(next.accessToken);
    } else if (next.isOutage) {
      this.#retryAt = Date.now() + retryInterval;
    } else {
      this.grant = undefined;
    }
    this.store();
  }
}
