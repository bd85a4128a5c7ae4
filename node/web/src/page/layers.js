// What Back closes before it leaves the page: a dialog or its section, a menu, a search, and on a phone the
// conversation that covers the list.
//
// Each layer has an entry in the browser's history. One that is closed otherwise leaves its entry to the next layer.

import { $ } from './dom.js';
import { closePicker } from './emoji.js';
import { endSearch, scope, soughtWords } from './search.js';
import { draw, narrow, pick, showList, view } from './view.js';

const { hash } = location;
let depth = Number(history.state);

const coversList = () => narrow.matches && Boolean(view.chat || view.reason) && !document.body.matches('.list, .outside');

function leaveSearch() {
  endSearch();
  draw();
}

/** Returns what closes each open layer, the topmost first. */
function openLayers() {
  const dialog = $('dialog[open]');
  return [
    dialog?.id === 'sheet' && !$('#sheet-back').hidden && (() => $('#sheet-back').click()),
    dialog && (() => dialog.close()),
    !$('#picker').hidden && closePicker,
    Boolean(view.picked) && (() => pick(null)),
    coversList() && showList,
    (Boolean(scope) || soughtWords().length > 0) && leaveSearch,
  ].filter(Boolean);
}

function addEntries() {
  const layers = openLayers().length;
  while (depth < layers) history.pushState(++depth, '');
}

/**
 * Gives a dialog the methods that Safari lacks before 15.4.
 * @param {HTMLDialogElement} dialog
 */
function imitate(dialog) {
  /** @param {boolean} isOpen */
  const setOpen = (isOpen) => {
    dialog.open = dialog.toggleAttribute('open', isOpen);
    $('main').style.visibility = isOpen ? 'hidden' : '';
    if (isOpen) $('input, button', dialog).focus();
    else dialog.dispatchEvent(new Event('close'));
  };
  dialog.className = 'imitated';
  dialog.setAttribute('role', 'dialog');
  dialog.showModal = () => setOpen(true);
  dialog.close = () => setOpen(false);
}

for (const dialog of document.querySelectorAll('dialog')) {
  if (!dialog.showModal) imitate(dialog);
  $('.cancel', dialog).onclick = () => dialog.close();
  new MutationObserver(addEntries).observe(dialog, { attributeFilter: ['open'] });
}
for (const part of ['#picker', '#sheet-back']) new MutationObserver(addEntries).observe($(part), { attributeFilter: ['hidden'] });
$('#back').onclick = showList;
addEventListener('draw', addEntries);
addEventListener('popstate', () => {
  const isBack = Number(history.state) < depth && location.hash === hash;
  depth = Number(history.state);
  if (!isBack) return;
  const [closeTop] = openLayers();
  if (closeTop) closeTop();
  else history.back();
});

/** @type {Element | null} What the first click of a double click has hit. */
let pressed = null;
// The second click must not press what the first one has brought under the pointer.
for (const name of /** @type {const} */ (['click', 'dblclick'])) {
  addEventListener(name, (event) => {
    const control = event.target instanceof Element ? event.target.closest('button, a, label, summary') : null;
    if (event.detail === 1) pressed = control;
    // Quick taps are usually meant.
    const isTap = event instanceof PointerEvent && event.pointerType === 'touch';
    if (event.detail !== 2 || isTap || control === pressed) return;
    event.preventDefault();
    event.stopPropagation();
  }, true);
}
