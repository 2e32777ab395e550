// Which language the page has. The front end puts one catalogue into the page, so another language is another page.

import {hallWords} from './common/hallwords.js';
import {locale, t, useCatalogue} from './common/language.js';
import {html} from './common/markup.js';
import {device, tab} from './common/storage.js';

/** @typedef {Record<string, import('./common/language.js').Entry>} Catalogue */

/** choiceKey includes the page's path, because one host may serve several sites. */
const choiceKey = `dems-language ${location.pathname}`;

/** stateKey carries history.state to the page in the other language, so that a reload keeps the tickets open. */
const stateKey = 'dems-history';

const data = /** @type {HTMLElement} */ (document.getElementById('language'));
data.remove(); // its texts are not content of the page

/** @type {{code: string, offered: {code: string, name: string}[], texts: Catalogue}} */
const page = JSON.parse(data.textContent ?? '');

/** @type {Catalogue | undefined} */
let current;

/**
 * isLeavingForLanguage reports whether the guest prefers another of the site's languages, and loads that page if so.
 * The front end has only followed Accept-Language, and doesn't know what she has chosen with the switch.
 */
export function isLeavingForLanguage() {
  const address = new URL(location.href);
  const asked = address.searchParams.get('lang');
  if (asked !== null) { // even if a cache has answered in another language, because asking again would never end
    if (asked === page.code) {
      device.set(choiceKey, asked);
    }
    address.searchParams.delete('lang'); // whoever is sent this address gets their own language
    history.replaceState(tab.take(stateKey) ?? history.state, '', address);
    return false;
  }

  const preferred = [device.get(choiceKey), ...navigator.languages].map(offeredFor).find(Boolean) ?? page.code;
  if (preferred === page.code) {
    return false;
  }

  tab.set(stateKey, history.state);
  address.searchParams.set('lang', preferred);
  location.replace(address);
  return true;
}

/**
 * offeredFor returns the code of the site's language for tag. Any region will do if the site lacks the exact one.
 * @param {unknown} tag
 */
function offeredFor(tag) {
  const codes = page.offered.map(({code}) => code);
  const [wanted] = String(tag).split('-');
  return codes.find((code) => code === tag) ?? codes.find((code) => code.split('-')[0] === wanted);
}

/**
 * speak sets the language of everything that is rendered from now on.
 * @param {Catalogue} catalogue
 */
export function speak(catalogue = page.texts) {
  if (catalogue === current) {
    return;
  }

  current = catalogue;
  useCatalogue(catalogue);
  Object.assign(hallWords, seatMapWords());
  document.documentElement.lang = catalogue === page.texts ? page.code : locale().split('-')[0];
  document.querySelector('.skip')?.replaceChildren(t('page.skip'));
}

/** languageSwitch links to this page in each other language. Staff pages have only English, so they get no switch. */
export function languageSwitch() {
  const others = current === page.texts ? page.offered.filter(({code}) => code !== page.code) : [];
  return others.length > 0 && html`
    <span class="languages">${others.map(({code, name}) => html`
      <a href="?lang=${code}${location.hash}" lang="${code}" hreflang="${code}">${name}</a>`)}</span>`;
}

/** @returns {typeof hallWords} with their placeholders, which the seat map fills in */
function seatMapWords() {
  return {
    row: t('map.row'),
    rows: t('map.rows'),
    place: t('map.place'),
    places: t('map.places'),
    free: t('map.free'),
    chosen: t('map.chosen'),
    yours: t('map.yours'),
    taken: t('map.taken'),
    blocked: t('map.blocked'),
    front: t('map.front'),
    category: t('map.category'),
    underlined: t('map.underlined'),
    map: t('map.map'),
    far: t('map.far'),
    sections: t('map.sections'),
    unnamed: t('map.unnamed'),
    from: t('map.from'),
    room: t('map.room'),
    whole: t('map.whole'),
    zoomIn: t('map.zoomIn'),
    zoomOut: t('map.zoomOut'),
    ticketTypes: t('map.ticketTypes'),
    noType: t('map.noType'),
    lost: t('map.lost'),
    most: t('map.most'),
  };
}
