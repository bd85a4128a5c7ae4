// Making a backup, and restoring one: in the settings, and at the first start.

import { make } from './dom.js';
import { showRestart } from './door.js';
import { download } from './download.js';
import { t } from './language.js';
import { OFFLINE, ask, isConnected, newId } from './link.js';
import { nameOf } from './names.js';
import { me } from './scene.js';
import { form, labelled, paragraph, showSheet } from './sheet.js';
import { dropUpload, takeExport, upload } from './transfer.js';

/** The node takes no larger file. */
const BACKUP_MAX = 8 * 2 ** 30;
/** How a backup begins, with a pass phrase and without. */
const SEALED = 'decury sealed backup';
const GZIP = '\x1f\x8b';

export function showBackup() {
  showSheet(t('Make a backup'), () => [
    paragraph(t('The file has your key, groups and messages. Without a pass phrase, anyone who gets it can read them and act as you.')),
    ['form', backupForm],
  ]);
}

function backupForm() {
  const [first, phrase] = labelled(t('Pass phrase'), { type: 'password', autocomplete: 'new-password', autofocus: '' });
  const [second, again] = labelled(t('Repeat the pass phrase'), { type: 'password', autocomplete: 'new-password' });
  const advice = make('p', { class: 'soft' }, t('No one can open the backup if you forget it.'));
  const bar = make('progress', { 'aria-label': t('Making the backup'), hidden: '' });
  const save = async () => {
    if (phrase.value !== again.value) throw { text: t('The two pass phrases differ.') };
    const id = newId();
    const name = `${nameOf(me.user)}-${new Date().toLocaleDateString('sv')}.decury`;
    bar.removeAttribute('value');
    bar.hidden = false;
    await ask({ upkeep: { backup: { export: id, pass_phrase: phrase.value } } });
    download(await takeExport(id, { progress: (done, bytes) => { bar.value = done / bytes; } }), name);
    showSheet(t('Your backup is ready'), () => [paragraph(t('Your browser saves it as {file}. Keep a copy away from this computer, such as on a USB stick.', { file: name }))]);
  };
  return form([first, second, advice, bar], t('Save the backup'), () => save().finally(() => { bar.hidden = true; }));
}

export function showRestore() {
  showSheet(t('Restore a backup'), () => [
    paragraph(t('Decury restarts with the key, groups and messages of the backup. Your present data is moved aside, and stays on this computer.')),
    ['form', () => restoreForm((restore) => ({ upkeep: { restore } }))],
  ]);
}

/**
 * Returns the form that uploads a backup and restores it.
 * @param {(restore: { upload: string, pass_phrase: string }) => object} line Makes the line for the node.
 */
export function restoreForm(line) {
  const [fileLabel, chooser] = labelled(t('Backup file'), { type: 'file', required: '' });
  const [phraseLabel, phrase] = labelled(t('Pass phrase'), { type: 'password' });
  const bar = make('progress', { 'aria-label': t('Restoring'), hidden: '' });
  /** The id of the file at the node, where it stays for another attempt at the pass phrase. */
  let id = '';
  phraseLabel.hidden = true;
  chooser.onchange = async () => {
    if (id) dropUpload(id);
    id = '';
    phraseLabel.hidden = !(await headOf(chooser.files?.[0])).startsWith(SEALED);
  };
  /** @param {File} file */
  const restore = async (file) => {
    const head = await headOf(file);
    if (!head.startsWith(SEALED) && !head.startsWith(GZIP)) throw { text: t('This file is not a backup of Decury. Nothing was changed.') };
    if (file.size > BACKUP_MAX) throw { text: t('This file is larger than 8 GiB. Nothing was changed.') };
    if (!isConnected()) throw OFFLINE;
    bar.hidden = false;
    id ||= newId();
    await upload(id, file.name, file, { progress: (done, bytes) => { bar.value = done / bytes; } });
    bar.removeAttribute('value');
    await ask(line({ upload: id, pass_phrase: phrase.value }));
    showRestart(t('Restoring your backup …'));
  };
  return form([fileLabel, phraseLabel, bar], t('Restore'), () => restore(/** @type {FileList} */ (chooser.files)[0]).finally(() => { bar.hidden = true; }));
}

/** @param {File | undefined} file */
async function headOf(file) {
  const bytes = await file?.slice(0, SEALED.length).arrayBuffer().catch(() => undefined);
  return String.fromCharCode(...new Uint8Array(bytes ?? new ArrayBuffer(0)));
}
