// The keyboard. It reaches everything that the mouse does.

import { $ } from './dom.js';
import { close } from './notices.js';

const STEPS = { ArrowUp: -1, ArrowDown: 1 };
const [line, log] = [$('#line'), $('#log')];

/** Whether a key belongs to an input method. Safari reports the Enter that ends a composition after its end. */
const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** Handles keys with these actions. */
export function listen(model, { open, pick, reply, setDraft }) {
  /** Returns what a key does, if anything. */
  function action({ key, altKey, shiftKey, target }) {
    const [chat, step] = [model.current, STEPS[key]];
    if (key === '/' && !(target === line && line.value)) return () => $('#search').click();
    if (key === 'Escape') return () => (chat?.answers || chat?.edits ? $('#drop-context').click() : chat?.picked ? pick(null) : close(({ kind }) => !/^(link|knock)$/.test(kind)));
    if (target === line && key === 'Enter' && !shiftKey) return () => $('#write').requestSubmit();
    if (step && altKey) {
      const all = [...model.sorted('#'), ...model.sorted('@')];
      return all.length ? () => open(all.at((all.indexOf(chat) + step) % all.length).key) : null;
    }
    if (!chat) return null;
    if (target === line && step < 0 && !line.value) {
      // The text of a message is no escape for a command.
      return () => {
        setDraft(chat, chat.messages.findLast(({ from, file, unsent }) => from === model.me && !file && !unsent)?.text ?? '');
        chat.isPasted = true;
      };
    }
    if (log.contains(target)) {
      const picked = chat.find(chat.picked);
      const next = picked ? chat.messages[chat.messages.indexOf(picked) + step] : chat.messages.at(-1);
      if (step && next) {
        log.focus();
        return () => pick(next.id);
      }
      if (key === 'Enter' && target === log && picked && !picked.unsent) return () => reply(picked);
    }
    // Typing anywhere writes a message.
    if (([...key].length === 1 || key === 'Dead') && !altKey && key !== ' ') line.focus();
    return null;
  }

  document.onkeydown = (event) => {
    if ($('dialog[open], .outside') || event.ctrlKey || event.metaKey || isComposing(event)) return;
    const act = action(event);
    if (!act) return;
    event.preventDefault();
    act();
  };

  // Escape closes the search at once. So does a second slash, which begins a command or a path in the line.
  $('#search-dialog input').onkeydown = (event) => {
    if (isComposing(event)) return;
    if (event.key !== 'Escape' && (event.key !== '/' || event.target.value)) return;
    event.preventDefault();
    event.stopPropagation();
    $('#search-dialog').close();
    if (event.key === '/' && model.current) setDraft(model.current, `${line.value}/`);
    line.focus();
  };
}
