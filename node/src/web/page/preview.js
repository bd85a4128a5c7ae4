// Shows what was pasted before it is sent: a clipboard may hold something else than the user thinks.

import { $, make } from './dom.js';
import { imageType } from './files.js';
import { paragraph, showSheet, yesOrCancel } from './sheet.js';

/** @import { Item } from './sheet.js' */

/**
 * @param {File[]} files
 * @param {string} title The conversation's.
 * @param {() => unknown} send
 */
export function preview(files, title, send) {
  /** @type {(file: File, index: number) => Item} */
  const shown = (file, index) => {
    const type = imageType(file.name);
    if (!type) return paragraph(file.name);
    return [`image ${index}`, () => {
      const src = URL.createObjectURL(new Blob([file], { type }));
      $('#sheet').addEventListener('close', () => URL.revokeObjectURL(src), { once: true });
      return make('img', { class: 'preview', src, alt: file.name });
    }];
  };
  showSheet(`Send to ${title}?`, () => [...files.map(shown), yesOrCancel('Send', send)]);
  $('#sheet .main').focus();
}
