// The words of a map. A shop can replace each of them.

export const hallWords = {
  row: 'row',
  rows: 'rows {first} to {last}',
  place: 'place',
  places: 'places',
  free: 'free',
  chosen: 'chosen',
  yours: 'yours',
  taken: 'taken',
  blocked: 'blocked',
  front: 'Front',
  category: 'Category {number}',
  underlined: 'underlined',
  map: 'Map of the hall. Arrow keys move, plus and minus zoom.',
  far: 'Zoom in to pick a place.',
  sections: 'All sections',
  unnamed: 'Other places',
  from: 'From {place}',
  room: '{free} of {all} places free',
  whole: 'Whole hall',
  zoomIn: 'Zoom in',
  zoomOut: 'Zoom out',
  ticketTypes: 'Ticket types',
  noType: 'No type',
  seat: 'Seat {number}',
  lost: 'No longer free: {places}.',
  most: 'You can pick up to {max}. Press a chosen place to give it up.',
};

/**
 * fill puts values where a sentence has their names in braces.
 * @param {string} sentence
 * @param {Record<string, string | number>} values
 */
export function fill(sentence, values) {
  return sentence.replace(/\{(\w+)\}/g, (found, name) => `${values[name] ?? found}`);
}
