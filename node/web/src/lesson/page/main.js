// The lesson's page. Its state is a list of actions. The program plays that list, and this shows the result.

import { showColumns } from './columns.js';
import { showOutcomes } from './compare.js';
import { drawDiagram, resizeDiagram, showEnd } from './diagram.js';
import { button, byId, part, say } from './dom.js';
import { isReceipt, showFlight } from './flight.js';
import { fromLink, toLink } from './link.js';
import { ask } from './program.js';
import { offerRun } from './share.js';
import { forgetGuess, guessed, showTask } from './task.js';
import { offerZoom, resetZoom } from './zoom.js';

/**
 * @import { Action, Flying, Run, Scene, Shown } from './types.js'
 * @typedef {Run & { done: number, isChecked?: boolean }} Place A run, and how many of its actions are played. The rest can be redone.
 */

const PLAY_EVERY_MS = 700;
/** @type {Place} */
const EMPTY = { task: { playground: [3, 'causal'] }, actions: [], done: 0 };
const slider = part(document, '#time', HTMLInputElement);

let place = EMPTY;
/** @type {Shown | undefined} */
let shown;
/** The last change that was asked for. Each begins when the one before has ended. */
let lastChange = Promise.resolve(true);
/** @type {object | undefined} Stands for one press of Play, while that lasts. */
let playing;

/** @param {Place} from */
const played = ({ task, actions, done }) => ({ task, actions: actions.slice(0, done) });

/**
 * Moves to another place, unless the program refuses it. Returns whether it has moved.
 * @param {() => Place | undefined} next
 */
function change(next) {
  lastChange = lastChange.then(async () => {
    const wanted = next();
    if (!wanted) return false;
    const answer = await ask({ ...played(wanted), guess: guessed() });
    say(byId('status'), 'refused' in answer ? answer.refused : '');
    if ('refused' in answer) return false;
    place = wanted;
    shown = answer.shown;
    show(shown);
    return true;
  });
  return lastChange;
}

/** @param {Action[]} actions */
const followedBy = (...actions) => ({ task: place.task, actions: [...played(place).actions, ...actions], done: place.done + actions.length });

/** @param {Action[]} actions */
const act = (...actions) => change(() => followedBy(...actions));

/**
 * A second click may come before the packet has left the list.
 * @param {Action} action
 * @param {Flying} packet
 */
const actOnPacket = (action, packet) => change(() => (shown?.scene.in_flight.some(({ key }) => key === packet.key) ? followedBy(action) : undefined));

/** @param {() => number} target Returns the number of actions to play. */
function travel(target) {
  setPlaying(undefined);
  change(() => {
    const done = Math.max(0, Math.min(target(), place.actions.length));
    return done === place.done ? undefined : { task: place.task, actions: place.actions, done };
  });
}

/** @param {Shown} now */
function show(now) {
  const [{ scene }, focused] = [now, document.activeElement];
  byId('lesson').hidden = false;
  showTask(place.task, now, Boolean(place.isChecked));
  button('undo').disabled = button('restart').disabled = place.done === 0;
  button('redo').disabled = place.done === place.actions.length;
  button('play').disabled = button('time-out').disabled = scene.is_settled;
  button('heal').hidden = !scene.is_cut;
  slider.max = `${place.actions.length}`;
  if (focused !== slider) slider.value = `${place.done}`;
  say(byId('done'), `${place.done} of ${place.actions.length}`);
  showFlight(scene, actOnPacket);
  showOutcomes(scene);
  showColumns(now, act);
  drawDiagram(scene);
  // The rest of a step comes all at once, and is read from its beginning.
  if (place.actions[place.done - 1] !== 'finish') showEnd();
  offerRun(played(place), scene);
  // The keyboard must not stay on a control that has gone.
  const isGone = focused && (!focused.isConnected || focused.matches(':disabled, [hidden]'));
  if (isGone && [focused, document.body].includes(document.activeElement ?? focused)) {
    // One Enter too many must not undo anything.
    const isStepOver = focused === button('release') && !button('next').disabled;
    byId(isStepOver ? 'next' : 'flight-title').focus();
  }
  try {
    history.replaceState(null, '', toLink(played(place)));
  } catch {
    // Safari allows only a hundred of these in half a minute. A later action catches up.
  }
}

/** @param {object | undefined} press */
function setPlaying(press) {
  playing = press;
  say(button('play'), press ? 'Pause' : 'Play');
}

/**
 * @param {Scene} scene
 * @returns {Action}
 */
function nextAction({ in_flight }) {
  const packet = in_flight.find((it) => !isReceipt(it));
  if (packet) return { deliver: packet.name };
  return in_flight.length ? 'acknowledge' : 'time_out';
}

/** Delivers the rest, oldest first, and lets timers run out if that is not enough. */
async function play() {
  const press = {};
  setPlaying(press);
  while (playing === press) {
    const hasMoved = await change(() => (shown && !shown.scene.is_settled ? followedBy(nextAction(shown.scene)) : undefined));
    if (playing === press && (!hasMoved || shown?.scene.is_settled)) setPlaying(undefined);
    await new Promise((resolve) => setTimeout(resolve, PLAY_EVERY_MS));
  }
}

async function openLink() {
  const run = fromLink(location.hash || '#lesson/1');
  setPlaying(undefined);
  forgetGuess();
  resetZoom();
  if (typeof run !== 'string' && await change(() => ({ ...run, done: run.actions.length }))) return;
  const why = typeof run === 'string' ? run : `The link does not open. ${byId('status').textContent}`;
  if (!shown) await change(() => EMPTY);
  say(byId('status'), why ?? '');
}

button('release').addEventListener('click', () => act('heal', 'finish'));
button('heal').addEventListener('click', () => act('heal'));
button('time-out').addEventListener('click', () => act('time_out'));
button('acknowledge').addEventListener('click', () => act('acknowledge'));
button('play').addEventListener('click', () => (playing ? setPlaying(undefined) : play()));
button('undo').addEventListener('click', () => travel(() => place.done - 1));
button('redo').addEventListener('click', () => travel(() => place.done + 1));
button('restart').addEventListener('click', () => travel(() => 0));
slider.addEventListener('input', () => travel(() => slider.valueAsNumber));
byId('check').addEventListener('submit', (event) => {
  event.preventDefault();
  change(() => ({ ...place, isChecked: true }));
});
offerZoom(() => shown && resizeDiagram(shown.scene));
addEventListener('resize', () => shown && resizeDiagram(shown.scene));
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => shown && drawDiagram(shown.scene));
addEventListener('hashchange', openLink);
openLink();
