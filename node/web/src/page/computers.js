// The user's other computers, and keys: one's own, and the check of another person's.

import { make } from './dom.js';
import { showRestart } from './door.js';
import { copyable } from './invite.js';
import { t } from './language.js';
import { ask } from './link.js';
import { named } from './names.js';
import { close, takeOver } from './notices.js';
import { questionsAbout, scene } from './scene.js';
import { action, afterClosing, closeSheet, command, confirmFirst, form, labelled, paragraph, report, run, showSheet } from './sheet.js';
import { open, view } from './view.js';

/** @import { NoticeChoice } from 'timeline' */
/** @import { Failure } from './link.js' */

export async function addComputer() {
  const answer = await command('!device');
  if (answer) showDeviceCode(answer.code);
}

/**
 * Shows the answer to `!device`, and asks for the digits once the new computer has the code.
 * @param {string} [code]
 */
export function showDeviceCode(code) {
  const refuse = action(t('Cancel'), afterClosing(() => command('!device off')));
  showSheet(t('Add a computer'), () => {
    if (code && !scene.notices.some(({ kind }) => kind === 'device_asks')) {
      return [
        paragraph(t('On the new computer, open Decury, choose “I already use Decury” or Settings → Devices, and paste this code under “Connect to my other computer”.')),
        copyable(code),
        paragraph(t('Both computers must be in the same network. The code works for ten minutes, and only after you confirm here.'), 'soft'),
        refuse,
      ];
    }
    close(({ kind }) => kind === 'device_asks');
    return [paragraph(t('A computer asks for your key and your messages. If it is yours, type the six digits that it shows.')), ['digits', digitsForm], refuse];
  });
}

/** Asks for the code of “Add a computer”, as the first start does. */
export function showPairing() {
  const pairingForm = () => {
    const [label, code] = labelled(t('Code'), { required: '', autofocus: '', autocapitalize: 'none', spellcheck: 'false' });
    return form([label], t('Connect'), async () => {
      try {
        await ask({ upkeep: { device: code.value } });
        showRestart(t('Getting your messages …'));
      } catch (error) {
        if (code.isConnected) throw error;
        // The digits have replaced this form.
        closeSheet();
        report(/** @type {Failure} */ (error));
      }
    });
  };
  showSheet(t('Connect to your other computer'), () => [
    paragraph(t('There, open Settings → Devices and choose “Add a computer”. Bring the code here, for example in a file or an email.')),
    paragraph(t('Decury then restarts with the key of that computer. Your messages stay.'), 'soft'),
    ['form', pairingForm],
  ]);
}

/** @param {string} digits */
export function showPairingDigits(digits) {
  showSheet(t('Type these digits on your other computer'), () => [paragraph(digits, 'digits')]);
}

function digitsForm() {
  const [label, digits] = labelled(t('Six digits'), { required: '', autofocus: '', inputmode: 'numeric' });
  setTimeout(() => digits.focus());
  return form([label], t('Confirm'), async () => {
    const number = digits.value.normalize('NFKC').replace(/\s/g, '');
    if (!/^\d{6}$/.test(number)) throw { text: t('Type the six digits that the new computer shows.') };
    await ask(`!device ${number}`);
    showSheet(t('The computer is added'), () => [paragraph(t('Keep both running until it has your messages.')), action(t('Done'), closeSheet)]);
  });
}

export function replaceKey() {
  const text = t('Do this if a computer of yours was lost or stolen. You keep your name, groups and messages. Your other computers, phones and visitors get nothing more until you add them again, and your friends must accept the new key.');
  confirmFirst({ title: t('Replace your key?'), text, yes: t('Replace my key') }, () => command('!newkey'));
}

/** @param {string} user */
export const compareCodes = (user) => run(`!verify ${user}`).then(showComparison);

/** @param {any} answer It may have a code to compare, or ask which person is meant. */
export function showComparison(answer) {
  if (answer?.kind === 'verify_code') showVerifyCode(answer);
  else if (answer?.kind === 'key_changed') askWhoIs(answer.user, answer.choices);
}

/** @type {(user: string, choices: NoticeChoice[]) => void} */
export function askWhoIs(user, choices) {
  takeOver(questionsAbout(user));
  showSheet(t('Who is {name}?', { name: named(user) }), () => [
    paragraph(t('Someone who has lost a computer comes back with a new key. You compare a code before anything changes.')),
    ...choices.map(({ label, command: line }) => action(label, afterClosing(() => run(line).then(showComparison)))),
  ]);
}

/**
 * Shows the answer to `!verify`.
 * @param {{ user: string, code: string, page_text: string, choices: NoticeChoice[] }} answer
 */
export function showVerifyCode({ user, code, page_text: text, choices: [yes, other] }) {
  /** @param {any} answer An accepted key's conversation goes on in that of its person. */
  const follow = (answer) => answer?.kind === 'verified' && answer.user !== user && view.chat === `@${user}` && open(`@${answer.user}`);
  /** @type {(choice: NoticeChoice, kind?: string) => HTMLElement} */
  const button = ({ label, command: line }, kind = '') => make('button', { class: kind, onclick: afterClosing(() => run(line).then(follow)) }, label);
  const no = () => (other ? button(other) : make('button', { onclick: closeSheet }, t('Cancel')));
  showSheet(other ? t('Is it the same person?') : t('Is this really {name}?', { name: named(user) }), () => {
    takeOver(questionsAbout(user));
    return [paragraph(text), paragraph(code, 'digits'), ['buttons', () => make('footer', {}, no(), button(yes, 'main'))]];
  });
}
