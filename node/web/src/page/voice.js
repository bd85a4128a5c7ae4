// Records a voice message, which is sent as a small file.
//
// The microphone is on only while the recording shows. One that is interrupted waits in its conversation's draft.

import { add, sendFiles } from './attachments.js';
import { $, setText } from './dom.js';
import { draftOf } from './drafts.js';
import { t } from './language.js';
import { newId } from './link.js';
import { notice } from './notices.js';
import { stopPlayer } from './player.js';
import { isFormer } from './scene.js';
import { canWrite, draw, toEnd, view } from './view.js';

/** AAC plays in most places. A browser without it would accept plain `audio/mp4` too. */
const FORMATS = [['audio/mp4;codecs=mp4a.40.2', 'm4a'], ['audio/webm;codecs=opus', 'webm']];
const BITS_PER_S = 24_000;
const LONGEST_MS = 5 * 60_000;
const TICK_MS = 200;
/** @type {Record<string, string>} */
const REFUSALS = {
  NotAllowedError: t('The browser blocks the microphone. Allow it in the browser’s settings for this page, and try again.'),
  NotFoundError: t('This device has no microphone. Connect one, and try again.'),
};

/** Browsers have a microphone only for a page on their own computer, or over HTTPS. */
const format = navigator.mediaDevices && window.MediaRecorder && FORMATS.find(([type]) => MediaRecorder.isTypeSupported(type));

/** @typedef {'send' | 'keep' | 'discard'} Fate */
/** @type {{ chat: string, recorder: MediaRecorder, began: number, timer: number } | undefined} */
let recording;
let isAsking = false;

async function begin() {
  const { chat } = view;
  if (isAsking || recording || !format) return;
  isAsking = true;
  /** @type {MediaStream | undefined} */
  let stream;
  try {
    stream = await navigator.mediaDevices.getUserMedia({ audio: true });
    // The user may have gone elsewhere while the browser asked.
    if (chat !== view.chat || !canWrite()) return switchOff(stream);
    const recorder = new MediaRecorder(stream, { mimeType: format[0], audioBitsPerSecond: BITS_PER_S });
    // It also ends by itself, if the microphone is unplugged.
    recorder.ondataavailable = ({ data }) => end('keep', data);
    // Time slices would make the duration infinite.
    recorder.start();
    stopPlayer();
    recording = { chat, recorder, began: performance.now(), timer: setInterval(drawRecording, TICK_MS) };
    draw();
    $('#send-voice').focus();
  } catch (error) {
    if (stream) switchOff(stream);
    notice({ kind: 'microphone', text: REFUSALS[/** @type {Error} */ (error).name] ?? t('The microphone does not work. Perhaps another program uses it.') });
  } finally {
    isAsking = false;
  }
}

/** @param {MediaStream} stream */
const switchOff = (stream) => stream.getTracks().forEach((track) => track.stop());

/**
 * @param {Fate} fate
 * @param {Blob} [content] If the recorder has ended already.
 */
function end(fate, content) {
  if (!recording) return;
  const { chat, recorder, began, timer } = recording;
  const shape = { width: 0, height: 0, millis: Math.round(Math.min(performance.now() - began, LONGEST_MS)) };
  const reply_to = draftOf(chat).answers?.key;
  /** @param {Blob} data */
  const finish = (data) => {
    if (fate === 'discard') return;
    if (!data.size) return notice({ kind: 'microphone', text: t('The recording was too short, and is empty.') });
    const file = new File([data], `voice-${newId().slice(0, 8)}.${format?.[1]}`);
    if (fate === 'send') sendFiles(chat, [{ id: newId(), file, original: file, shape }], { reply_to });
    else add(chat, file, file, { shape });
  };
  recording = undefined;
  clearInterval(timer);
  recorder.ondataavailable = ({ data }) => finish(data);
  if (content) finish(content);
  else if (recorder.state !== 'inactive') recorder.stop();
  // Stopping the recorder leaves the microphone on.
  switchOff(recorder.stream);
  if (fate === 'send') draftOf(chat).answers = undefined;
  if (fate === 'send') toEnd();
  else draw();
}

/** Must follow the drawing of the draft. */
export function drawRecording() {
  $('#record').hidden = !format || !view.chat || Boolean(draftOf(view.chat).edits);
  $('#recording').hidden = !recording;
  if (!recording) return;
  $('#write').hidden = true;
  const elapsed = performance.now() - recording.began;
  const isShown = recording.chat === view.chat && !isFormer(view.chat) && $('#recording').offsetParent && !document.hidden && !$('dialog[open]');
  if (!isShown || elapsed >= LONGEST_MS) return end('keep');
  const seconds = Math.floor(elapsed / 1000);
  setText($('#recording [role=timer]'), `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`);
}

/** @param {Fate} fate */
const pressed = (fate) => () => {
  end(fate);
  $('#record').focus();
};
// A reload would lose what has been said.
addEventListener('beforeunload', (event) => recording && event.preventDefault());
$('#record').onclick = begin;
$('#send-voice').onclick = pressed('send');
$('#discard-voice').onclick = pressed('discard');

export const isRecording = () => Boolean(recording);

/** Ends the recording, and leaves it in the draft. */
export const keepRecording = () => end('keep');
