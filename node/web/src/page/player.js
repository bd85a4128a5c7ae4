// The one recording that plays. It goes on out of sight, and a notice then offers to stop it.

import { $ } from './dom.js';
import { t } from './language.js';
import { close, notice } from './notices.js';
import { changed } from './view.js';

/** @type {HTMLMediaElement | undefined} */
let player;

/** @param {Element | undefined} element */
export const isPlaying = (element) => element === player && player?.paused === false;

export const stopPlayer = () => player?.pause();

/** @param {HTMLElement} element */
function isInSight(element) {
  const [own, log] = [element, $('#log')].map((each) => each.getBoundingClientRect());
  return Boolean(element.offsetParent) && own.bottom > log.top && own.top < log.bottom && !$('#viewer[open]');
}

/** Must follow the drawing of the log at once. A browser pauses a player that stays out of the document. */
export function drawPlayer() {
  const wings = $('#wings');
  if (!player || player.paused) wings.replaceChildren();
  else if (!player.isConnected) wings.replaceChildren(player);
  const isUnseen = player !== undefined && !player.paused && !isInSight(player);
  const name = player?.getAttribute('aria-label') ?? '';
  close(({ kind, user }) => kind === 'playing' && (!isUnseen || user !== name));
  if (isUnseen && ![...$('#notices').children].some(({ kind }) => kind === 'playing')) {
    const text = name === t('Voice message') ? t('A voice message is playing.') : t('{file} is playing.', { file: name });
    notice({ kind: 'playing', user: name, standing: true, text, choices: [[t('Stop'), stopPlayer]] });
  }
}

document.addEventListener('play', ({ target }) => {
  if (!(target instanceof HTMLMediaElement)) return;
  // Two recordings at once are noise.
  if (target !== player) player?.pause();
  player = target;
}, true);
document.addEventListener('pause', changed, true);
$('#log').addEventListener('scroll', drawPlayer);
