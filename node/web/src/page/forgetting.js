// A phone keeps only what belongs to a link or a visit that still works.

import { closeAllNotifications } from './attention.js';
import { withFiles } from './file-store.js';
import { isOwnersBrowser } from './owner.js';
import { dropTenant, endedTenants, isVisitor } from './secrets.js';
import { outboxPrefix } from './sending.js';
import { namesWith, read, write } from './storage.js';

const ENDED = 'decury/ended';

/** @param {string} user Deletes her drafts, outbox, files and notifications. */
export async function forget(user) {
  const isOwners = isOwnersBrowser() && !isVisitor(user);
  dropTenant(user);
  // A link that the owner has tried in her own browser must not take her drafts along.
  if (isOwners) return;
  for (const name of [...namesWith(`decury ${user} `), ...namesWith(outboxPrefix(user))]) write(name, undefined);
  await Promise.allSettled([withFiles((files) => files.delete(IDBKeyRange.bound(`${user} `, `${user}!`))), closeAllNotifications()]);
}

/** Does that for all whose secrets the node has refused. */
export const forgetEnded = () => Promise.all(endedTenants().map(forget));

/**
 * Ends a page that has shown messages. Only a reload gets them out of its memory.
 * @type {(user: string, wasVisit: boolean) => Promise<void>}
 */
export async function leave(user, wasVisit) {
  await forget(user);
  if (wasVisit) write(ENDED, true, 'sessionStorage');
  location.reload();
}

/** Whether the page has just reloaded for the end of a visit. */
export function takeEndOfVisit() {
  const hasEnded = read(ENDED, 'sessionStorage');
  write(ENDED, undefined, 'sessionStorage');
  return hasEnded;
}
