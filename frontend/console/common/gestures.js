// Touch and mouse gestures on a seat map. Dragging with one finger needs no code, because the browser scrolls.

/** @typedef {import('./zoom.js').Zoom} Zoom */

/** slack is how many pixels a mouse may move within a click. */
const slack = 5;

/**
 * watchGestures listens at the floor alone, so that scrolling elsewhere never waits for it.
 * @param {HTMLElement} floor
 * @param {Zoom} zoom
 * @param {AbortSignal} signal
 */
export function watchGestures(floor, zoom, signal) {
  const options = {signal, capture: true, passive: false};
  watchPinch(floor, zoom, options);
  watchPointer(floor, zoom, options);
}

/**
 * watchPinch keeps the same point of the floor between two fingers.
 * @param {HTMLElement} floor
 * @param {Zoom} zoom
 * @param {AddEventListenerOptions} options
 */
function watchPinch(floor, zoom, options) {
  let grip = {fraction: [0, 0], scale: 1, spread: 1};

  const follow = (/** @type {TouchEvent} */ event) => {
    const {0: one, 1: other} = event.touches;
    if (!other) {
      if (zoom.isPinched) {
        zoom.endPinch(grip.scale);
      }
      return;
    }

    if (event.cancelable) {
      event.preventDefault();
    }
    const middle = {x: (one.clientX + other.clientX) / 2, y: (one.clientY + other.clientY) / 2};
    const spread = Math.hypot(one.clientX - other.clientX, one.clientY - other.clientY) || 1;
    if (!zoom.isPinched || event.type !== 'touchmove') {
      zoom.isPinched = true;
      grip = {fraction: zoom.fractionAt(middle), scale: zoom.scale, spread};
    }
    zoom.to(grip.scale * spread / grip.spread, grip.fraction, middle);
  };
  for (const type of /** @type {const} */ (['touchstart', 'touchmove', 'touchend', 'touchcancel'])) {
    floor.addEventListener(type, follow, options);
  }

  // A pinch on a touchpad arrives as the wheel with Ctrl.
  floor.addEventListener('wheel', (event) => {
    if (event.ctrlKey) {
      event.preventDefault();
      const turn = Math.min(Math.max(event.deltaY, -30), 30);
      zoom.to(zoom.scale * Math.exp(-turn / 100), zoom.fractionAt(event), event);
    }
  }, options);
}

/**
 * watchPointer lets a mouse drag the map, and lets a tap zoom in while the seats are too small to hit. Neither selects
 * a seat, nor does the second half of a double tap.
 * @param {HTMLElement} floor
 * @param {Zoom} zoom
 * @param {AddEventListenerOptions} options
 */
function watchPointer(floor, zoom, options) {
  /** @type {PointerEvent | undefined} the last position of a mouse that holds the floor */
  let held;
  let hasDragged = false;
  let hasZoomed = false;

  floor.addEventListener('pointerdown', (event) => {
    const isOnScrollBar = event.target === floor;
    held = event.pointerType === 'mouse' && zoom.isCut && !isOnScrollBar ? event : undefined;
    hasDragged = false;
  }, options);

  floor.addEventListener('pointermove', (event) => {
    held = event.buttons === 1 ? held : undefined;
    if (held && (hasDragged || Math.hypot(held.x - event.x, held.y - event.y) > slack)) {
      hasDragged = true;
      floor.setPointerCapture(event.pointerId);
      floor.scrollBy(held.x - event.x, held.y - event.y);
      held = event;
    }
  }, options);

  floor.addEventListener('click', (event) => {
    if (event.detail === 0) { // from a key or a screen reader
      return;
    }

    const isVoid = hasDragged || (hasZoomed && event.detail > 1);
    hasZoomed = !isVoid && zoom.isFar;
    if (isVoid || hasZoomed) {
      event.stopPropagation();
    }
    if (hasZoomed) {
      zoom.approach(event, true);
    }
  }, options);
}
