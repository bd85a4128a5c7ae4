// Reads and joins the bytes of photos, which may be damaged.

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */
/** @typedef {{ steps: number }} Budget The work that one photo may still cause. */

/** Enough for a GIF of 100 MB, or 8 MB of Exif and XMP. A file that consists of tiny parts would otherwise freeze the page. */
const STEPS_MAX = 1e6;
const LATIN1 = new TextDecoder('latin1');

/**
 * Gives up on a photo or a video, unless a condition holds.
 * @param {unknown} condition
 * @param {string} reason
 * @returns {asserts condition}
 */
export function check(condition, reason) {
  if (!condition) throw new Error(`cannot clean this file: ${reason}`);
}

/** @type {(budget: Budget, steps: number) => void} */
export function spend(budget, steps) {
  budget.steps -= steps;
  check(budget.steps >= 0, 'too many parts');
}

/**
 * Returns one character for each byte.
 * @param {Bytes} bytes
 */
export const textOf = (bytes) => LATIN1.decode(bytes);

/** @param {Blob} blob */
export const bytesOf = async (blob) => new Uint8Array(await blob.arrayBuffer());

/** @type {(bytes: Bytes, text: string) => boolean} */
export const startsWith = (bytes, text) => textOf(bytes.subarray(0, text.length)) === text;

/** @type {(one: Bytes, other: Bytes) => boolean} */
export function isSame(one, other) {
  if (one.length !== other.length) return false;
  // `every` takes several times as long.
  for (let at = 0; at < one.length; at++) {
    if (one[at] !== other[at]) return false;
  }
  return true;
}

/**
 * Returns a number as four bytes, the highest first.
 * @param {number} number
 */
export const uint32 = (number) => Uint8Array.of(number >>> 24, number >>> 16, number >>> 8, number);

/** @param {ArrayLike<number>[]} parts */
export function join(parts) {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Reads a file, or a part of it, from front to back. It throws at the end. Offsets count from the start of the file. */
export class Reader {
  /** @param {Bytes} bytes */
  constructor(bytes, at = 0, end = bytes.length, budget = { steps: STEPS_MAX }) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
    this.budget = budget;
  }

  get left() {
    return this.end - this.at;
  }

  /** @param {number} length */
  take(length) {
    check(length >= 0 && length <= this.left, 'cut off');
    spend(this.budget, 1);
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  /**
   * Takes bytes, and returns a reader for them.
   * @param {number} length
   */
  part(length) {
    this.take(length);
    return new Reader(this.bytes, this.at - length, this.at, this.budget);
  }

  /**
   * Takes a number that has its highest byte first.
   * @param {number} length
   */
  number(length) {
    return this.take(length).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  /** @param {number} length */
  text(length) {
    return textOf(this.take(length));
  }

  /**
   * Returns what was taken since an offset.
   * @param {number} start
   */
  since(start) {
    return this.bytes.subarray(start, this.at);
  }
}
