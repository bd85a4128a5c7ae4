// A run as the part of an address after `#`: `lesson/1`, `exercise/2/…` or `playground/3/causal/…`. The last part has the actions.

/** @import { Run, Task } from './types.js' */

/** More than the longest run needs. */
const LINK_MAX = 64 * 1024;
const DAMAGED = 'This link is damaged. Copy all of it once more.';

/** @param {Task} task */
function pathOf(task) {
  if ('lesson' in task) return `lesson/${task.lesson + 1}`;
  return 'exercise' in task ? `exercise/${task.exercise + 1}` : `playground/${task.playground.join('/')}`;
}

/** @param {Run} run */
export function toLink({ task, actions }) {
  if (!actions.length) return `#${pathOf(task)}`;
  const bytes = new TextEncoder().encode(JSON.stringify(actions));
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
  return `#${pathOf(task)}/${base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
}

/**
 * Returns a link's run, or the reason why it has none. The program checks the task and the actions.
 * @param {string} hash
 * @returns {Run | string}
 */
export function fromLink(hash) {
  if (hash.length > LINK_MAX) return 'This link is too long to be a run of the playground.';
  const match = /^#(?:(lesson|exercise)\/(\d{1,3})|playground\/(\d{1,3})\/([a-z]+))(?:\/([\w-]+))?$/.exec(hash);
  if (!match) return DAMAGED;
  const [, kind, number, members, order, encoded] = match;
  const index = Number(number) - 1;
  /** @type {Task} */
  let task = { playground: [Number(members), order] };
  if (kind) task = kind === 'lesson' ? { lesson: index } : { exercise: index };
  if (!encoded) return { task, actions: [] };
  try {
    const bytes = Uint8Array.from(atob(encoded.replaceAll('-', '+').replaceAll('_', '/')), (it) => it.charCodeAt(0));
    const actions = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
    return Array.isArray(actions) ? { task, actions } : DAMAGED;
  } catch {
    return DAMAGED;
  }
}
