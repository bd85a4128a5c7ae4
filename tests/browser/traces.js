// Looks for what is left of a text on the disk.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Returns the files in a directory that have a text in their name or content. */
export const traces = (directory, text) => readdirSync(directory, { recursive: true }).map((name) => join(directory, name))
  .filter((path) => statSync(path).isFile() && (path.includes(text) || readFileSync(path).includes(text)));

/** Waits until those are just these files. No event says when the disk has done its work. */
export async function leavesOnly(directory, text, paths) {
  for (let attempts = 300; ; attempts--) {
    try {
      return assert.deepEqual(traces(directory, text), paths);
    } catch (error) {
      if (!attempts) throw error;
      await sleep(100);
    }
  }
}
