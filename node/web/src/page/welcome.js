// The first start: the page asks who the user is, and the node then starts behind it.

import { restoreForm } from './backups.js';
import { make } from './dom.js';
import { showOutside, showRestart } from './door.js';
import { t } from './language.js';
import { ask } from './link.js';
import { form, labelled } from './sheet.js';

const logo = () => make('img', { class: 'logo', src: 'icon.svg', alt: '' });

/** @type {(words: string, onclick: () => void, style?: string) => HTMLElement} */
const button = (words, onclick, style = 'quiet') => make('button', { class: style, onclick }, words);

/** @param {{ failure?: { name: string, reason: string } | null }} event */
export function showWelcome({ failure }) {
  document.title = 'Decury';
  showOutside(`welcome ${failure?.reason}`, () => {
    const [label, name] = labelled(t('Your name'), { value: failure?.name, required: '', autocomplete: 'name', placeholder: t('First and last name'), enterkeyhint: 'go' });
    const begin = async () => {
      await ask({ name: name.value });
      showRestart(t('Starting …'));
    };
    return [
      logo(),
      make('h2', {}, t('Welcome to Decury')),
      make('p', {}, t('Chat from computer to computer, without an account. People in your network will see your name.')),
      failure ? make('p', { class: 'wrong', role: 'alert' }, t('That has not worked: {reason}.', { reason: failure.reason })) : undefined,
      form([label], t('Start'), begin),
      button(t('I already use Decury'), showWaysBack),
    ];
  });
}

function showWaysBack() {
  showOutside('ways', () => [
    logo(),
    make('h2', {}, t('Welcome back')),
    make('p', {}, t('Bring your name, groups and messages to this computer.')),
    button(t('Connect to my other computer'), () => showPairing(), 'main wide'),
    button(t('Restore a backup'), showRestore, 'main wide'),
    button(t('Back'), () => showWelcome({})),
  ]);
}

/** @param {string} [failure] Why the last attempt has failed. */
function showPairing(failure = '') {
  showOutside(`pairing ${failure}`, () => {
    const [label, code] = labelled(t('Code'), { required: '', autocapitalize: 'none', spellcheck: 'false' });
    const pair = async () => {
      try {
        await ask({ device: code.value });
        showRestart(t('Getting your messages …'));
      } catch (error) {
        // The digits have replaced this form.
        if (!code.isConnected && document.querySelector('#door .digits')) showPairing(/** @type {{ text: string }} */ (error).text);
        throw error;
      }
    };
    return [
      make('h2', {}, t('Connect to your other computer')),
      make('p', {}, t('There, open Settings → Devices and choose “Add a computer”. Bring the code here, for example in a file or an email.')),
      make('p', { class: 'wrong' }, failure && t('That has not worked: {reason}.', { reason: failure })),
      form([label], t('Connect'), pair),
      button(t('Back'), showWaysBack),
    ];
  });
}

/** @param {{ digits: string }} event */
export function showDigits({ digits }) {
  showOutside(digits, () => [
    make('h2', {}, t('Type these digits on your other computer')),
    make('p', { class: 'digits' }, digits),
    make('p', { class: 'soft' }, t('Decury then opens here by itself.')),
    button(t('Back'), showWaysBack),
  ]);
}

function showRestore() {
  showOutside('restore', () => [make('h2', {}, t('Restore a backup')), restoreForm((restore) => ({ restore })), button(t('Back'), showWaysBack)]);
}
