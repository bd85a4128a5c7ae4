// Deletes a conversation for the user alone. Also drops what this browser has kept of it, or of a message that is deleted.

import { attachmentsOf, detach } from './attachments.js';
import { closeNotification } from './attention.js';
import { dropCopies } from './copies.js';
import { draftOf, dropDraft, setContext } from './drafts.js';
import { release } from './file-store.js';
import { stopForwarding } from './forwarding.js';
import { sentences, t } from './language.js';
import { OFFLINE, isConnected } from './link.js';
import { recall, remember } from './memory.js';
import { titled } from './names.js';
import { conversationOf, forgetWindow, isFormer, isGroup, me } from './scene.js';
import { searchAgain } from './search.js';
import { outbox } from './sending.js';
import { confirmFirst, report, run } from './sheet.js';
import { showList, shut, view } from './view.js';

/** @param {string} chat A group that the user is in stays in the list. */
const goesOn = (chat) => isGroup(chat) && Boolean(conversationOf(chat)) && !isFormer(chat);

/** @param {string} chat */
export const isErasable = (chat) => Boolean(goesOn(chat) ? conversationOf(chat)?.latest : conversationOf(chat));

/** @param {string} chat */
export function askToErase(chat) {
  const where = me.host
    ? t('All its messages are deleted for you, even those that have not been sent yet.')
    : t('All its messages are deleted on all your computers, even those that have not been sent yet.');
  const members = goesOn(chat) ? t('The members keep their copies, and you stay in the group.') : t('The members keep their copies.');
  const others = isGroup(chat) ? members : t('{name} keeps a copy.', { name: titled(chat) });
  const text = sentences(where, others, t('Files that no one has downloaded yet are no longer offered.'));
  confirmFirst({ title: t('Delete this conversation?'), text, yes: t('Delete') }, () => {
    // What waits here must not leave after the deletion, nor be lost without it.
    if (!isConnected()) return report(OFFLINE);
    // The last one goes first, or it would leave once nothing holds it up.
    for (const { id } of outbox.entries.filter((entry) => entry.chat === chat).reverse()) outbox.discard(id)?.files.forEach(release);
    run(`!erase ${chat}`);
  });
}

/** @type {(event: { group?: string, user?: string, with?: string }) => string} */
const chatOf = ({ group, user, with: other }) => (group ? `#${group}` : `@${other ?? user}`);

/**
 * Drops the copies of texts that the scene does not have. The viewer follows the scene.
 * @param {string} chat
 * @param {string} [key] One message, or else all of them.
 */
function dropTexts(chat, key) {
  if (chat !== view.chat) forgetWindow(chat);
  const { edits } = draftOf(chat);
  if (edits && edits.key === (key ?? edits.key)) setContext({}, chat);
  dropCopies(chat, key);
  stopForwarding(chat, key);
  searchAgain();
  closeNotification(chat, key);
}

/** @param {{ id: string, group?: string, with?: string }} event Its author has deleted a message for everyone. */
export const unsent = (event) => dropTexts(chatOf(event), event.id);

/** @param {{ group?: string, user?: string, elsewhere?: boolean }} event The user has deleted a conversation, on any screen. */
export function erased(event) {
  const chat = chatOf(event);
  dropTexts(chat);
  // Another computer may have done that long ago. What the user has got or begun to write since then stays.
  if (event.elsewhere) return;
  dropDraft(chat);
  for (const file of attachmentsOf(chat)) detach(chat, file);
  if (chat === view.chat && goesOn(chat)) return;
  forgetWindow(chat);
  if (recall('last') === chat) remember('last', '');
  if (chat !== view.chat) return;
  shut({ title: t('The conversation is deleted'), text: t('Choose another one.') });
  showList();
}
