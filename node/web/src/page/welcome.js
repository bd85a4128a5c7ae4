// The first start: the page asks who the user is, and the node then starts behind it.

import { restoreForm } from './backups.js';
import { make } from './dom.js';
import { showOutside, showRestart } from './door.js';
import { ask } from './link.js';
import { form, labelled } from './sheet.js';

const logo = () => make('img', { class: 'logo', src: 'icon.svg', alt: '' });

/** @type {(words: string, onclick: () => void, style?: string) => HTMLElement} */
const button = (words, onclick, style = 'quiet') => make('button', { class: style, onclick }, words);

export function showWelcome() {
  document.title = 'Decury';
  showOutside('welcome', () => {
    const [label, name] = labelled('Your name', { required: '', autocomplete: 'name', placeholder: 'First and last name', enterkeyhint: 'go' });
    const begin = async () => {
      await ask(JSON.stringify({ name: name.value }));
      showRestart('Starting …');
    };
    return [
      logo(),
      make('h2', {}, 'Welcome to Decury'),
      make('p', {}, 'Chat from computer to computer, without an account. People in your network will see your name.'),
      form([label], 'Start', begin),
      button('I already use Decury', showWaysBack),
    ];
  });
}

function showWaysBack() {
  showOutside('ways', () => [
    logo(),
    make('h2', {}, 'Welcome back'),
    make('p', {}, 'Bring your name, groups and messages to this computer.'),
    button('Connect to my other computer', () => showPairing(), 'main wide'),
    button('Restore a backup', showRestore, 'main wide'),
    button('Back', showWelcome),
  ]);
}

/** @param {string} [failure] Why the last attempt has failed. */
function showPairing(failure = '') {
  showOutside(`pairing ${failure}`, () => {
    const [label, code] = labelled('Code', { required: '', autocapitalize: 'none', spellcheck: 'false' });
    const pair = async () => {
      try {
        await ask(JSON.stringify({ device: code.value }));
        showRestart('Getting your messages …');
      } catch (error) {
        // The digits have replaced this form.
        if (!code.isConnected && document.querySelector('#door .digits')) showPairing(/** @type {{ text: string }} */ (error).text);
        throw error;
      }
    };
    return [
      make('h2', {}, 'Connect to your other computer'),
      make('p', {}, 'There, open Settings → Devices and choose “Add a computer”. Bring the code here, for example in a file or an email.'),
      make('p', { class: 'wrong' }, failure && `That has not worked: ${failure}.`),
      form([label], 'Connect', pair),
      button('Back', showWaysBack),
    ];
  });
}

/** @param {{ digits: string }} event */
export function showDigits({ digits }) {
  showOutside(digits, () => [
    make('h2', {}, 'Type these digits on your other computer'),
    make('p', { class: 'digits' }, digits),
    make('p', { class: 'soft' }, 'Decury then opens here by itself.'),
    button('Back', showWaysBack),
  ]);
}

function showRestore() {
  showOutside('restore', () => [make('h2', {}, 'Restore a backup'), restoreForm((restore) => ({ restore })), button('Back', showWaysBack)]);
}
