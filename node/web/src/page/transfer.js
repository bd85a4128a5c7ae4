// Moves files between the page and its node, over HTTP. A transfer waits for the connection, and resumes.
//
// In each direction one part travels at a time, sized to take about a second. So text never queues behind more than
// that, and a break loses no more. The secret is in a header, so no address opens a file, and the page assembles a download itself.

import { language, t } from './language.js';
import { currentSecret, isConnected, linkEvents } from './link.js';

/** @typedef {{ type?: string, progress?: (done: number, bytes: number) => void, signal?: AbortSignal, rank?: () => number }} Options */
/** @typedef {{ rank: () => number, resume?: (value?: unknown) => void }} Reader */
/** @typedef {{ method?: string, headers?: Record<string, string>, body?: ArrayBuffer }} Part */
/** @typedef {{ status: number, headers: Headers, content: ArrayBuffer }} Answer */

const PART_MIN = 8192;
const PART_MAX = 262144;
const PART_MS = 1000;
/** A part that takes this long is sent again, on another connection. */
const STALLED_MS = 20_000;
const RETRY_MS = 500;
/** What a proxy or the node answers while the node is not there yet. */
const UNAVAILABLE = [502, 503, 504];

export const UNREADABLE = t('the browser cannot read it; perhaps it is a folder, or has changed or moved. It was not sent.');
const CANCELLED = { code: 'cancelled', text: t('cancelled') };

/** One direction of the connection. Transfers take turns on it. */
class Lane {
  #size = PART_MIN;
  /** @type {Promise<unknown>} */
  #turn = Promise.resolve();

  /**
   * Repeats a request until the node answers it.
   * @param {string} path
   * @param {(size: number) => Part | Promise<Part>} partOf
   * @param {AbortSignal} [signal]
   * @returns {Promise<Answer>}
   */
  async exchange(path, partOf, signal) {
    for (;;) {
      const attempt = this.#turn.then(async () => {
        if (!isConnected() || signal?.aborted) return null;
        return this.#attempt(path, await partOf(this.#size));
      });
      this.#turn = attempt.catch(() => {});
      const answer = await attempt;
      if (signal?.aborted) throw CANCELLED;
      if (answer && !UNAVAILABLE.includes(answer.status)) return answer;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  /**
   * @param {string} path
   * @param {Part} part
   */
  async #attempt(path, part) {
    const began = performance.now();
    const controller = new AbortController();
    const abort = () => controller.abort();
    const timer = setTimeout(abort, STALLED_MS);
    linkEvents.addEventListener('lost', abort);
    try {
      const headers = { ...part.headers, 'Decury-Secret': currentSecret(), 'Accept-Language': language };
      // Under the page's own referrer policy, some browsers send `Origin: null`.
      const response = await fetch(path, { ...part, headers, cache: 'no-store', referrerPolicy: 'same-origin', signal: controller.signal });
      const content = await response.arrayBuffer();
      if ((part.body ?? content).byteLength === this.#size) {
        const factor = Math.min(PART_MS / (performance.now() - began), 2);
        this.#size = Math.max(PART_MIN, Math.min(Math.round(this.#size * factor), PART_MAX));
      }
      return { status: response.status, headers: response.headers, content };
    } catch {
      this.#size = PART_MIN;
      return null;
    } finally {
      clearTimeout(timer);
      linkEvents.removeEventListener('lost', abort);
    }
  }
}

const up = new Lane();
const down = new Lane();

/** @type {Set<Reader>} Those with the lowest rank go first, one after the other. Half a photo shows nothing. */
const readers = new Set();
/** @type {Reader | undefined} The one whose part is on its way. */
let reading;

function passTurn() {
  if (reading) return;
  let lowest = Infinity;
  for (const reader of readers) {
    const rank = reader.rank();
    if (rank < lowest) [reading, lowest] = [reader, rank];
  }
  reading?.resume?.();
}

/**
 * Ends a reader's turn, if it has one. The next one begins after the present drawing, which may change the ranks.
 * @param {Reader} reader
 */
