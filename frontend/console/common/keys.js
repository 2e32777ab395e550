// The key of an event: its type and ID as they appear in URLs, for example play/TOR:hamlet.

/** @param {Record<string, any>} event or a change that names one */
export function keyOf(event) {
  return `${event.eventType}/${event.eventID}`;
}

/**
 * linkTo returns the fragment of the address of an event's page.
 * @param {Record<string, any>} event
 */
export function linkTo(event) {
  return `#events/${keyOf(event)}`;
}

/**
 * eventOf is the reverse of keyOf.
 * @param {string | undefined} key
 */
export function eventOf(key) {
  const [eventType, eventID] = String(key).split('/');
  return {eventType, eventID};
}
