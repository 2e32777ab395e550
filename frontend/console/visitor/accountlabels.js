// The words by which a guest chooses among the accounts of one address.

import {moment} from '../common/captions.js';
import {t} from '../common/language.js';

/** @typedef {{customerID: string, name?: string, city: string, updatedAt?: string, bookings?: number}} Account */

/**
 * accountLabels returns a different label for each of accounts.
 * @param {import('../common/session.js').Session} session
 * @param {Account[]} accounts
 */
export function accountLabels(session, accounts) {
  const labels = accounts.map(({name, city, updatedAt, bookings}) => {
    const facts = [
      !session.hasOneCity && session.cityName(city),
      bookings !== undefined && t('signIn.bookings', {count: bookings}),
      updatedAt && t('signIn.updated', {time: moment(updatedAt)}),
    ];
    return {name: name || t('signIn.nameless'), facts: facts.filter(Boolean).join(', ')};
  });

  // All labels get a number, because a name can look like another one with its number.
  const readings = labels.map(({name, facts}) => (name + facts).normalize('NFKC').replace(/[\s\p{Cf}]/gu, ''));
  const areDistinct = new Set(readings.map((reading) => reading.toLowerCase())).size === labels.length;
  return labels.map((label, index) => ({...label, number: areDistinct ? '' : `${index + 1}. `}));
}
