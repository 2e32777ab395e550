// An expression: the list of what is wrong with the page as it is shown.
(() => {
  const faults = [];
  const shown = (element) => element.checkVisibility({opacityProperty: true, visibilityProperty: true, contentVisibilityAuto: true});
  const describe = (element) => `<${element.localName} class="${element.getAttribute('class') ?? ''}"> ${element.textContent.trim().slice(0, 40)}`;

  if (document.documentElement.scrollWidth > innerWidth) {
    const wide = [...document.body.querySelectorAll('*')].filter((element) => element.getBoundingClientRect().right > innerWidth);
    faults.push(`scrolls sideways, because of ${describe(wide.at(-1) ?? document.body)}`);
  }

  for (const element of [...document.body.querySelectorAll('*')].filter(shown)) {
    const {overflowX, textOverflow} = getComputedStyle(element);
    if (element.clientWidth && element.scrollWidth > element.clientWidth + 1 && overflowX !== 'auto' && textOverflow !== 'ellipsis' && !element.closest('svg, .gone')) {
      faults.push(`is ${element.scrollWidth - element.clientWidth} pixels too narrow: ${describe(element)}`);
    }
  }

  const headings = [...document.querySelectorAll('h1, h2, h3')].map((heading) => Number(heading.localName[1]));
  if (headings[0] !== 1 || headings.filter((level) => level === 1).length !== 1 || headings.some((level, index) => level > (headings[index - 1] ?? 0) + 1)) {
    faults.push(`headings have the levels ${headings}`);
  }
  const ids = [...document.querySelectorAll('[id]')].map(({id}) => id);
  if (new Set(ids).size < ids.length) {
    faults.push(`IDs are repeated: ${ids}`);
  }

  // Buttons and links have a name, and are large enough for a finger. Links within a text are as
  // high as it, and a hall that is far away is one target.
  for (const control of [...document.querySelectorAll('a, button, input, select, textarea, summary')].filter(shown)) {
    const {width, height} = (control.closest('label') ?? control).getBoundingClientRect();
    const hasText = control.matches('a, button, summary') && control.innerText.trim();
    if (!control.ariaLabel?.trim() && !hasText && !control.computedName) { // computing a name reads the whole page
      faults.push(`has no name: ${describe(control)}`);
    }
    if (!control.matches('.skip, p a, .floor.far button') && Math.min(width, height) < 24) {
      faults.push(`is ${Math.round(width)} × ${Math.round(height)} pixels small: ${describe(control)}`);
    }
  }

  // Text stands out from what is behind it.
  const canvas = new OffscreenCanvas(1, 1).getContext('2d', {willReadFrequently: true});
  const measure = (colours) => {
    canvas.clearRect(0, 0, 1, 1);
    for (const colour of colours) {
      canvas.fillStyle = colour;
      canvas.fillRect(0, 0, 1, 1);
    }
    const [red, green, blue] = [...canvas.getImageData(0, 0, 1, 1).data].map((part) => part / 255)
      .map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4));
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
  };
  const known = {};
  const paint = (colours) => known[colours] ??= measure(colours);
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const element = texts.currentNode.parentElement;
    if (!texts.currentNode.data.trim() || !shown(element) || element.closest('option, noscript, .gone, .skip, :disabled')) {
      continue;
    }
    const behind = [];
    for (let at = element; at; at = at.parentElement) {
      behind.unshift(getComputedStyle(at).backgroundColor);
    }
    const {color, fontSize, fontWeight} = getComputedStyle(element);
    const [dark, light] = [paint(behind), paint([...behind, color])].sort((a, b) => a - b);
    const large = parseFloat(fontSize) >= (fontWeight >= 700 ? 18.66 : 24);
    if ((light + 0.05) / (dark + 0.05) < (large ? 3 : 4.5)) {
      faults.push(`has a contrast of ${((light + 0.05) / (dark + 0.05)).toFixed(1)}: ${describe(element)}`);
    }
  }
  return faults;
})()
