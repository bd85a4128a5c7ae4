// The search dialog.

import { $, make } from './dom.js';
import { ask } from './link.js';
import { plainEvent } from './markup.js';
import { named } from './names.js';
import { open } from './view.js';
import { direction, excerpt } from './words.js';

/** The node finds this many messages at most. */
const FOUND_MAX = 50;

const searching = $('#search-dialog');

document.querySelectorAll('dialog .cancel').forEach((button) => { button.onclick = () => button.closest('dialog').close(); });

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
