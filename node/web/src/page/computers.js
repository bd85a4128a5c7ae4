// The user's other computers, and keys: one's own, and the check of another person's.

import { copyable } from './invite.js';
import { ask } from './link.js';
import { named } from './names.js';
import { close } from './notices.js';
import { scene } from './scene.js';
import { action, afterClosing, closeSheet, command, confirmFirst, form, labelled, paragraph, run, showSheet, yesOrCancel } from './sheet.js';

export async function addComputer() {
  const answer = await command('!device');
  if (answer) showDeviceCode(answer.code);
}

/**
 * Shows the answer to `!device`, and asks for the digits once the new computer has the code.
 * @param {string} [code]
 */
export function showDeviceCode(code) {
  const refuse = action('Cancel', afterClosing(() => command('!device off')));
  showSheet('Add a computer', () => {
    if (code && !scene.notices.some(({ kind }) => kind === 'device_asks')) {
      return [
        paragraph('On the new computer, open Decury, choose “I already use Decury”, and paste this code.'),
        copyable(code),
        paragraph('Both computers must be in the same network. The code works for ten minutes, and only after you confirm here.', 'soft'),
        refuse,
      ];
    }
    close(({ kind }) => kind === 'device_asks');
    return [paragraph('A computer asks for your key and your messages. If it is yours, type the six digits that it shows.'), ['digits', digitsForm], refuse];
  });
}

function digitsForm() {
  const [label, digits] = labelled('Six digits', { required: '', autofocus: '', inputmode: 'numeric' });
  setTimeout(() => digits.focus());
  return form([label], 'Confirm', async () => {
    const number = digits.value.normalize('NFKC').replace(/\s/g, '');
    if (!/^\d{6}$/.test(number)) throw { text: 'Type the six digits that the new computer shows.' };
    await ask(`!device ${number}`);
    showSheet('The computer is added', () => [paragraph('Keep both running until it has your messages.'), action('Done', closeSheet)]);
  });
}

export function replaceKey() {
  const text = 'Do this if a computer of yours was lost or stolen. You keep your name, groups and messages. '
    + 'Your other computers get nothing more until you add them again, and your friends must accept the new key.';
  confirmFirst({ title: 'Replace your key?', text, yes: 'Replace my key' }, () => command('!newkey'));
}

/** @param {string} user */
export async function compareCodes(user) {
  const answer = await run(`!verify ${user}`);
  if (answer) showVerifyCode(answer);
}

/**
 * Shows the answer to `!verify`.
 * @param {{ user: string, code: string }} answer
 */
export function showVerifyCode({ user, code }) {
  showSheet(`Is this really ${named(user)}?`, () => [
    paragraph(`Call ${named(user)}, who chooses “Compare codes” at your name, and must see the same code.`),
    paragraph(code, 'digits'),
    yesOrCancel('The codes match', () => run(`!verify ${user} ${code}`)),
  ]);
}
