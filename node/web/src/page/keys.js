// The keyboard. It reaches everything that the mouse does, from anywhere, and begins at what the user sees.

import { $ } from './dom.js';
import { setContext } from './drafts.js';
import { closePicker } from './emoji.js';
import { close } from './notices.js';
import { isField } from './pasting.js';
import { visibleKeys } from './reading.js';
import { findMessage, me, messages } from './scene.js';
import { beginSearch, endSearch } from './search.js';
import { byTime } from './sidebar.js';
import { canWrite, draw, open, pick, toEnd, view } from './view.js';
import { isRecording, keepRecording } from './voice.js';

const STEPS = { ArrowUp: -1, ArrowDown: 1 };
const PAGES = { PageUp: -0.9, PageDown: 0.9 };
/** A keyboard on the screen has no Shift+Enter, so there Enter begins a line. */
const touch = matchMedia('(pointer: coarse)');
const [line, log] = [$('#line'), $('#log')];
const search = $('#search');

/** Whether a key belongs to an input method. Safari reports the Enter that ends a composition after its end. */
const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** Returns what a key does, if anything. */
function action({ key, altKey, shiftKey, target }) {
  const step = STEPS[key];
  if (key === 'Escape') return escape;
  if (step && altKey) return () => switchConversation(step);
  if ($('#picker').contains(target)) return null;
  if (key === '/' && !isField(target)) return beginSearch;
  if (key === 'Enter' && target === search) return () => stepInList(1);
  if (step && (target === search || $('#lists').contains(target))) return () => stepInList(step);
  if (PAGES[key] && log.clientHeight && !shiftKey) return () => log.scrollBy(0, PAGES[key] * log.clientHeight);
  if (target === line) {
    if (key === 'Enter' && !shiftKey && !touch.matches) return () => $('#send').click();
    return step < 0 && !line.value && $('#context').hidden ? editLast : null;
  }
  if (key === 'End' && log.clientHeight && !shiftKey && !isField(target)) return toEnd;
  if (step && log.clientHeight) return () => stepInLog(step);
  const picked = findMessage(view.picked);
  if (key === 'Enter' && target === log && picked && !picked.flags.includes('withdrawn')) return () => setContext({ answers: picked });
  return null;
}

/** Closes one thing, the topmost first. */
function escape() {
  if (!$('#picker').hidden) {
    closePicker();
    line.focus();
  } else if (document.activeElement === search) leaveSearch();
  else if (isRecording()) keepRecording();
  else if (!$('#context').hidden) setContext({});
  else if (view.picked) pick(null);
  else if (search.value) leaveSearch();
  else close(({ kind }) => !/^(link|knock|playing)$/.test(kind));
}

function leaveSearch() {
  endSearch();
  draw();
  line.focus();
}

/** @param {number} step */
function switchConversation(step) {
  const all = byTime().map(({ chat }) => chat);
  if (all.length) open(all[(all.indexOf(view.chat) + step + all.length) % all.length]);
}

/** @param {number} step */
function stepInList(step) {
  const all = [search, ...document.querySelectorAll('#lists .entry')];
  all[all.indexOf(document.activeElement) + step]?.focus();
}

/** @param {number} step From the chosen message, unless the user has scrolled away from it. */
function stepInLog(step) {
  const all = messages().map(({ key }) => key);
  const visible = visibleKeys();
  const next = visible.includes(view.picked) ? all[all.indexOf(view.picked) + step] : visible.pop();
  log.focus();
  if (next) pick(next);
}

/** Edits the user's last message that is on the screen or above it. */
function editLast() {
  const all = messages();
  const lowest = visibleKeys().pop();
  const upward = all.slice(0, all.findIndex(({ key }) => key === lowest) + 1).reverse();
  const last = upward.find(({ author, file, invitation, flags }) => author === me.user && !file && !invitation && !flags.includes('withdrawn'));
  if (last) setContext({ edits: last });
}

/** @param {KeyboardEvent} event Windows reports AltGr as Ctrl and Alt. */
function isTyping(event) {
  const isShortcut = event.metaKey || (event.ctrlKey && !event.getModifierState('AltGraph'));
  return !isShortcut && /^(\S|Dead|Process)$/u.test(event.key);
}

document.onkeydown = (event) => {
  if (event.target === line && event.key === 'Enter' && (event.ctrlKey || event.metaKey)) $('#send').click();
  if ($('dialog[open], .outside')) return;
  const act = !event.ctrlKey && !event.metaKey && !isComposing(event) && action(event);
  if (act) {
    event.preventDefault();
    act();
  } else if (isTyping(event) && !isField(event.target)) {
    ($('#picker input') ?? (canWrite() ? line : search)).focus();
  }
};
