// The words of a map.

/** elementWords are those of <dems-hall>, which has no catalogue. A shop can replace each of them. */
export const elementWords = {
  row: 'row',
  rows: 'rows {first} to {last}',
  place: 'seat',
  places: 'seats',
  free: 'available',
  chosen: 'selected',
  yours: 'yours',
  taken: 'taken',
  blocked: 'blocked',
  front: 'Front',
  category: 'Category {number}',
  underlined: 'underlined',
  map: 'Seat map. Use the arrow keys to move, and plus and minus to zoom.',
  far: 'Zoom in to select a seat.',
  sections: 'All sections',
  unnamed: 'Other seats',
  from: 'From {place}',
  room: '{free} of {all} seats available',
  whole: 'Whole hall',
  zoomIn: 'Zoom in',
  zoomOut: 'Zoom out',
  ticketTypes: 'Ticket types',
  noType: 'No type',
  lost: 'No longer available: {places}.',
  most: 'You can select at most {max}. To deselect a seat, click it again.',
};

/** hallWords are the words in use. The element fills them with elementWords, and the console from its catalogue. */
export const hallWords = /** @type {typeof elementWords} */ ({});

/**
 * fill puts values where a sentence has their names in braces.
 * @param {string} sentence
 * @param {Record<string, string | number>} values
 */
export function fill(sentence, values) {
  return sentence.replace(/\{(\w+)\}/g, (found, name) => `${values[name] ?? found}`);
}
