// Fitting the floor of a hall to the screen.

/** tooFar is the scale below which a finger cannot even hit the surroundings of a place. */
const tooFar = 0.1;

const phone = matchMedia('(max-width: 700px)');

/**
 * Zoom shows all of a floor first. Only a desk scrolls through one that is too long, but not too wide, and
 * that has no drawing. A floor that is tooFar stays far after the first tap, which magnifies a part of it.
 *
 *     state   the floor                             until
 *     whole   has its full size                     there is less room (shrunk, far)
 *     shrunk  is smaller, and can still be pressed  the room changes (whole, far)
 *     far     is too small to press a place         a tap or a key (near)
 *     near    has its full size, and scrolls        "Zoom out", or another floor (far)
 */
export class Zoom {
  /** @type {'whole' | 'shrunk' | 'far' | 'near'} */
  state = 'whole';
  /** @type {HTMLElement | null} */
  #floor = null;
  /** @type {number[] | undefined} the middle of the magnified part, in fractions of the floor */
  magnified = undefined;
  #scale = 1;
  /** isDrawing keeps a state from being measured again at once: it may have brought a scroll bar that undoes it. */
  #isDrawing = false;
  #resizes = new ResizeObserver(() => requestAnimationFrame(() => this.fit(this.#floor)));

  /** @param {() => void} draw gives the floor the state as a class */
  constructor(draw) {
    this.draw = draw;
  }

  /** @param {HTMLElement | null} floor as it has just been drawn */
  fit(floor) {
    const staysNear = floor === this.#floor && this.state === 'near';
    if (floor !== this.#floor) {
      this.#floor = floor;
      this.magnified = undefined;
      this.#resizes.disconnect();
      if (floor) {
        this.#resizes.observe(floor);
      }
    }
    if (this.#isDrawing || !floor?.offsetWidth) {
      return;
    }

    // These sizes are the same at any scale.
    const {offsetWidth: width, offsetHeight: height} = /** @type {HTMLElement} */ (floor.firstElementChild);
    const style = getComputedStyle(floor);
    const across = floor.offsetWidth / width;
    const down = parseFloat(style.maxHeight) / height || 1;
    const least = parseFloat(style.getPropertyValue('--least')) / parseFloat(style.getPropertyValue('--spot'));
    const mayScroll = !phone.matches && across >= 1 && !floor.matches('.drawn');
    const scale = mayScroll ? 1 : Math.min(across, down, 1);

    const [x, y] = this.magnified ?? [0.5, 0];
    this.#scale = scale;
    floor.style.setProperty('--scale', `${this.magnified ? Math.sqrt(scale) : scale}`);
    floor.style.setProperty('--shift', `${-100 * x}%, ${-100 * y}%`);
    floor.style.setProperty('--top', this.magnified ? '50%' : '0');
    floor.style.setProperty('--height', `${Math.ceil(height * scale)}px`);
    if (scale === 1) {
      this.#enter('whole');
    } else if (scale >= least) {
      this.#enter('shrunk');
    } else {
      this.#enter(staysNear ? 'near' : 'far');
    }
  }

  /**
   * approach brings a point of the screen to the middle, at full size.
   * @param {{x: number, y: number}} [point] by default the middle of the front
   */
  approach(point, mayMagnify = false) {
    const floor = this.#floor;
    const box = floor?.firstElementChild?.getBoundingClientRect();
    if (!floor || !box || this.state !== 'far') {
      return;
    }

    const [x, y] = point ? [(point.x - box.x) / box.width, (point.y - box.y) / box.height] : [0.5, 0];
    if (point && mayMagnify && this.#scale < tooFar && !this.magnified) {
      this.magnified = [x, y];
      this.draw();
      return;
    }

    this.magnified = undefined;
    this.#enter('near');
    floor.scrollTo(x * floor.scrollWidth - floor.clientWidth / 2, y * floor.scrollHeight - floor.clientHeight / 2);
    floor.scrollIntoView({block: 'nearest'});
  }

  /** @param {{x: number, y: number}} [point] as for approach */
  toggle(point) {
    if (this.magnified) {
      this.magnified = undefined;
      this.draw();
    } else if (this.state === 'near') {
      this.#enter('far');
    } else {
      this.approach(point);
    }
  }

  /** @param {Zoom['state']} state */
  #enter(state) {
    if (state !== this.state) {
      this.state = state;
      this.#floor?.scrollTo(0, 0);
      this.#isDrawing = true;
      this.draw();
      this.#isDrawing = false;
    }
  }
}
