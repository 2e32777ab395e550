// A camera that films a canvas, for browsers that have no fake one, and a count of the page's workers.

window.scene = Object.assign(document.createElement('canvas'), {width: 640, height: 480});

// stage draws QR codes side by side, rotated and lit from one side. Each code is a list of rows.
window.stage = (codes, degrees = 0) => {
  const context = scene.getContext('2d');
  const light = context.createLinearGradient(0, 0, scene.width, 0);
  light.addColorStop(0, '#999');
  light.addColorStop(1, '#eee');
  context.resetTransform();
  context.fillStyle = light;
  context.fillRect(0, 0, scene.width, scene.height);

  const size = codes.length > 1 ? 6 : 8;
  const modules = new Path2D();
  codes.forEach((rows, i) => rows.forEach((row, y) => [...row].forEach((module, x) => {
    if (module === '1') {
      modules.rect((x + (i - codes.length / 2) * row.length) * size, (y - rows.length / 2) * size, size, size);
    }
  })));
  context.translate(scene.width / 2, scene.height / 2);
  context.rotate(degrees * Math.PI / 180);
  context.fillStyle = '#333';
  context.fill(modules);
  return scene;
};

window.inView = [];
Object.defineProperty(navigator, 'mediaDevices', {configurable: true, value: {
  async getUserMedia() {
    setInterval(() => stage(inView, 10), 200); // the stream gets a frame only when the canvas is drawn on
    return stage(inView, 10).captureStream();
  },
}});

window.workers = [];
window.Worker = class extends Worker {
  constructor(...given) {
    super(...given);
    workers.push(this);
  }
};
