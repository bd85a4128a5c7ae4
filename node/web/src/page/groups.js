// The ways into a group: starting one, joining an open one, and accepting an invitation.

import { $, make } from './dom.js';
import { t } from './language.js';
import { ask, query } from './link.js';
import { titleOf } from './names.js';
import { groupOf } from './scene.js';
import { closeSheet, drawSheet, form, heading, labelled, paragraph, report, run, showSheet } from './sheet.js';
import { open } from './view.js';
import { isolated } from './words.js';

/** @import { Item } from './sheet.js' */
/** @typedef {{ name: string, members: number, limit: number }} Listed */

// Translators: these four follow the label “Messages appear”.
const ORDERS = [
  ['causal', t('an answer never before its question')],
  ['total', t('in the same sequence for everyone')],
  ['safe', t('in the same sequence, once everyone has them')],
  ['fifo', t('as soon as they arrive')],
];

/** @param {string} name */
const isMember = (name) => Boolean(groupOf(`#${name}`)?.members.length);

/** @returns {Promise<Listed[]>} */
const openGroups = async () => (await query('!g')).groups ?? [];

/** @param {object} fields */
async function enter(fields) {
  const { group } = await ask(fields);
  closeSheet();
  open(`#${group}`);
}

/** @param {string} code Returns whether the node has taken it. */
export const acceptInvitation = (code) => enter({ join: code }).then(() => true, report);

export function askForNewGroup() {
  showSheet(t('New group'), () => [['form', newGroupForm]]);
}

function newGroupForm() {
  const [label, name] = labelled(t('Group name'), { required: '', autofocus: '', placeholder: t('Summer camp') });
  const invited = make('input', { type: 'radio', name: 'access', checked: '' });
  const access = make(
    'fieldset',
    {},
    make('legend', {}, t('Who can join?')),
    make('label', { class: 'check' }, invited, t('Only people with an invitation')),
    make('label', { class: 'check' }, make('input', { type: 'radio', name: 'access' }), t('Anyone on the same network')),
    make('p', { class: 'soft' }, t('An open group is open on public Wi-Fi too. New members see recent messages.')),
  );
  // A phone would cut these words off in a list that drops down.
  const orders = ORDERS.map(([value, words], index) => make('label', { class: 'check' }, make('input', { type: 'radio', name: 'order', value, checked: index ? null : '' }), words));
  const advanced = make('details', {}, make('summary', {}, t('Advanced')), make('fieldset', {}, make('legend', {}, t('Messages appear')), ...orders));
  return form([label, access, advanced], t('Create'), async () => {
    if (!name.value.trim()) throw { text: t('Give the group a name.') };
    await enter({ create: name.value, order: $(':checked', advanced).value, secret: invited.checked });
  });
}

export async function askToJoin() {
  /** @type {Listed[]} */
  let groups = [];
  showSheet(t('Join a group'), () => [
    paragraph(t('Ask a member to invite you. If you are in the same network, the invitation appears here by itself.'), 'soft'),
    ['form', joinForm],
    groups.length > 0 && heading(t('Open groups that you can join')),
    ...groups.map(listed),
  ]);
  groups = (await openGroups()).filter(({ name }) => !isMember(name));
  drawSheet();
}

/** @type {(group: Listed) => Item} */
const listed = ({ name, members, limit }) => [`group ${name}`, () => {
  const onclick = async () => {
    if (!await run(`!j #${name}`)) return;
    closeSheet();
    open(`#${name}`);
  };
  return make('button', { onclick }, `${isolated(titleOf(`#${name}`))} `, make('small', {}, t('{members} of {limit}', { members, limit })));
}];

function joinForm() {
  const [label, input] = labelled(t('Invitation, or the name of an open group'), { required: '', autofocus: '', autocapitalize: 'none', spellcheck: 'false' });
  return form([label], t('Join'), () => enter({ join: input.value }));
}
