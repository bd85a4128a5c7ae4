// A journey through the page's screens in any language, and the checks for text that is glued, untranslated or cut off.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Computer } from './computer.js';
import { PHONE, proxiedHost } from './phone.js';
import { isAccessible, says, world, write } from './steps.js';

/** English in brackets, and 40 % longer. Only debug builds have it. */
export const PSEUDO = 'en-xa';
const SCREEN = { width: 360, height: 640 };
const NARROW = { ...PHONE, viewport: SCREEN, screen: SCREEN };
const PHOTO = fileURLToPath(new URL('photos/tagged.jpg', import.meta.url));
/** What the users of the journey have named or written, and what `Intl` or a command's syntax has made. */
const NO_TEXT = /decury:\w+|https?:\S+|\S*\/\S+|\b(Decury|JSON|Alt|ann|bob|cid|Pia|lobby|boat|Camp|hello|psst|tagged\.jpg|map\.zip|[AP]M|[kM]B|ms|bytes)\b/g;

/** Returns the function that gives the longest part without a field of a text's translation. */
export function translator(tag) {
  const longest = (text) => text.split(/\{[^}]*\}/).sort((a, b) => b.length - a.length)[0].trim();
  if (tag === PSEUDO || tag === 'en') return longest;
  const source = readFileSync(new URL(`../../node/model/po/${tag}.po`, import.meta.url), 'utf8').replace(/"\r?\n"/g, '');
  const all = new Map([...source.matchAll(/^msgid (".*")\s+(?:msgid_plural .*\s+)?msgstr\S* (".*")/gm)].map((entry) => entry.slice(1).map((text) => JSON.parse(text))));
  return (english) => longest(all.get(english) ?? assert.fail(`${tag}.po lacks “${english}”`));
}

/** Returns all words of the page: those that show, and those for a screen reader. */
const wordsOf = (page) => page.evaluate(() => {
  const body = document.body.cloneNode(true);
  for (const other of body.querySelectorAll('noscript, option[lang], code')) other.remove();
  const elements = [...body.querySelectorAll('*')];
  const attributes = ['aria-label', 'title', 'placeholder', 'alt', 'data-latest'].flatMap((name) => elements.map((element) => element.getAttribute(name) ?? ''));
  elements.forEach((element) => element.after('\n'));
  return [document.title, body.textContent, ...attributes];
});

/** Returns the words outside of brackets, and texts within others. Only a reason may be one, after a colon. */
export function gluedOrUntranslated(text) {
  const faults = [];
  let rest = text;
  while (/⟦[^⟦⟧]*⟧/.test(rest)) {
    rest = rest.replace(/⟦([^⟦⟧]*)⟧/g, (_, inner) => {
      if (/(?<!: )□/.test(inner)) faults.push(`glued: ${inner}`);
      return '□';
    });
  }
  return [...faults, ...rest.replace(NO_TEXT, '').match(/\p{L}[\p{L} ]*/gu) ?? []];
}

/** Returns the elements that leave the screen, or whose words do not fit. Names and excerpts may end with an ellipsis. */
const overflowing = (page) => page.evaluate(() => {
  const pen = document.createElement('canvas').getContext('2d');
  const isTooLong = (element, words) => {
    const { font, paddingLeft, paddingRight } = getComputedStyle(element);
    pen.font = font;
    return pen.measureText(words).width > element.clientWidth - parseFloat(paddingLeft) - parseFloat(paddingRight);
  };
  const isFaulty = (element) => {
    const { left, right } = element.getBoundingClientRect();
    if (left < -0.5 || right > screen.width + 0.5) return true;
    if (element.matches('select')) return [...element.options].some(({ text }) => isTooLong(element, text));
    if (element.matches('input, textarea')) return isTooLong(element, element.placeholder);
    const hasWords = [...element.childNodes].some((child) => child instanceof Text && child.data.trim());
    return hasWords && element.clientWidth > 0 && element.scrollWidth > element.clientWidth + 1;
  };
  const shown = [...document.querySelectorAll('body *')].filter((element) => element.checkVisibility() && !element.closest('.unseen, svg, bdi, code, .said, #title, #subtitle'));
  return shown.filter(isFaulty).map((element) => `too wide: ${element.outerHTML.slice(0, 200)}`);
});

class Journey {
  faults = new Set();
  #screens = 0;

