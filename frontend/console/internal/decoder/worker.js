// The Web Worker in which a door runs main.go, so that a difficult frame never delays the page. make decoder copies
// this file as it is, so it can't import anything.
//
// door/wasmdecoder.js sends these messages, and gets one reply to each, in order:
//
//   'probe'         whether WebAssembly is allowed
//   an ArrayBuffer  true, once the program in it has started
//   an ImageData    the texts of the codes in it
//
// The reply is null if the program has failed. It can't be used after that.

'use strict';

/**
 * @typedef {object} Program what main.go exports
 * @property {WebAssembly.Memory} memory Its buffer is replaced when it grows, which any call can cause.
 * @property {() => void} _initialize
 * @property {(width: number, height: number) => number} frameAddress
 * @property {() => number} find
 * @property {(index: number) => number} textAddress
 * @property {(index: number) => number} textLength
 */

/** @type {Program} */
let program;

/** errno has the results of WASI's functions. */
const errno = {success: 0, badDescriptor: 8, notImplemented: 52};

/**
 * @param {number} address
 * @param {number} length
 */
function bytesAt(address, length) {
  return new Uint8Array(program.memory.buffer, address, length);
}

/**
 * emptyList reports that there are no arguments, or no environment variables.
 * @param {number} countAddress
 * @param {number} sizeAddress
 */
function emptyList(countAddress, sizeAddress) {
  bytesAt(countAddress, 4).fill(0);
  bytesAt(sizeAddress, 4).fill(0);
  return errno.success;
}

/**
 * system has the functions of WASI preview 1 that Go's runtime needs. The program has no files and no output.
 * @type {Record<string, (...parameters: number[]) => number>}
 */
const system = {
  args_sizes_get: emptyList,
  environ_sizes_get: emptyList,
  args_get: () => errno.success,
  environ_get: () => errno.success,
  sched_yield: () => errno.success,
  fd_prestat_get: () => errno.badDescriptor, // ends the list of open directories
  clock_time_get: (_clock, _precision, address) => {
    const nanoseconds = BigInt(Math.round((performance.timeOrigin + performance.now()) * 1e6));
    new DataView(program.memory.buffer).setBigUint64(address, nanoseconds, true);
    return errno.success;
  },
  random_get: (address, length) => {
    crypto.getRandomValues(bytesAt(address, length));
    return errno.success;
  },
  poll_oneoff: (_subscriptions, _events, _count, eventCountAddress) => { // a sleep, which may end early
    bytesAt(eventCountAddress, 4).fill(0);
    return errno.success;
  },
  proc_exit: (status) => {
    throw new Error(`The QR decoder exited with status ${status}.`);
  },
};

/** isAllowed compiles an empty module. That fails in Safari's Lockdown Mode, or if a proxy replaces our policy. */
async function isAllowed() {
  try {
    await WebAssembly.compile(Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0));
    return true;
  } catch {
    return false;
  }
}

/** @param {ArrayBuffer} file */
async function start(file) {
  const module = await WebAssembly.compile(file);

  // Go imports more functions than it calls, and which ones depends on its version.
  const functions = WebAssembly.Module.imports(module).map(({name}) => {
    return [name, system[name] ?? (() => errno.notImplemented)];
  });
  const instance = await WebAssembly.instantiate(module, {wasi_snapshot_preview1: Object.fromEntries(functions)});
  program = /** @type {Program} */ (instance.exports);
  program._initialize();
  return true;
}

/** @param {ImageData} picture */
function find({width, height, data}) {
  const frame = bytesAt(program.frameAddress(width, height), width * height);
  for (let i = 0; i < frame.length; i++) {
    frame[i] = (data[4 * i] + 2 * data[4 * i + 1] + data[4 * i + 2]) / 4; // the library's formula for brightness
  }

  return Array.from({length: program.find()}, (_, index) => {
    return new TextDecoder().decode(bytesAt(program.textAddress(index), program.textLength(index)));
  });
}

onmessage = async ({data}) => {
  try {
    if (data === 'probe') {
      postMessage(await isAllowed());
    } else if (data instanceof ArrayBuffer) {
      postMessage(await start(data));
    } else {
      postMessage(find(data));
    }
  } catch {
    postMessage(null);
  }
};
