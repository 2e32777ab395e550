// The views for staff. console.js loads this module only when one of them is needed, so visitors never do.

import {AddressBook} from './common/addressbook.js';
import {CityView} from './manager/city.js';
import {ClusterView} from './operator/cluster.js';
import {DoorView} from './door/door.js';
import {ImportView} from './manager/import.js';

export {default as english} from '../../internal/language/catalogues/en.json';
export {default as styles} from './staff.css';
export {bookingForField} from './common/bookingfor.js';

/** @param {import('./common/session.js').Session} session */
export function viewsFor(session) {
  session.addressBook = new AddressBook(session);
  const city = new CityView(session);
  return {
    city,
    import: new ImportView(session, (month) => city.showMonth(month)),
    door: new DoorView(session),
    cluster: new ClusterView(session),
  };
}
