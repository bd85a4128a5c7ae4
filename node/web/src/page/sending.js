// Connects the outbox to the browser and to the node.

import { keepUpload } from './copies.js';
import { contentOf, prepare, release } from './file-store.js';
import { isConnected, newId, submit } from './link.js';
import { OutboxStore } from './outbox-store.js';
import { Outbox } from './outbox.js';
import { read, write } from './storage.js';
import { dropUpload, upload } from './transfer.js';
import { changed } from './view.js';

/** @import { Parts } from './outbox.js' */

const TAB = 'decury/tab';

/** @param {string} user Returns how the names of her entries begin. */
export const outboxPrefix = (user) => `decury/outbox ${location.pathname} ${user} `;

/** @type {Outbox} */
export let outbox;

/**
 * Sends what waits. Call this at each `ready`.
 * @type {(user: string, refused: Parts['refused']) => void}
 */
export function openOutbox(user, refused) {
  if (outbox) return outbox.resume();
  const store = new OutboxStore(outboxPrefix(user));
  const tab = read(TAB, 'sessionStorage') ?? newId();
  write(TAB, tab, 'sessionStorage');
  outbox = new Outbox({
    store,
    tab,
    isConnected,
    newId,
    submit,
    changed,
    refused,
    prepare: async (file) => (await prepare(file)).facts,
    upload: async (file, progress, signal) => upload(file.line, file.name, await contentOf(file), { progress, signal }).catch((error) => {
      throw { ...error, file: file.name };
    }),
    dropUpload: ({ line }) => dropUpload(line),
    offered: (file, { number }) => contentOf(file).then((content) => keepUpload(number, content), () => {}).then(() => release(file)),
  });
  addEventListener('storage', ({ key }) => key?.startsWith(store.prefix) && outbox.advance());
  return outbox.resume();
}
