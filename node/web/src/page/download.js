// Hands files and exports to the browser.

import { make } from './dom.js';
import { t } from './language.js';
import { newId } from './link.js';
import { titleOf } from './names.js';
import { notice } from './notices.js';
import { command } from './sheet.js';
import { takeExport } from './transfer.js';

/** Time for the browser to begin a download, which on a phone includes a question. */
const BEGIN_MS = 60_000;

/**
 * @param {Blob} blob
 * @param {string} name
 */
export function download(blob, name) {
  const href = URL.createObjectURL(blob);
  make('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), BEGIN_MS);
}

/**
 * Downloads an export that the node has written, and deletes it there.
 * @param {string} name
 * @param {string} savedAs
 */
export async function downloadExport(name, savedAs = name) {
  try {
    download(await takeExport(name), savedAs);
  } catch (error) {
    notice({ text: t('The export failed: {reason}', { reason: /** @type {{ text: string }} */ (error).text }) });
  }
}

/**
 * @param {string} key The conversation.
 * @param {'text' | 'json'} format
 */
export async function exportChat(key, format) {
  const ending = format === 'text' ? 'txt' : 'json';
  const name = `${newId()}.${ending}`;
  if (await command(`!export ${format} ${name}`, key)) await downloadExport(name, `decury-${titleOf(key).replace(/^# /, '')}.${ending}`);
}
