// Copies text, also outside of a secure context.

import { make } from './dom.js';
import { t } from './language.js';
import { notice } from './notices.js';

/**
 * Returns a button that copies the text of an element.
 * @param {() => Element} source
 * @returns {HTMLButtonElement}
 */
export function copyButton(source) {
  const onclick = async () => {
    getSelection()?.selectAllChildren(source());
    // The clipboard exists only in a secure context, and may be forbidden there.
    const isCopied = await navigator.clipboard?.writeText(source().textContent ?? '').then(() => true, () => false) || document.execCommand?.('copy');
    if (!isCopied) return notice({ kind: 'clipboard', text: t('The browser does not let this page copy. The text is selected: copy it yourself.') });
    getSelection()?.removeAllRanges();
    button.textContent = t('Copied');
  };
  const button = make('button', { onclick }, t('Copy'));
  return button;
}
