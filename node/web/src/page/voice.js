// Records a voice message, which is sent as a small file.
//
// The microphone is on only while the recording shows. One that is interrupted waits in its conversation's draft.

import { add } from './attachments.js';
import { $, setText } from './dom.js';
import { draftOf } from './drafts.js';
import { keep } from './file-store.js';
import { t } from './language.js';
import { newId } from './link.js';
import { notice } from './notices.js';
import { stopPlayer } from './player.js';
import { isFormer } from './scene.js';
import { outbox } from './sending.js';
import { canWrite, draw, toEnd, view } from './view.js';

/**
 * The types, endings and bit rates to try. AAC plays in most places, but Windows encodes it only from 96 kbit/s on, and says so
 * only once it records. A browser without AAC would accept plain `audio/mp4` too.
 * @type {[type: string, ending: string, bitsPerS: number][]}
 */
const FORMATS = [['audio/mp4;codecs=mp4a.40.2', 'm4a', 24_000], ['audio/webm;codecs=opus', 'webm', 24_000], ['audio/mp4;codecs=mp4a.40.2', 'm4a', 96_000]];
/** A double click takes less. */
const SHORTEST_MS = 500;
/** An encoder that fails within this time has not worked at all. */
const STARTS_WITHIN_MS = 2000;
const LONGEST_MS = 5 * 60_000;
const TICK_MS = 200;
/** @type {Record<string, string>} */
const REFUSALS = {
  NotAllowedError: t('The browser blocks the microphone. Allow it in the browser’s settings for this page, and try again.'),
  NotFoundError: t('This device has no microphone. Connect one, and try again.'),
};

/** Browsers have a microphone only for a page on their own computer, or over HTTPS. */
const formats = navigator.mediaDevices && window.MediaRecorder ? FORMATS.filter(([type]) => MediaRecorder.isTypeSupported(type)) : [];
const BROKEN = t('The microphone does not work. Perhaps another program uses it.');

/** @typedef {'send' | 'keep' | 'discard'} Fate */
/** @type {{ chat: string, recorder: MediaRecorder, ending: string, began: number, timer: number } | undefined} */
let recording;
let isAsking = false;

async function begin() {
  const { chat } = view;
  if (isAsking || recording) return;
  isAsking = true;
  /** @type {MediaStream | undefined} */
  let stream;
  try {
    stream = await navigator.mediaDevices.getUserMedia({ audio: true });
    // The user may have gone elsewhere while the browser asked.
    if (chat !== view.chat || !canWrite()) return switchOff(stream);
    stopPlayer();
    record(chat, stream, formats);
    draw();
    $('#send-voice').focus();
  } catch (error) {
    if (stream) switchOff(stream);
    notice({ kind: 'microphone', text: REFUSALS[/** @type {Error} */ (error).name] ?? BROKEN });
  } finally {
    isAsking = false;
  }
}

/**
 * Records in the first of these formats that works.
 * @type {(chat: string, stream: MediaStream, left: typeof FORMATS) => void}
 */
function record(chat, stream, [format, ...others]) {
  if (!format) {
    switchOff(stream);
    return notice({ kind: 'microphone', text: t('This browser cannot record. Try another one.') });
  }
  const [mimeType, ending, audioBitsPerSecond] = format;
  const began = performance.now();
  try {
    const recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond });
    // It also ends by itself, if the microphone is unplugged.
    recorder.ondataavailable = ({ data }) => end('keep', data);
    recorder.onerror = () => {
      if (recording?.recorder !== recorder || performance.now() - began > STARTS_WITHIN_MS) return;
      recorder.ondataavailable = null;
      clearInterval(recording.timer);
      recording = undefined;
      record(chat, stream, others);
      draw();
    };
    // Time slices would make the duration infinite.
    recorder.start();
    recording = { chat, recorder, ending, began, timer: setInterval(drawRecording, TICK_MS) };
  } catch {
    record(chat, stream, others);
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
  const { chat, recorder, ending, began, timer } = recording;
  const shape = { width: 0, height: 0, millis: Math.round(Math.min(performance.now() - began, LONGEST_MS)) };
  const isSent = fate === 'send' && shape.millis >= SHORTEST_MS;
  const quote = draftOf(chat).answers?.key;
  /** @param {Blob} data */
  const finish = (data) => {
    if (fate === 'discard') return;
    if (!data.size || shape.millis < SHORTEST_MS) return notice({ kind: 'microphone', text: t('The recording was too short, and was not sent.') });
    const file = keep(new File([data], `voice-${newId().slice(0, 8)}.${ending}`), { shape });
    if (fate === 'send') outbox.post({ chat, text: '', files: [file], quote });
    else add(chat, file);
  };
  recording = undefined;
  clearInterval(timer);
  recorder.ondataavailable = ({ data }) => finish(data);
  if (content) finish(content);
  else if (recorder.state !== 'inactive') recorder.stop();
  // Stopping the recorder leaves the microphone on.
  switchOff(recorder.stream);
  if (isSent) draftOf(chat).answers = undefined;
  if (isSent) toEnd();
  else draw();
}

/** Must follow the drawing of the draft. */
export function drawRecording() {
  $('#record').hidden = !formats.length || !view.chat || Boolean(draftOf(view.chat).edits);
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
