// Plays a run in the page itself. In the file that `cargo xtask playground` writes, this takes the place of `program.js`.

/**
 * @import { Answer, Run } from './types.js'
 * @typedef {{ memory: WebAssembly.Memory, playground_buffer: (length: number) => number, playground_answer: () => number }} Engine
 */

const FAILED = { refused: 'The playground could not play this. Reload the page, or try a browser that allows WebAssembly.' };

/** @type {Engine | undefined} */
let engine;

/** Starts the module of `playground/wasm`. It reads no clock and no file, so it calls the system only to report a panic. */
async function start() {
  const response = await fetch(document.querySelector('#engine')?.getAttribute('href') ?? '');
  const refuse = (/** @type {string | symbol} */ name) => () => {
    throw new Error(`the engine has called ${String(name)}`);
  };
  const imports = { wasi_snapshot_preview1: new Proxy({}, { get: (_, name) => refuse(name) }) };
  const { instance } = await WebAssembly.instantiate(await response.arrayBuffer(), imports);
  return /** @type {Engine} */ (instance.exports);
}

/**
 * @param {Engine} engine
 * @param {number} length
 */
function buffer({ memory, playground_buffer }, length) {
  // The call may replace the memory with a larger one.
  const address = playground_buffer(length);
  return new Uint8Array(memory.buffer, address, length);
}

/**
 * The caller waits for one answer before it asks again.
 * @param {Run & { guess?: number }} request
 * @returns {Promise<Answer>}
 */
export async function ask(request) {
  try {
    engine ??= await start();
    const bytes = new TextEncoder().encode(JSON.stringify(request));
    buffer(engine, bytes.length).set(bytes);
    return JSON.parse(new TextDecoder().decode(buffer(engine, engine.playground_answer())));
  } catch (error) {
    console.error(error);
    engine = undefined;
    return FAILED;
  }
}
