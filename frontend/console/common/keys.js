// The key of an event: its type and ID as they appear in URLs, for example play/TOR:hamlet.

/** @param {Record<string, any>} event or a change that names one */
export function keyOf(event) {
  return `${event.eventType}/${event.eventID}`;
}

/**
 * linkTo returns the fragment of the address of an event's page. It escapes punctuation at the end of the ID, which
 * mail programs would take for that of a sentence.
 * @param {Record<string, any>} event
 */
export function linkTo(event) {
  return `#events/${keyOf(event)}`.replace(/[._-]$/, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);
}

/**
 * eventOf is the reverse of keyOf.
 * @param {string | undefined} key
 */
export function eventOf(key) {
  const [eventType, eventID] = String(key).split('/');
  return {eventType, eventID};
}
