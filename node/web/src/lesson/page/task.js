// The top of the page: what a step or an exercise says, and the settings of free play.

import { button, byId, part, say } from './dom.js';
import { toLink } from './link.js';
import { noteSolved, showProgress } from './progress.js';

/** @import { Shown, Task } from './types.js' */

const [order, members] = ['#order', '#members'].map((id) => part(document, id, HTMLSelectElement));
const guess = part(document, '#guess', HTMLInputElement);

/** @param {Task} task */
function open(task) {
  location.hash = toLink({ task, actions: [] });
}

for (const setting of [order, members]) {
  setting.addEventListener('change', () => open({ playground: [Number(members.value), order.value] }));
}

/** Returns the number that the student has typed, if there is one. */
export const guessed = () => (/^\d{1,9}$/.test(guess.value.trim()) ? Number(guess.value) : undefined);

export function forgetGuess() {
  guess.value = '';
}

/**
 * @param {Task} task
 * @param {Shown} shown
 * @param {boolean} isChecked Whether the student has asked for the verdict. A solution gets it without asking.
 */
export function showTask(task, { scene, title, text, count, release, question, verdict }, isChecked) {
  const [kind] = Object.keys(task);
  const index = 'playground' in task ? 0 : Object.values(task)[0];
  for (const link of document.querySelectorAll('nav a')) {
    link.setAttribute('aria-current', link.getAttribute('href')?.startsWith(`#${kind}`) ? 'page' : 'false');
  }
  say(byId('position'), count ? `${kind === 'lesson' ? 'step' : 'exercise'} ${index + 1} of ${count} · ${scene.order} order` : '');
  say(byId('title'), title);
  say(byId('explanation'), text);
  byId('settings').hidden = count > 0;
  order.value = scene.order;
  members.value = `${scene.members.length}`;

  const [isSolved, why] = verdict ?? [false, ''];
  byId('paging').hidden = !count;
  button('back').disabled = index === 0;
  button('next').disabled = index === count - 1;
  button('next').classList.toggle('primary', verdict ? isSolved : !release);
  button('back').onclick = () => open(kind === 'lesson' ? { lesson: index - 1 } : { exercise: index - 1 });
  button('next').onclick = () => open(kind === 'lesson' ? { lesson: index + 1 } : { exercise: index + 1 });
  button('release').hidden = !release;
  say(button('release'), release ?? '');

  if (isSolved) noteSolved(index);
  showProgress(verdict ? count : 0, index);
  byId('check').hidden = !verdict;
  byId('question').hidden = !question;
  say(part(byId('question'), 'span', HTMLElement), question ?? '');
  byId('verdict').className = isSolved ? 'solved' : 'unsolved';
  if (isSolved) say(byId('verdict'), `Solved. ${why}`);
  else say(byId('verdict'), isChecked ? `Not yet. ${why}` : '');
}