  constructor(tag) {
    this.tag = tag;
    this.words = translator(tag);
  }

  /** Opens a page on a narrow phone. */
  open(url) {
    const address = new URL(url);
    address.searchParams.set('lang', this.tag);
    return world.page({ url: address.href }, NARROW);
  }

  /** Waits for a text, and checks the screen. With `SCREENS=FOLDER`, it saves a picture. */
  async sees(page, english) {
    await page.getByText(this.words(english)).filter({ visible: true }).first().waitFor();
    const faults = this.tag === PSEUDO ? (await wordsOf(page)).flatMap(gluedOrUntranslated) : [];
    for (const fault of [...faults, ...await overflowing(page), ...page.errors]) this.faults.add(fault);
    if (process.env.SCREENS) await page.screenshot({ path: `${process.env.SCREENS}/${this.tag}-${String(++this.#screens).padStart(2, '0')}.png` });
  }

  /** Presses a button, and checks the screen that then has a text. */
  async presses(page, english, then) {
    const words = this.words(english).replace(/[.*+?()[\]]/g, '\\$&');
    const name = new RegExp(`^⟦?${words}( ~|$| \\S)`);
    const buttons = (await page.locator('dialog[open]').count() ? page.locator('dialog[open]') : page).getByRole('button', { name });
    await buttons.first().waitFor();
    // "Invite" must not mean "Invite friends".
    const [[, shortest]] = (await buttons.allTextContents()).map((text, index) => [text.length, index]).sort(([a], [b]) => a - b);
    await buttons.nth(shortest).click();
    if (then) await this.sees(page, then);
  }

  async closes(page) {
    await page.locator('dialog[open] .cancel').click();
    await page.locator('dialog[open]').waitFor({ state: 'detached' });
  }
}

/** @param {any} ann Each call gives bob another key. */
async function bobsComputer(ann) {
  const [, address] = await ann.says(/"udp":"([^"]+)"/);
  return world.bareNode('bob', '--no-tracker', '--web=127.0.0.1:0', '--data', ':memory:', '--peer', address, '--join', 'lobby');
}

async function firstStart(t, the) {
  const { url } = await new Computer(t, world.path('home')).open('--no-discover', '--web=127.0.35.2:0');
  const page = await the.open(url);
  await the.sees(page, 'Welcome to Decury');
  await page.getByRole('textbox').fill('a: b');
  await the.presses(page, 'Start', 'a name cannot have any of : ~ @ # ( )');
  await the.presses(page, 'I already use Decury', 'Welcome back');
  await the.presses(page, 'Restore a backup', 'Backup file');
  await the.presses(page, 'Back');
  await the.presses(page, 'Connect to my other computer', 'Connect to your other computer');
  await page.getByRole('textbox').fill('1');
  await the.presses(page, 'Connect', 'this is not the code of another computer; copy all of what “Add a computer” shows there');
}

async function settings(the, page) {
  await the.sees(page, 'Welcome, {name}');
  await page.locator('#back').click();
  const paths = [
    ['Notifications', 'Show notifications in this browser'],
    ['Devices', 'If this is the new computer', 'Connect to my other computer', 'Decury then restarts with the key of that computer. Your messages stay.'],
    ['Devices', 'If this is the new computer', 'Add a computer', 'Cancel'],
    ['Security', 'Blocked people', 'Make a backup', 'Repeat the pass phrase'],
    ['Security', 'Blocked people', 'Restore a backup', 'Backup file'],
    ['Security', 'Blocked people', 'Replace my key', 'Replace your key?'],
    ['Storage', 'Files fetched in advance'],
    ['Advanced', 'Your name in commands'],
    ['Help', 'edit your last message'],
    ['Quit', 'Quit Decury?'],
  ];
  for (const [index, path] of paths.entries()) {
    await the.presses(page, 'Settings', !index && 'Language');
    for (let step = 0; step < path.length; step += 2) await the.presses(page, path[step], path[step + 1]);
    await the.closes(page);
  }
  await the.presses(page, 'Settings');
  await the.presses(page, 'Advanced');
  await page.locator('#sheet input').fill('boat');
  await the.presses(page, 'Connect', 'this is no address. Write it with its port, as in 192.0.2.7:7467');
}