function endTurn(reader) {
  if (reading === reader) reading = undefined;
  queueMicrotask(passTurn);
}

/** @param {Answer} answer */
function failure({ status, headers, content }) {
  const isFromNode = headers.get('Content-Type')?.startsWith('text/plain');
  const text = isFromNode ? new TextDecoder().decode(content) : t('a proxy on the way has answered with status {status}', { status });
  return { code: status === 404 ? 'no_such_file' : undefined, text };
}

/**
 * Returns a name in base64url, which no proxy changes.
 * @param {string} name
 */
function encode(name) {
  const base64 = btoa(String.fromCharCode(...new TextEncoder().encode(name)));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/**
 * Reads something whole. It always gets a type, so that no browser takes it for HTML or SVG.
 * @param {string} path
 * @param {Options} options
 */
async function read(path, { type = 'application/octet-stream', progress, signal, rank = () => 0 }) {
  /** @type {Reader} */
  const reader = { rank };
  const parts = [];
  let done = 0;
  let bytes = Infinity;
  readers.add(reader);
  signal?.addEventListener('abort', () => reader.resume?.());
  try {
    while (done < bytes) {
      await new Promise((resume) => {
        reader.resume = resume;
        endTurn(reader);
      });
      const answer = await down.exchange(path, (size) => ({ headers: { Range: `bytes=${done}-${done + size - 1}` } }), signal);
      if (answer.status === 200) return new Blob([answer.content], { type });
      const range = answer.headers.get('Content-Range');
      if (!range) throw failure(answer);
      const total = Number(range.split('/')[1]);
      if (answer.status !== 206 || (done && total !== bytes)) throw { text: t('the file has changed meanwhile; try again') };
      // A browser can move a blob to the disk.
      parts.push(new Blob([answer.content]));
      bytes = total;
      done += answer.content.byteLength;
      progress?.(done, bytes);
    }
    return new Blob(parts, { type });
  } finally {
    readers.delete(reader);
    endTurn(reader);
  }
}

/**
 * Reads a file that is on the node's disk.
 * @param {number} number
 * @param {Options} options
 */
export const readFile = (number, options = {}) => read(`files/${number}`, options);

/**
 * Whether a file is still on the node's disk.
 * @param {number} number
 */
export async function hasFile(number) {
  const { status } = await down.exchange(`files/${number}`, () => ({ headers: { Range: 'bytes=0-0' } }));
  return status !== 404;
}

/**
 * Reads an export, and deletes it at the node.
 * @param {string} name
 * @param {Options} options
 */
export async function takeExport(name, options = {}) {
  const path = `exports/${encode(name)}`;
  const blob = await read(path, options);
  up.exchange(path, () => ({ method: 'DELETE' }));
  return blob;
}

/**
 * Sends the node what it lacks of a file. Another tab may be doing the same.
 * @param {string} id The id of the line that will offer it.
 * @param {string} name
 * @param {Blob} blob
 * @param {Options} options
 */
export async function upload(id, name, blob, { progress, signal }) {
  const path = `uploads/${id}/${encode(name)}`;
  let done = 0;
  /** @param {number} size */
  const partOf = async (size) => {
    // A slice of a folder is readable.
    const body = await (blob.size ? blob.slice(done, done + size) : blob).arrayBuffer().catch(() => {
      throw { text: UNREADABLE };
    });
    return { method: 'PATCH', headers: { 'Upload-Offset': String(done) }, body };
  };
  try {
    do {
      const answer = await up.exchange(path, partOf, signal);
      const isOffered = answer.status === 410;
      if (isOffered) return;
      const offset = answer.headers.get('Upload-Offset');
      if (!offset) throw failure(answer);
      done = Number(offset);
      progress?.(done, blob.size);
    } while (done < blob.size);
  } catch (error) {
    up.exchange(path, () => ({ method: 'DELETE' }));
    throw error;
  }
}

/** @param {string} id An upload that the node no longer needs. */
export const dropUpload = (id) => up.exchange(`uploads/${id}/${encode('file')}`, () => ({ method: 'DELETE' }));
