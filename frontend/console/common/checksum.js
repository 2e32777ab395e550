// SHA-256, for backups and doors. crypto.subtle won't do: a page without TLS lacks that, and it takes no streams.

const blockBytes = 64;
const sumBytes = 32;

/** pieceBytes is how much of a file is in memory at once. It is a multiple of blockBytes. */
const pieceBytes = 1 << 20;

/**
 * endsWithChecksum reports whether the last bytes of a file are the SHA-256 of all others, as in a whole backup.
 * @param {Blob} file
 */
export async function endsWithChecksum(file) {
  if (file.size < sumBytes) {
    return false;
  }

  const computed = await sha256(file.slice(0, -sumBytes));
  const stored = new DataView(await file.slice(-sumBytes).arrayBuffer());
  return computed.every((word, i) => word === stored.getInt32(4 * i));
}

/**
 * sha256 returns the digest of FIPS 180-4 as eight words.
 * @param {Blob} content
 */
async function sha256(content) {
  const zeros = (blockBytes - (content.size + 9) % blockBytes) % blockBytes;
  const padding = new DataView(new ArrayBuffer(zeros + 9));
  padding.setUint8(0, 0x80);
  padding.setBigUint64(zeros + 1, BigInt(content.size) * 8n);
  const message = new Blob([content, padding]);

  const state = fractions(8, Math.sqrt);
  const constants = fractions(64, Math.cbrt);
  for (let start = 0; start < message.size; start += pieceBytes) {
    compress(state, constants, new DataView(await message.slice(start, start + pieceBytes).arrayBuffer()));
  }
  return state;
}

/**
 * fractions derives the constants of SHA-256. For each of the first count primes, it returns the first 32 bits of the
 * fractional part of root(prime).
 * @param {number} count
 * @param {(prime: number) => number} root
 */
export function fractions(count, root) {
  /** @type {number[]} */
  const primes = [];
  for (let number = 2; primes.length < count; number++) {
    if (primes.every((prime) => number % prime !== 0)) {
      primes.push(number);
    }
  }
  return Int32Array.from(primes, (prime) => (root(prime) % 1) * 2 ** 32);
}

/**
 * compress adds whole blocks to the state.
 * @param {Int32Array} state
 * @param {Int32Array} constants
 * @param {DataView} blocks
 */
export function compress(state, constants, blocks) {
  const words = new Int32Array(64);

  for (let start = 0; start < blocks.byteLength; start += blockBytes) {
    for (let i = 0; i < 16; i++) {
      words[i] = blocks.getInt32(start + 4 * i);
    }
    for (let i = 16; i < 64; i++) {
      const early = words[i - 15];
      const late = words[i - 2];
      words[i] = words[i - 16] + (rotate(early, 7) ^ rotate(early, 18) ^ (early >>> 3)) +
        words[i - 7] + (rotate(late, 17) ^ rotate(late, 19) ^ (late >>> 10));
    }

    let [a, b, c, d, e, f, g, h] = state;
    for (let i = 0; i < 64; i++) {
      const first = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + constants[i] + words[i];
      const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
      h = g;
      g = f;
      f = e;
      e = (d + first) | 0;
      d = c;
      c = b;
      b = a;
      a = (first + second) | 0;
    }

    [a, b, c, d, e, f, g, h].forEach((word, i) => {
      state[i] += word;
    });
  }
}

/**
 * @param {number} word
 * @param {number} bits to the right
 */
function rotate(word, bits) {
  return (word >>> bits) | (word << (32 - bits));
}
