// What Back closes before it leaves the page: a dialog, and on a phone the conversation that covers the list.
//
// Each layer has an entry in the browser's history. One that is closed otherwise leaves its entry to the next layer.

import { $ } from './dom.js';
import { narrow, showList, view } from './view.js';

const { hash } = location;
let depth = Number(history.state);

const coversList = () => narrow.matches && Boolean(view.chat || view.reason) && !document.body.matches('.list, .outside');

function addEntries() {
  const layers = Number(coversList()) + Number(Boolean($('dialog[open]')));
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
$('#back').onclick = showList;
addEventListener('draw', addEntries);
addEventListener('popstate', () => {
  const isBack = Number(history.state) < depth && location.hash === hash;
  depth = Number(history.state);
  if (!isBack) return;
  if ($('dialog[open]')) $('dialog[open]').close();
  else if (coversList()) showList();
  else history.back();
});
