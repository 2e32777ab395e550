// The scale of a seat map, and which part of it is visible.

/** @typedef {{x: number, y: number}} Pixel A point of the screen. */

/** tooFar is the scale below which a finger cannot even hit the surroundings of a seat. */
const tooFar = 0.1;

const greatestScale = 1.6;

/** A button changes the scale by a factor between these. */
const [leastStep, greatestStep] = [1.15, 3.5];

const phone = matchMedia('(max-width: 700px)');

/**
 * Zoom scales a seat map inside a scrolling box (floor), so the browser itself handles dragging, and scrolls the page
 * at the map's edge. A map starts zoomed out to fit. The exception is a map without a drawing that fits the width of a
 * desktop screen: it starts at full size, even if it is too tall.
 */
export class Zoom {
  /** @type {HTMLElement | null} */
  floor = null;
  scale = 1;
  /** isPinched is true while two fingers are on the floor. */
  isPinched = false;
  /** whole is the scale at which the entire map fits, and pressable is the smallest at which a seat can be tapped. */
  #whole = 1;
  #pressable = 0;
  /** @type {number | undefined} the scale that the user has chosen */
  #wanted = undefined;
  #size = [0, 0];
  #resizes = new ResizeObserver(() => requestAnimationFrame(() => this.fit(this.floor)));

  /** @param {() => void} changed */
  constructor(changed) {
    this.changed = changed;
  }

  get isFar() {
    return this.scale < this.#pressable;
  }

  /** isCut reports whether some of the floor is out of sight. */
  get isCut() {
    return this.scale > this.#whole;
  }

  get isGreatest() {
    return this.scale >= greatestScale;
  }

  get classes() {
    return `floor ${this.isFar ? 'far' : 'near'}${this.isCut ? ' cut' : ''}${this.isPinched ? ' pinched' : ''}`;
  }

  /** extent has the size of the scaled content, which is its child. */
  get #extent() {
    return /** @type {HTMLElement} */ (this.floor?.firstElementChild);
  }

  /** view is the left, top, right and bottom of what is seen, in fractions of the floor. */
  get view() {
    return this.#corners.flatMap((corner) => this.fractionAt(corner));
  }

  get #corners() {
    const floor = /** @type {HTMLElement} */ (this.floor);
    const box = floor.getBoundingClientRect();
    const [x, y] = [box.x + floor.clientLeft, box.y + floor.clientTop];
    return [{x, y}, {x: x + floor.clientWidth, y: y + floor.clientHeight}];
  }

  get #middle() {
    const [first, last] = this.#corners;
    return {x: (first.x + last.x) / 2, y: (first.y + last.y) / 2};
  }

  /** @param {Pixel} pixel */
  fractionAt({x, y}) {
    const box = this.#extent.getBoundingClientRect();
    return [(x - box.x) / box.width, (y - box.y) / box.height];
  }

  /** @param {HTMLElement | null} floor as it has just been drawn */
  fit(floor) {
    if (floor !== this.floor) {
      this.floor = floor;
      this.#wanted = undefined;
      this.isPinched = false;
      this.#resizes.disconnect();
      if (floor) {
        this.#resizes.observe(floor);
      }
    }
    if (!floor?.offsetWidth) {
      return;
    }

    // These sizes are the same at any scale. The 2 is for the border.
    const {offsetWidth: width, offsetHeight: height} = /** @type {HTMLElement} */ (this.#extent.firstElementChild);
    const style = getComputedStyle(floor);
    const across = (floor.offsetWidth - 2) / width;
    const down = (parseFloat(style.maxHeight) - 2) / height || 1;
    const mayScroll = !phone.matches && across >= 1 && !floor.matches('.drawn');

    this.#size = [width, height];
    this.#whole = Math.min(across, down, 1);
    this.#pressable = parseFloat(style.getPropertyValue('--least')) / parseFloat(style.getPropertyValue('--spot'));
    this.#apply(this.#wanted ?? (mayScroll ? 1 : 0));
    this.changed();
  }

  /**
   * to changes the scale, and brings a point of the floor to a pixel.
   * @param {number} scale
   * @param {number[]} fraction
   * @param {Pixel} [pixel] by default the middle
   */
  to(scale, [across, down], pixel) {
    this.#apply(scale);
    this.#wanted = this.isCut ? this.scale : 0;

    const {x, y} = pixel ?? this.#middle;
    const box = this.#extent.getBoundingClientRect();
    this.floor?.scrollBy(box.x + across * box.width - x, box.y + down * box.height - y);
    this.changed();
  }

  /**
   * endPinch zooms in until seats can be tapped, if the pinch has almost reached that scale.
   * @param {number} before the scale at its beginning
   */
  endPinch(before) {
    const isAlmostNear = this.isFar && this.scale > Math.max(before, this.#pressable * 2 / 3);
    this.isPinched = false;
    this.to(isAlmostNear ? this.#pressable : this.scale, this.fractionAt(this.#middle));
  }

  /**
   * step zooms as a button does. The steps between the whole floor and its full size are equal.
   * @param {number} direction 1 is in, and -1 is out
   * @param {Pixel} [pixel] comes to the middle, if it is in sight
   */
  step(direction, pixel) {
    const count = Math.ceil(Math.log(1 / this.#whole) / Math.log(greatestStep));
    const stops = [greatestScale, 1, ...Array.from({length: count}, (_, i) => this.#whole ** ((i + 1) / count))];
    const next = direction > 0 ?
      stops.reverse().find((stop) => stop > this.scale * leastStep) ?? greatestScale :
      stops.find((stop) => stop < this.scale / leastStep) ?? 0;

    const [first, last] = this.#corners;
    const isSeen = pixel && pixel.x > first.x && pixel.x < last.x && pixel.y > first.y && pixel.y < last.y;
    this.to(next, this.fractionAt(isSeen ? pixel : this.#middle));
  }

  /**
   * approach zooms to full size and centres on pixel, if the seats are too small to tap. Below tooFar, it takes two
   * taps.
   * @param {Pixel} [pixel]
   */
  approach(pixel, isTap = false) {
    if (pixel && this.isFar) {
      const isRough = isTap && this.scale < tooFar;
      this.to(isRough ? Math.max(Math.sqrt(this.scale), tooFar) : 1, this.fractionAt(pixel));
      this.floor?.scrollIntoView({block: 'nearest'});
    }
  }

  /** @param {number} scale */
  #apply(scale) {
    const floor = /** @type {HTMLElement} */ (this.floor);
    this.scale = Math.min(Math.max(scale, this.#whole), greatestScale);

    const [width, height] = this.#size.map((length) => `${Math.floor(length * this.scale)}px`);
    Object.assign(this.#extent.style, {width, height});
    /** @type {HTMLElement} */ (this.#extent.firstElementChild).style.transform = `scale(${this.scale})`;
    floor.className = `${this.classes}${floor.matches('.drawn') ? ' drawn' : ''}`;
    if (!this.isPinched) { // every seat inherits it, which is too slow for each frame
      floor.style.setProperty('--scale', `${this.scale}`);
    }
  }
}
