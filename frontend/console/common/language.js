// Everything that a guest reads comes from a catalogue in internal/language/catalogues. Write each key as a whole
// literal, because the bundler replaces it with its position in the catalogue. The language is not known while modules
// load, so look texts up only inside functions.

/** @typedef {string | Partial<Record<Intl.LDMLPluralRule, string>>} Entry A text, or its plural forms. */
/** @typedef {Record<string, unknown>} Values By the names of placeholders. The value count selects the plural form. */

/** @type {Record<string, Entry>} */
let entries = {};

/** @type {Map<Intl.DateTimeFormatOptions, Intl.DateTimeFormat>} Creating a format takes much longer than using it. */
const dateFormats = new Map();

/** @type {Map<string | undefined, Intl.DateTimeFormat>} by zone */
const zoneFormats = new Map();

/** @type {Intl.PluralRules} */
let pluralRules;

/** @type {Intl.NumberFormat} */
let numberFormat;

/** @param {Record<string, Entry>} catalogue */
export function useCatalogue(catalogue) {
  entries = catalogue;
  dateFormats.clear();
  zoneFormats.clear();
  pluralRules = new Intl.PluralRules(locale());
  numberFormat = new Intl.NumberFormat(locale());
}

/** @returns {string} such as fr-CA */
export function locale() {
  return String(entries['language.locale']);
}

/** isEnglish reports whether the page has the language of the API's own texts, and so can show those. */
export function isEnglish() {
  return locale().split('-')[0] === 'en';
}

/**
 * t returns the text for key, with values in its placeholders. A placeholder without a value stays. Numbers are
 * formatted as quantities, so pass a ticket's number as a string.
 * @param {TextKey} key
 * @param {Values} [values]
 */
export function t(key, values) {
  return rich(key, values).join('');
}

/**
 * rich is like t, but values may be markup. Put its result into an html template, which escapes everything else.
 * @param {TextKey} key
 * @param {Values} values
 * @returns {unknown[]}
 */
export function rich(key, values = {}) {
  const entry = entries[key] ?? key; // a module that a test loads by itself has no catalogue
  const sentence = typeof entry === 'string' ? entry : entry[pluralRules.select(Number(values.count))] ?? entry.other;
  return String(sentence).split(/\{(\w+)\}/).map((part, index, parts) => {
    if (index % 2 === 0) {
      const followsStop = String(values[parts[index - 1]]).endsWith('.'); // such as that of an abbreviated month
      return followsStop ? part.replace(/^\./, '') : part;
    }
    const value = values[part] ?? `{${part}}`;
    return typeof value === 'number' ? formatNumber(value) : value;
  });
}

/** @param {number} number */
export function formatNumber(number) {
  return numberFormat.format(number);
}

/**
 * formatDate returns a day or a month. For a time of day, use timeOfDay.
 * @param {string | number} time
 * @param {Intl.DateTimeFormatOptions} style a constant, because its format is cached
 */
export function formatDate(time, style) {
  const format = dateFormats.get(style) ?? new Intl.DateTimeFormat(locale(), style);
  dateFormats.set(style, format);

  // Intl has no ordinal numbers, but French writes 1er.
  const isFirst = (/** @type {Intl.DateTimeFormatPart} */ {type, value}) => type === 'day' && value === '1';
  const parts = format.formatToParts(new Date(time));
  return parts.map((part) => isFirst(part) ? t('time.firstOfMonth') : part.value).join('');
}

/**
 * zoneName returns the short name that a time zone has at time, such as CEST.
 * @param {string} time
 * @param {string | undefined} timeZone one that the browser knows; by default, that of the device
 */
export function zoneName(time, timeZone) {
  const format = zoneFormats.get(timeZone) ?? new Intl.DateTimeFormat(locale(), {timeZone, timeZoneName: 'short'});
  zoneFormats.set(timeZone, format);
  return format.formatToParts(new Date(time)).find(({type}) => type === 'timeZoneName')?.value;
}
