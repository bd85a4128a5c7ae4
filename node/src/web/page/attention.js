// Whether the user looks at the page, and notifications for when not.

import { make } from './dom.js';
import { recall, remember } from './memory.js';
import { open } from './view.js';

/** Tells this tab from the others. */
const TAB = Math.random();
/** @type {string | undefined} */
let watched;
const worker = location.protocol === 'https:' ? install().catch(() => undefined) : undefined;

/** Phones notify only through a service worker, and iOS only for a page with a manifest on its Home Screen. */
async function install() {
  // It names no `start_url`, so the installed page keeps this address with its secret.
  document.head.append(make('link', { rel: 'manifest', href: 'manifest.json' }));
  navigator.serviceWorker.onmessage = ({ data }) => clicked(data);
  await navigator.serviceWorker.register('sw.js');
  return navigator.serviceWorker.ready;
}

/** @param {string} key A notification's tag. */
function clicked(key) {
  window.focus();
  if (/^[#@]/.test(key)) open(key);
}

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
  if (!window.Notification) return 'This browser shows no notifications. On an iPhone with iOS 16.4 or later, add the page to the Home Screen first.';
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
 * @param {{ title: string, body: string, key: string }} message `key` names its conversation.
 * @returns {Promise<string | undefined>} Why that has failed.
 */
export async function notify({ title, body, key }) {
  const other = recall('watched');
  if (isAttended() || notifications() !== 'on' || (other?.key === key && other.tab !== TAB)) return undefined;
  try {
    const registration = await worker;
    if (registration) await registration.showNotification(title, { body, tag: key, icon: 'icon.png' });
    else new Notification(title, { body, tag: key }).onclick = () => clicked(key);
    return undefined;
  } catch {
    // Without a worker, phones grant the permission, and still refuse.
    remember('notifies', false);
    return 'This browser shows no notifications, so they are off again.';
  }
}
