// What the user types and sends. The node's parser decides what a line means; the page only follows its answers.

import { showAnswer } from './answers.js';
import { $ } from './dom.js';
import { downloadExport } from './download.js';
import { UNREADABLE, offer } from './files.js';
import { withoutPosition } from './geotag.js';
import { showInvitation } from './invite.js';
import { ask, isConnected } from './link.js';
import { recall, remember } from './memory.js';
import { Chat as BareChat } from './model.js';
import { close, notice } from './notices.js';
import { preview } from './preview.js';
import { command } from './sheet.js';
import { direction } from './words.js';

/** @import { Chat as ReadChat, Failure, Message, Model } from './reading.js' */

/**
 * A line or a file on its way. The log shows it like a message.
 * @typedef {object} Pending
 * @property {number | string} id
 * @property {string} text
 * @property {string} [draft] The line as it was typed, until the node has it.
 * @property {boolean} [isHidden] Whether it may be a command.
 * @property {string} [reply_to]
 * @property {string} [progress] How much of a file the node has.
 */

/** @typedef {{ pasted?: boolean, as_text?: boolean, reply_to?: string }} How */

/**
 * What a conversation has for writing.
 * @typedef {object} Writing
 * @property {Pending[]} pending
 * @property {string} [draft]
 * @property {string} [returned] The start of the draft that has come back unsent.
 * @property {boolean} [isPasted]
 * @property {Message | null} [answers] The message that the draft replies to.
 * @property {Message | null} [edits] The message whose new text is in the line.
 * @property {string} [aside] The draft from before the edit.
 * @property {Promise<Chat> | null} [turn] Where the next line goes, once that is known.
 */

/** @typedef {Omit<ReadChat, 'pending'> & Writing} Chat */
/** @typedef {[words: string, act: () => void]} Choice */
/** @typedef {{ kind?: string, user?: string, title?: string, text: string, choices?: (Choice | '')[] }} Notice */

/** @type {HTMLTextAreaElement} */
const line = $('#line');
/** @param {(string | undefined)[]} texts */
const inLines = (...texts) => texts.filter(Boolean).join('\n');

export class Writer {
  #model;
  #screen;
  #typed = 0;
  /** Stands for the conversation while none is open. */
  #nowhere = /** @type {Chat} */ (new BareChat(''));

  /**
   * @param {Model<Chat>} model
   * @param {{ changed: () => void, toEnd: () => void, open: (key: string) => void, shut: (title: string, text: string) => void }} screen
   */
  constructor(model, screen) {
    this.#model = model;
    this.#screen = screen;
    $('#write').onsubmit = (/** @type {SubmitEvent} */ event) => {
      event.preventDefault();
      const [chat, text] = [this.#here, line.value];
      if (chat.edits) return this.#saveEdit(chat, chat.edits, text);
      const how = { pasted: chat.isPasted, reply_to: chat.answers?.id };
      if (text.trim()) {
        [chat.firstNew, chat.answers] = [null, null];
        close((/** @type {Notice} */ { kind }) => kind === 'question');
        this.#submit(chat, text, how);
      }
      this.setDraft(chat, '');
      line.focus();
    };
    line.addEventListener('beforeinput', ({ inputType, data }) => {
      // Some keyboards insert their clipboard like typed text.
      const isPaste = /^insertFrom(Paste|Drop)/.test(inputType) || (!!data && data.length > 1 && data.includes('\n'));
      if (line.selectionStart === 0) this.#here.isPasted = isPaste;
    });
    line.oninput = () => this.setDraft(this.#here, line.value);
    // A copied table is a text and an image.
    line.onpaste = ({ clipboardData: copied }) => { if (copied && !copied.getData('text')) this.sendTransferred(copied, true); };
  }

  /**
   * Puts one of the user's messages into the line, or with `null` brings the draft back.
   * @param {Chat} chat
   * @param {Message | null} message
   */
  edit(chat, message) {
    if (!chat.edits && !message) return;
    if (!chat.edits) chat.aside = chat.draft;
    [chat.edits, chat.answers] = [message, null];
    this.setDraft(chat, message?.text ?? chat.aside ?? '');
    this.#screen.changed();
  }

  /**
   * @param {Chat} chat
   * @param {Message} message
   * @param {string} text
   */
  async #saveEdit(chat, message, text) {
    if (!text.trim()) return;
    this.edit(chat, null);
    line.focus();
    if (text === message.text || await command(`!edit ${message.id} ${text}`, chat.key)) return;
    this.edit(chat, message);
    this.setDraft(chat, text);
  }

  get #here() {
    return this.#model.current ?? this.#nowhere;
  }

