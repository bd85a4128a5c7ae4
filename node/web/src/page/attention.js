// Whether the user looks at the page, and notifications for when not. The node decides which messages get one.

import { worker } from './installation.js';
import { sentences, t } from './language.js';
import { newId, tell } from './link.js';
import { recall, remember } from './memory.js';
import { me } from './scene.js';
import { open } from './view.js';

/** @type {Map<string, Notification>} The notifications of a page without a worker, by tag. */
const shown = new Map();

worker?.then((registration) => {
  if (registration) navigator.serviceWorker.onmessage = ({ data }) => clicked(data);
});

/** @param {string} key A notification's tag. */
function clicked(key) {
  window.focus();
  if (/^[#@]/.test(key)) open(key);
}

/** A visible page may stand beside the window that the user works in. */
export const isAttended = () => !document.hidden && document.hasFocus();

/** Neither the Home Screen nor a permission helps a phone while the node uses its own certificate. */
const certificateAdvice = () => me.isSelfSigned && location.protocol === 'https:' && t('A phone shows notifications only with a trusted certificate. The computer that runs Decury needs one in --web-cert.');

/** @returns {string | undefined} Why this browser shows no notifications. */
function obstacle() {
  if (!window.isSecureContext) return t('Browsers show notifications only for a page on this computer, or over HTTPS.');
  if (!window.Notification) return certificateAdvice() || t('This browser shows no notifications. On an iPhone with iOS 16.4 or later, add the page to the Home Screen first.');
  if (Notification.permission === 'denied') return t('The browser blocks notifications. Allow them in its settings for this page.');
  return undefined;
}

/** The browser may have withdrawn its permission since the user's choice. */
export const isNotifying = () => !obstacle() && Boolean(recall('notifies')) && Notification.permission === 'granted';

/** Tells the node whether this browser shows notifications. Otherwise the desktop does. */
export function offerNotifications() {
  if (isNotifying() && !recall('browser')) remember('browser', newId());
  tell({ notifies: isNotifying() ? recall('browser') : '' });
}

/** @returns {Promise<string | undefined>} Why notifications stay off, if the user wanted them. */
export async function switchNotifications() {
  const isWanted = !obstacle() && !isNotifying();
  remember('notifies', isWanted && (await Notification.requestPermission()) === 'granted');
  offerNotifications();
  return obstacle();
}

/**
 * Shows a notification, unless the user is here. It replaces the last one with its key, and still sounds.
 * @param {{ title: string, body: string, key: string, id?: string }} message `key` names its conversation, and `id` the message that it quotes.
 * @returns {Promise<string | undefined>} Why that has failed.
 */
export async function notify({ title, body, key, id }) {
  if (!isNotifying()) offerNotifications();
  if (isAttended() || !isNotifying()) return undefined;
  const options = { body, tag: key, data: id, renotify: true, icon: 'icon.png' };
  try {
    const registration = await worker;
    if (registration) await registration.showNotification(title, options);
    else shown.set(key, Object.assign(new Notification(title, options), { onclick: () => clicked(key) }));
    return undefined;
  } catch {
    // Without a worker, phones grant the permission, and still refuse.
    remember('notifies', false);
    offerNotifications();
    return sentences(t('This browser shows no notifications, so they are off again.'), certificateAdvice());
  }
}

/**
 * Takes a conversation's notification off the desktop.
 * @param {string} key
 * @param {string} [id] It stays unless it quotes this message.
 */
export async function closeNotification(key, id) {
  if (!isNotifying()) return;
  const all = await (await worker)?.getNotifications({ tag: key }) ?? [shown.get(key)];
  for (const notification of all) {
    if (!id || notification?.data === id) notification?.close();
  }
}

export async function closeAllNotifications() {
  for (const notification of await (await worker)?.getNotifications() ?? shown.values()) notification.close();
}
