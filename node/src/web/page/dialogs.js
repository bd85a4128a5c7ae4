// The dialogs: join or start a group, and search.

import { $, make } from './dom.js';
import { ask, query } from './link.js';
import { plainEvent } from './markup.js';
import { named } from './names.js';
import { groupOf } from './scene.js';
import { open } from './view.js';
import { direction, excerpt } from './words.js';

/** The node finds this many messages at most. */
const FOUND_MAX = 50;

const [joining, searching] = ['join', 'search'].map((name) => $(`#${name}-dialog`));

document.querySelectorAll('dialog .cancel').forEach((button) => { button.onclick = () => button.closest('dialog').close(); });

/** Asks for a group, and opens it once this node is in it. */
export async function askToJoin() {
  const form = joining.querySelector('form');
  const { group, order, access } = form.elements;
  const complain = (text) => { joining.querySelector('.wrong').textContent = text; };
  const join = async (line) => {
    complain('Joining …');
    try {
      open(`#${(await ask(line)).group}`);
      joining.close();
    } catch ({ text }) {
      complain(text);
    }
  };
  form.reset();
  complain('');
  form.onsubmit = async (event) => {
    event.preventDefault();
    const name = group.value.trim();
    // People write names as they speak.
    const tidy = name.replace(/^#\s*/, '').replace(/\s+/g, '-');
    // No name has a colon or is that long. The node finds the invitation in such a text, or says what is wrong.
    if (/:|\S{52}/.test(name)) return join(`!j ${name}`);
    // A secret group would be another one than the group that has this name already.
    const isKnown = groupOf(`#${tidy.toLowerCase()}`)?.members.length || ((await query('!g')).groups ?? []).some((known) => known.name === tidy.toLowerCase());
    if (name) join(isKnown ? `!j ${tidy}` : `!j "${name}" ${order.value}${access.value === 'open' ? '' : ' --secret'}`);
  };
  joining.showModal();
  const { groups = [] } = await query('!g');
  const others = groups.filter(({ name }) => !groupOf(`#${name}`)?.members.length);
  joining.querySelector('section').hidden = !others.length;
  joining.querySelector('ul').replaceChildren(...others.map(({ name, members, limit }) => {
    const people = make('small', {}, `${members} of ${limit}`);
    return make('li', {}, make('button', { type: 'button', onclick: () => join(`!j ${name}`) }, `# ${name} `, people));
  }));
}

/** Searches all messages, and shows the one that the user chooses. */
export function search() {
  const list = searching.querySelector('ul');
  searching.querySelector('form').onsubmit = async (event) => {
    event.preventDefault();
    const { messages = [], text: why } = await ask(`!find ${event.target.elements.words.value}`).catch((error) => error);
    list.replaceChildren(...messages.reverse().map(({ group, with: user, ...message }) => {
      const key = group ? `#${group}` : `@${user}`;
      const about = `${named(message.from)} · ${key} · ${new Date((message.written_at ?? message.at) / 1000).toLocaleDateString()}`;
      const onclick = () => {
        searching.close();
        open(key, message.id);
      };
      return make('li', {}, make('button', { type: 'button', onclick }, make('small', {}, about), make('div', { dir: direction(message.text) }, excerpt(plainEvent(message), 200))));
    }));
    if (!messages.length) list.append(make('li', {}, why ?? 'No message contains these words.'));
    if (messages.length >= FOUND_MAX) list.append(make('li', {}, `These are the latest ${FOUND_MAX}. Add a word to find earlier ones.`));
  };
  searching.querySelector('form').reset();
  list.replaceChildren();
  searching.showModal();
}
