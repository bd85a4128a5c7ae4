// Deletes a conversation for the user alone, and then what this browser has kept of it.

import { setAttachments } from './attachments.js';
import { dropDraft } from './drafts.js';
import { recall, remember } from './memory.js';
import { titled } from './names.js';
import { conversationOf, forgetWindow, isFormer, isGroup, me } from './scene.js';
import { confirmFirst, run } from './sheet.js';
import { showList, shut, view } from './view.js';

/** @param {string} chat A group that the user is in stays in the list. */
const goesOn = (chat) => isGroup(chat) && Boolean(conversationOf(chat)) && !isFormer(chat);

/** @param {string} chat */
export const isErasable = (chat) => Boolean(goesOn(chat) ? conversationOf(chat)?.latest : conversationOf(chat));

/** @param {string} chat */
export function askToErase(chat) {
  const where = me.host ? 'for you' : 'on all your computers';
  const others = isGroup(chat) ? 'The members keep their copies' : `${titled(chat)} keeps a copy`;
  const text = `All its messages are deleted ${where}, even those that have not been sent yet. ${others}${goesOn(chat) ? ', and you stay in the group' : ''}. Files that no one has downloaded yet are no longer offered.`;
  confirmFirst({ title: 'Delete this conversation?', text, yes: 'Delete' }, () => run(`!erase ${chat}`));
}

/** @param {string} chat The user has deleted it, on any screen. */
export function erased(chat) {
  dropDraft(chat);
  setAttachments(chat, []);
  if (chat === view.chat && goesOn(chat)) return;
  forgetWindow(chat);
  if (recall('last') === chat) remember('last', '');
  if (chat !== view.chat) return;
  shut({ title: 'The conversation is deleted', text: 'Choose another one.' });
  showList();
}
