// A column for each member: its vector clock and counters, what it has delivered, and its hold-back queue.

import { badge, byId, element, fromTemplate, part, say, update } from './dom.js';

/**
 * @import { Action, Scene, Shown, Waiting } from './types.js'
 * @typedef {(action: Action) => Promise<boolean>} Act
 */

/**
 * @param {Scene} scene
 * @param {number} message
 * @param {'delivered' | 'waits'} kind
 * @param {(string | null | false)[]} numbers
 * @param {Element[]} more
 */
function row(scene, message, kind, numbers, ...more) {
  const { from, text } = scene.messages[message];
  const author = element('b', `member-${from}`, scene.members[from].name);
  const words = element('p', '', author, ' ', element('bdi', 'text', text), ' ', element('small', 'numbers', numbers.filter(Boolean).join(' · ')), ...more);
  return element('div', `row ${kind}`, badge(scene, message, kind), words);
}

/**
 * @param {Scene} scene
 * @param {Waiting} waiting
 */
function waitingRow(scene, { message, clock, proposed, agreed, proposals, reason }) {
  const numbers = [
    scene.order === 'causal' && clock,
    proposed && `proposed ${proposed}`,
    agreed && `agreed ${agreed}`,
    proposals.length > 1 && `has the proposals ${proposals.join(', ')}`,
  ];
  return row(scene, message, 'waits', numbers, element('small', 'reason', reason));
}

/**
 * @param {Scene} scene
 * @param {number} member
 */
function deliveredRows(scene, member) {
  return scene.marks.flatMap((mark) => {
    if (mark.member !== member || mark.kind !== 'delivered') return [];
    const { clock, agreed } = scene.messages[mark.message];
    const priority = agreed ? `agreed ${agreed}` : ['total', 'safe'].includes(scene.order) && 'placed by the view change';
    const numbers = mark.caught_up ? ['caught up'] : [scene.order === 'causal' && clock, priority];
    return [row(scene, mark.message, 'delivered', numbers)];
  });
}

/**
 * @param {Shown} shown
 * @param {number} member
 * @param {Act} act
 */
function newColumn({ scene, text_max }, member, act) {
  const { name } = scene.members[member];
  const column = fromTemplate('column');
  const input = part(column, 'input', HTMLInputElement);
  column.className = `member-${member}`;
  column.setAttribute('aria-label', name);
  Object.assign(input, { placeholder: `Write as ${name}`, maxLength: text_max });
  input.setAttribute('aria-label', input.placeholder);
  part(column, 'h2', HTMLElement).textContent = name;
  part(column, '.rows', HTMLElement).setAttribute('aria-label', `Messages at ${name}`);
  part(column, '.crash', HTMLElement).addEventListener('click', () => act({ crash: member }));
  part(column, '.cut', HTMLElement).addEventListener('click', () => act({ cut: member }));
  column.addEventListener('submit', async (event) => {
    event.preventDefault();
    const text = input.value;
    if (!text.trim()) return;
    input.value = '';
    if (!await act({ write: [member, text] })) input.value ||= text;
  });
  return column;
}

/**
 * @param {Shown} shown
 * @param {Act} act
 */
export function showColumns(shown, act) {
  const [{ scene }, columns] = [shown, byId('columns')];
  for (const extra of [...columns.children].slice(scene.members.length)) extra.remove();
  for (const [member, { is_running, is_cut_off, view, clock, counters, queue }] of scene.members.entries()) {
    const column = columns.children.item(member) ?? columns.appendChild(newColumn(shown, member, act));
    const field = (/** @type {string} */ selector) => part(column, selector, HTMLElement);
    const members = `view: ${view.map((it) => scene.members[it].name).join(', ')}`;
    column.classList.toggle('crashed', !is_running);
    say(field('.members'), is_running ? members : 'crashed');
    field('.apart').hidden = !is_running || !is_cut_off;
    say(field('.clock'), clock ?? '');
    field('.counters').hidden = !counters;
    say(field('.proposed'), `${counters?.[0] ?? ''}`);
    say(field('.agreed'), `${counters?.[1] ?? ''}`);
    say(field('.cut'), is_cut_off ? 'Reconnect' : 'Cut off');
    for (const control of column.querySelectorAll('input, button')) control.toggleAttribute('disabled', !is_running);
    update(field('.delivered-rows'), deliveredRows(scene, member));
    field('.queue-title').hidden = !is_running || !queue.length;
    update(field('.queue'), is_running ? queue.map((waiting) => waitingRow(scene, waiting)) : []);
  }
  for (const rows of columns.querySelectorAll('.rows')) rows.scrollTop = rows.scrollHeight;
}