async function conversation(the, page, bob) {
  await page.locator('[data-chat="#lobby"] button').first().click();
  await write(page, 'hello');
  await says(page, 'hello');
  bob.types('!re ann psst\n!react ann 👍\n!topic Camp');
  await the.sees(page, '{user} named the group “{title}”');
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.locator('#attach').click()]);
  await chooser.setFiles([{ name: 'map.zip', mimeType: '', buffer: Buffer.alloc(5000) }, { name: 'tagged.jpg', mimeType: '', buffer: readFileSync(PHOTO) }]);
  await page.locator('#attached li').nth(1).waitFor();
  await the.sees(page, 'Keep the original, with its GPS position and other hidden details');
  await page.locator('#send').click();
  await write(page, '/q');
  await the.sees(page, 'Run the command');
  await page.locator('#line').fill('');
  await page.locator('.picture img[src]').click();
  await the.closes(page);
  await page.locator('.own .text', { hasText: 'hello' }).click();
  await the.sees(page, 'Forward');
  await the.presses(page, 'Delete for everyone', 'Delete this message for everyone?');
  await the.presses(page, 'Delete', 'This message was deleted.');
  await page.locator('.text', { hasText: 'psst' }).click();
  await the.presses(page, 'Another reaction', 'Hands and hearts');
  await page.keyboard.press('Escape');
  await the.presses(page, 'Record a voice message', 'Discard');
  await the.presses(page, 'Discard');
  for (const path of [['Leave', 'Leave {group}?'], ['Delete conversation', 'Delete this conversation?'], ['Advanced', 'Order of messages']]) {
    await the.presses(page, 'Details', 'Export as text');
    await the.presses(page, ...path);
    await the.closes(page);
  }
  await the.presses(page, 'Details');
  await page.locator('#sheet button.entry').click();
  await the.sees(page, 'Compare codes');
  await the.presses(page, 'Continue without this person', 'Make it secret');
  await the.closes(page);
}

async function visit(the, page) {
  await the.presses(page, 'Invite', 'Friends without Decury');
  await the.presses(page, 'Phones and browsers', 'Friends scan this code, and you let them in.');
  const phone = await the.open(await page.locator('#invitation').textContent());
  await the.closes(page);
  await the.sees(phone, 'Ask to join');
  await phone.getByRole('textbox').fill('Pia');
  await the.presses(phone, 'Ask to join', 'The conversation opens here by itself.');
  await the.sees(page, '{name} wants to join {group}');
  await the.presses(page, 'Admit');
  await says(phone, 'psst');
  await the.presses(phone, 'Details', 'Learn more');
  await the.presses(phone, 'Leave', 'Leave {group}?');
  await the.presses(phone, 'Leave', 'Your visit has ended');
}

async function newKey(the, page, node, bob) {
  bob.types('!p ann psst\n!q');
  await bob.says(/"bye"/);
  await bobsComputer(node);
  await the.sees(page, 'is {user} your {known} with a new key, or someone else?');
  await isAccessible(page);
  await page.locator('#notices .choice').first().click();
  await the.sees(page, 'The codes match');
  await the.closes(page);
}

/** Goes through the screens, and returns what is wrong with them. */
export async function journey(t, tag) {
  const the = new Journey(tag);
  await firstStart(t, the);
  await settings(the, await the.open((await world.node('cid')).url));
  const { page: desktop, node } = await proxiedHost(t, '--join', 'lobby');
  const url = desktop.url() + new URL(node.url).hash;
  await desktop.close();
  const bob = await bobsComputer(node);
  await node.says(/"view".*"bob"/);
  const page = await the.open(url);
  await the.presses(page, '+ New group', 'Who can join?');
  await page.locator('#sheet summary').click();
  await the.sees(page, 'Messages appear');
  await the.closes(page);
  await the.presses(page, 'Join a group', 'Invitation, or the name of an open group');
  await the.closes(page);
  await the.presses(page, 'Settings');
  await the.presses(page, 'Devices');
  await the.presses(page, 'Open on my phone', 'Anyone with this link can read and write as you.');
  await the.closes(page);
  await conversation(the, page, bob);
  await visit(the, page);
  await newKey(the, page, node, bob);
  await page.locator('#back').click();
  await the.sees(page, 'Join a group');
  await page.locator('#search').fill('boat');
  await the.sees(page, 'No messages found');
  await node.kill();
  await the.sees(page, 'Your computer is off or out of reach. Your messages are sent when it is back.');
  return [...the.faults];
}
