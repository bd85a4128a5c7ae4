// The keyboard. It reaches everything that the mouse does.

import { $ } from './dom.js';
import { setContext, setDraft } from './drafts.js';
import { close } from './notices.js';
import { me, messages, scene } from './scene.js';
import { open, pick, view } from './view.js';

const STEPS = { ArrowUp: -1, ArrowDown: 1 };
/** A keyboard on the screen has no Shift+Enter, so there Enter begins a line. */
const touch = matchMedia('(pointer: coarse)');
const [line, log] = [$('#line'), $('#log')];

/** Whether a key belongs to an input method. Safari reports the Enter that ends a composition after its end. */
const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** Returns what a key does, if anything. */
function action({ key, altKey, shiftKey, target }) {
  const [chat, step] = [view.chat, STEPS[key]];
  if (key === '/' && !(target === line && line.value)) return () => $('#search').click();
  if (key === 'Escape') return () => (!$('#context').hidden ? setContext({}) : view.picked ? pick(null) : close(({ kind }) => !/^(link|knock)$/.test(kind)));
  if (target === line && key === 'Enter' && !shiftKey && !touch.matches) return () => $('#send').click();
  if (step && altKey) {
    const all = scene.conversations.map((conversation) => conversation.chat);
    return all.length ? () => open(all[(all.indexOf(chat) + step + all.length) % all.length]) : null;
  }
  if (!chat) return null;
  if (target === line && step < 0 && !line.value) {
    const last = messages().reverse().find(({ author, file, invitation, flags }) => author === me.user && !file && !invitation && !flags.includes('withdrawn'));
    return last && $('#context').hidden ? () => setContext({ edits: last }) : null;
  }
  if (log.contains(target)) {
    const all = messages();
    const picked = all.find((message) => message.key === view.picked);
    const next = picked ? all[all.indexOf(picked) + step] : all[all.length - 1];
    if (step && next) {
      log.focus();
      return () => pick(next.key);
    }
    if (key === 'Enter' && target === log && picked && !picked.flags.includes('withdrawn')) return () => setContext({ answers: picked });
  }
  // Typing anywhere writes a message.
  if (([...key].length === 1 || key === 'Dead') && !altKey && key !== ' ') line.focus();
  return null;
}

document.onkeydown = (event) => {
  if (event.target === line && event.key === 'Enter' && (event.ctrlKey || event.metaKey)) $('#send').click();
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
  if (event.key === '/' && view.chat) setDraft(view.chat, `${line.value}/`);
  line.focus();
};
