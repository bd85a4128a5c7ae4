// The page as a program: its manifest, its service worker, and the step to a new version.

import { make } from './dom.js';
import { keepCodeForInstalledPage } from './secrets.js';
import { read, write } from './storage.js';

/** The page's scripts are in a directory that is named after their version. */
const VERSION = new URL(import.meta.url).pathname.split('/').slice(-2)[0];
const RELOADED_FOR = 'decury/reloaded';

// On iOS, an installed page has a storage of its own. So its manifest names no `start_url`, and the address keeps its code.
document.head.append(make('link', { rel: 'manifest', href: 'standalone' in navigator ? 'manifest.json' : 'app.json' }));
addEventListener('appinstalled', () => keepCodeForInstalledPage(true));

/** Phones notify only through a service worker. A browser refuses one with a self-signed certificate. */
export const worker = location.protocol === 'https:' ? register().catch(() => undefined) : undefined;

async function register() {
  await navigator.serviceWorker.register('sw.js');
  return navigator.serviceWorker.ready;
}

/**
 * Reloads the page if the node has another version of it. Drafts and waiting messages are stored already.
 * @param {string | undefined} version
 * @returns {boolean} Whether it does.
 */
export function followVersion(version) {
  if (!version || version === VERSION) return false;
  // A cache on the way may insist on the old page. And without a storage, a reload would lose the drafts.
  const step = [VERSION, version].join(' ');
  if (read(RELOADED_FOR, 'sessionStorage') === step || !write(RELOADED_FOR, step, 'sessionStorage')) return false;
  location.reload();
  return true;
}
