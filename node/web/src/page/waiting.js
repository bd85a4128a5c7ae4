// The row of an entry that the node does not have yet.

import { labelOf } from './attachments.js';
import { $, make, update } from './dom.js';
import { giveBack } from './drafts.js';
import { release } from './file-store.js';
import { progressBar } from './files.js';
import { joined, t } from './language.js';
import { isConnected } from './link.js';
import { mark } from './message.js';
import { bytesOf } from './outbox.js';
import { outbox } from './sending.js';
import { action, paragraph } from './sheet.js';
import { direction } from './words.js';

/** @import { Entry } from './outbox.js' */
/** @import { Item } from './sheet.js' */

/** @param {string} id What the user has written beside a file stays. */
function cancel(id) {
  const entry = outbox.discard(id);
  entry?.files.forEach(release);
  if (entry?.files.length) giveBack({ ...entry, files: [] });
}

/** @type {(entry: Entry) => Item} */
export function waitingRow(entry) {
  const { id, text, files, state } = entry;
  const names = joined(files.map(labelOf));
  const isUnsure = state === 'unsure';
  const holder = !files.length && state === 'waiting' && outbox.holdersOf(entry).find((other) => other.files.length);
  let why = holder && t('Waiting for {file}', { file: labelOf(holder.files[0]) });
  if (isUnsure) why = t('Decury may not have sent this; perhaps it has restarted.');
  else if (outbox.isElsewhere(entry)) why = t('Waiting for the tab in which you have attached it');
  else if (!isConnected() && state !== 'sent') why = t('Waiting for the connection');
  const create = () => make('div', { class: 'msg own sending' }, make(
    'div',
    { class: names || why ? 'body bubble stacked' : 'body bubble' },
    make('div', { class: 'text', dir: direction(names || text) }, names || text),
    make('div', { class: 'file', 'aria-live': 'off' }),
    names && text && make('div', { class: 'text caption', dir: direction(text) }, text),
    make('small', { class: 'meta mark' }, isUnsure ? mark('failed', t('Not confirmed')) : mark('waiting', t('Sending'))),
  ));
  return [`waiting ${id} ${files.length} ${why}`, create, (element) => update($('.file', element), [
    names && !isUnsure && progressBar(names, outbox.doneOf(entry), bytesOf(files)),
    why && paragraph(why),
    holder && isConnected() && action(t('Send now'), () => outbox.hurry(entry)),
    isUnsure && action(t('Send again'), () => outbox.resend(id)),
    (names || why) && state !== 'sending' && action(isUnsure ? t('Discard') : t('Cancel'), () => cancel(id)),
  ])];
}
