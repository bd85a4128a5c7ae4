// Whether the user looks at the page, and notifications for when not.

import { recall, remember } from './memory.js';

/** Tells this tab from the others. */
const TAB = Math.random();
/** @type {string | undefined} */
let watched;

/** A visible page may stand beside the window that the user works in. */
export const isAttended = () => !document.hidden && document.hasFocus();

/**
 * Tells the other tabs which conversation the user reads here, so that they do not notify of it.
 * @param {string | undefined} key
 */
export function watch(key) {
  if (key === watched) return;
  watched = key;
  if (key || recall('watched')?.tab === TAB) remember('watched', key && { tab: TAB, key });
}

/** @returns {string | undefined} Why this browser shows no notifications. */
function obstacle() {
  if (!window.isSecureContext) return 'Browsers show notifications only for a page on this computer, or over HTTPS.';
  if (!window.Notification) return 'This browser shows no notifications.';
  if (Notification.permission === 'denied') return 'The browser blocks notifications. Allow them in its settings for this page.';
  return undefined;
}

/** @returns {'on' | 'off' | 'blocked'} */
export function notifications() {
  if (obstacle()) return 'blocked';
  // The browser may have withdrawn its permission since.
  return recall('notifies') && Notification.permission !== 'default' ? 'on' : 'off';
}

/** @returns {Promise<string | undefined>} Why notifications stay off, if the user wanted them. */
export async function switchNotifications() {
  const isWanted = notifications() === 'off';
  remember('notifies', isWanted && (await Notification.requestPermission()) === 'granted');
  return obstacle();
}

/**
 * Notifies of a message, unless the user is here or reads it in another tab.
 * @param {{ title: string, body: string, key: string, onclick?: () => void }} message `key` names its conversation.
 * @returns {string | undefined} Why that has failed.
 */
export function notify({ title, body, key, onclick }) {
  const other = recall('watched');
  if (isAttended() || notifications() !== 'on' || (other?.key === key && other.tab !== TAB)) return undefined;
  try {
    new Notification(title, { body, tag: key }).onclick = () => {
      window.focus();
      onclick?.();
    };
    return undefined;
  } catch {
    // Browsers on phones grant the permission, and still refuse.
    remember('notifies', false);
    return 'This browser shows no notifications, so they are off again.';
  }
}