  /** Shows the draft of the conversation that has just been opened. */
  showDraft() {
    const chat = this.#here;
    if (chat !== this.#nowhere) this.#nowhere.draft = '';
    this.#fill(chat.draft ??= (chat.key && recall(`draft ${chat.key}`)) || '');
  }

  /** @param {string} text */
  #fill(text) {
    // Setting the value would end an input method's composition.
    if (line.value !== text) line.value = text;
    line.dir = direction(text);
    if (!CSS.supports('field-sizing', 'content')) line.rows = text.split('\n').length;
  }

  /**
   * Changes what is typed and not sent. The browser remembers it, with what has not reached the node.
   * @param {Chat} chat
   * @param {string} text
   */
  setDraft(chat, text) {
    chat.draft = text;
    if (!text) chat.isPasted = false;
    if (chat === this.#here) this.#fill(text);
    if (chat.key && !chat.edits) remember(`draft ${chat.key}`, inLines(...chat.pending.map(({ draft }) => draft), text));
  }

  /**
   * Follows another tab in which the user has typed or sent.
   * @param {Chat} chat
   */
  typedElsewhere(chat) {
    if (chat.edits || chat.pending.some(({ draft }) => draft)) return;
    chat.draft = undefined;
    if (chat === this.#here) this.showDraft();
  }

  /**
   * @param {Chat} chat
   * @param {Omit<Pending, 'id'>} message
   * @returns {Pending}
   */
  #begin(chat, message) {
    const pending = { ...message, id: ++this.#typed, from: this.#model.me, isPending: true };
    chat.pending.push(pending);
    this.#screen.changed();
    return pending;
  }

  /**
   * Ends the wait for the node. A message with an `id` stays on the screen until it is delivered.
   * @param {Chat} chat
   * @param {Pending} pending
   * @param {string} [id]
   */
  #end(chat, pending, id) {
    Object.assign(pending, { id, draft: '' });
    if (!id || chat.find(id)) chat.pending = chat.pending.filter((other) => other !== pending);
    if (chat.draft !== undefined) this.setDraft(chat, chat.draft);
    this.#screen.changed();
  }

  /**
   * Passes a line on when the one before is understood, and after a join when that is over. So it goes where it would
   * at the terminal.
   * @param {Chat} typedIn
   * @param {string} text
   * @param {How} how
   */
  #submit(typedIn, text, how) {
    const pending = this.#begin(typedIn, { text, draft: text, reply_to: how.reply_to, isHidden: isConnected() });
    /** @type {Promise<Chat>} */
    const turn = (typedIn.turn ?? Promise.resolve(typedIn)).then((chat) => new Promise((next) => {
      this.#enter(pending, { typedIn, chat, how: chat === typedIn ? how : { ...how, reply_to: undefined }, next });
    }));
    typedIn.turn = turn;
    turn.then(() => [typedIn, this.#nowhere].forEach((chat) => { if (chat.turn === turn) chat.turn = null; }));
  }

  /**
   * @param {Pending} pending
   * @param {{ typedIn: Chat, chat: Chat, how: How, next: (chat: Chat) => void }} line `chat` is where it goes, and `next`
   *   gets where the next line goes.
   */
  async #enter(pending, { typedIn, chat, how, next }) {
    const typed = pending.text;
    /** @type {string | undefined} */
    let meaning;
    /** @param {{ as?: string, text?: string, parts?: unknown }} event */
    const understood = ({ as, text = typed, parts }) => {
      meaning = as;
      Object.assign(pending, { text, parts, isHidden: as !== 'text' || chat !== typedIn });
      if (as === 'change') this.#leave(typedIn);
      else next(chat);
      if (as === 'text' && chat === this.#model.current) this.#screen.toEnd();
    };
    try {
      const answer = await ask(JSON.stringify({ typed, in: chat.key || undefined, ...how }), understood);
      this.#end(typedIn, pending, pending.isHidden ? undefined : answer.id);
      if (meaning === 'change') next(this.#arrive(answer));
      else if (meaning === 'command') this.#show(answer, typed, chat);
    } catch (error) {
      this.#end(typedIn, pending);
      const isShut = !this.#model.current;
      if (meaning === 'change' && isShut) this.#screen.shut('No conversation is open', 'So your next line cannot reach the wrong people. Correct the line, or choose a conversation.');
      const back = meaning === 'change' || chat === this.#nowhere ? (isShut ? this.#nowhere : typedIn) : chat;
      this.#refuse(/** @type {Failure} */ (error), typed, { chat, back, how });
      next(this.#nowhere);
    }
  }

  /**
   * Closes the conversation for a join or a switch. Lines and letters that follow are meant for the other group.
   * @param {Chat} chat
   */
  #leave(chat) {
    const isOpen = chat === this.#here;
    if (chat !== this.#nowhere) [this.#nowhere.turn, chat.turn] = [chat.turn, null];
    if (!isOpen) return;
    const rest = chat.draft ?? '';
    this.setDraft(chat, '');
    this.#screen.shut('Joining …', 'Lines that you type now wait, and go to that group.');
    this.setDraft(this.#nowhere, rest);
  }

  /**
   * Opens the group that a join or a switch has led to.
   * @param {{ group?: string, with?: string }} answer
   * @returns {Chat}
   */
  #arrive({ group, with: user }) {
    if (!group && !user) return this.#nowhere;
    const [chat, rest] = [this.#model.chat(group ? `#${group}` : `@${user}`), this.#nowhere.draft];
    // The user may have chosen another conversation meanwhile, and be typing there.
    if (this.#model.current && this.#model.current !== chat) return chat;
    this.#screen.open(chat.key);
    this.setDraft(chat, inLines(chat.draft, rest));
    return chat;
  }

  /**
   * @param {{ event: string, kind?: string, to?: string, with?: string, group?: string, text: string }} answer
   * @param {string} typed The command.
   * @param {Chat} chat Where it was typed.
   */
  #show(answer, typed, chat) {
    const { event, kind, group } = answer;
    const user = event === 'current' ? answer.with : event === 'sent' && answer.to;
    const [, first, rest = ''] = typed.trim().match(/^\S+\s*(\S*)\s*(.*)/s) ?? [];
    if (event === 'invite') showInvitation(answer, first ? `#${first.replace(/^#/, '')}` : chat.key);
    else if (kind === 'exported') downloadExport(rest.replace(/^(["'])(.*)\1$/, '$2'));
    else if (user && `@${user}` !== chat.key) this.#screen.open(`@${user}`);
    // Opening the group would send it the next line, which may be meant for one person.
    else if (event === 'sent' && group && `#${group}` !== chat.key) notice({ text: `Sent to #${group}.` });
    else showAnswer(answer, Boolean(this.#model.visitor));
  }

  /**
   * Says why a line was not sent, returns it to the draft of `back`, and asks what to do if it may be meant as text.
   * @param {Failure} error
   * @param {string} typed
   * @param {{ chat: Chat, back: Chat, how: How }} line
   */
  #refuse(error, typed, { chat, back, how }) {
    const isVisible = back.key || !this.#model.current;
    if (isVisible) {
      // Lines that come back keep their order, ahead of what was typed since.
      const draft = back.draft ?? '';
      const earlier = back.returned && draft.startsWith(back.returned) ? back.returned : '';
      back.returned = inLines(earlier, typed);
      this.setDraft(back, inLines(back.returned, draft.slice(earlier.length).replace(/^\n/, earlier ? '' : '\n')));
      back.isPasted = how.pasted;
      back.answers ??= back.find(how.reply_to);
    } else notice({ kind: 'unsent', user: typed, title: 'Not sent:', text: typed });
    /** @type {(text: string, again: How) => () => void} */
    const instead = (text, again) => () => {
      this.setDraft(back, (back.draft ?? '').replace(typed, '').replace(/^\n+$/, ''));
      back.answers = null;
      if (chat.key) this.#screen.open(chat.key);
      this.#submit(chat, text, again);
    };
    /** @type {Choice | ''} */
    const send = chat.key && [`Send to ${chat.isGroup ? chat.key : chat.name} as text`, instead(typed, { ...how, as_text: true })];
    if (error.code === 'looks_like_invitation') {
      const text = 'This looks like an invitation, and was not sent. Everyone who reads it can join its group.';
      notice({ kind: 'question', text, choices: [!this.#model.visitor && ['Join', instead(`!j ${typed}`, {})], send] });
    } else if (send && (error.code === 'looks_like_command' || (how.pasted && error.code === 'bad_command'))) {
      notice({ kind: 'question', text: error.text, choices: [send] });
    } else notice(error);
  }

  /**
   * Sends the files of a drop or a paste. Browsers list a folder like a file, and fail only when it is read.
   * @param {DataTransfer} transfer
   * @param {boolean} [isPasted]
   */
  sendTransferred({ items }, isPasted) {
    const files = [...items].filter(({ kind }) => kind === 'file')
      .map((item) => /** @type {[File, boolean | undefined]} */ ([item.getAsFile(), item.webkitGetAsEntry?.()?.isDirectory]));
    for (const [{ name }] of files.filter(([, isFolder]) => isFolder)) {
      notice({ kind: 'file', user: name, text: `${name} is a folder, and was not sent. Pack it into one file first, such as a zip file.` });
    }
    const [all, chat] = [files.filter(([file, isFolder]) => file && !isFolder).map(([file]) => file), this.#model.current];
    return isPasted && chat && all.length ? preview(all, chat.title, () => this.sendFiles(all, chat)) : this.sendFiles(all);
  }

  /** @param {Iterable<File>} files */
  async sendFiles(files, chat = this.#model.current) {
    const all = [...files];
    if (!chat) return all.length && notice({ text: 'Choose a conversation first. Nothing was sent.' });
    // One after the other, so that they arrive in this order.
    /** @type {File[]} */
    const tagged = [];
    for (const file of all) {
      if (await this.#sendFile(chat, file)) tagged.push(file);
    }
    if (!tagged.length) return;
    const sendOriginals = async () => {
      for (const file of tagged) await this.#sendFile(chat, file, true);
    };
    const [title, text, choice] = tagged.length === 1
      ? [tagged[0].name, 'was sent without its GPS position.', 'Send the original']
      : [`${tagged.length} photos`, 'were sent without their GPS positions.', 'Send the originals'];
    notice({ kind: 'position', title, text, choices: [[choice, sendOriginals]] });
  }

  /**
   * @param {Chat} chat
   * @param {File} file
   * @param {boolean} [isOriginal] Whether a photo keeps its position.
   * @returns {Promise<boolean>} Whether it was sent with its position removed.
   */
  async #sendFile(chat, file, isOriginal) {
    const pending = this.#begin(chat, { text: file.name });
    if (chat === this.#model.current) this.#screen.toEnd();
    /** @param {string} progress */
    const report = (progress) => {
      pending.progress = progress;
      this.#screen.changed();
    };
    const about = { kind: 'file', user: file.name };
    const choices = [['Send the original', () => this.#sendFile(chat, file, true)]];
    try {
      const sent = isOriginal ? file : await withoutPosition(file);
      await offer(chat, sent, report);
      return sent !== file;
    } catch (error) {
      const text = error instanceof DOMException ? UNREADABLE : /** @type {{ text?: string }} */ (error).text;
      if (text) notice({ ...about, text: `${file.name}: ${text}` });
      else notice({ ...about, text: `${file.name} was not sent: the browser cannot check it for a GPS position.`, choices });
      return false;
    } finally {
      this.#end(chat, pending);
    }
  }
}
