// Measures what nine idle visitors with open pages cost their host: `node measure-visitors.js`. No test checks the figures.

import { readFileSync, readdirSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { World, startBrowser } from './world.js';

const VISITORS = 9;
const MESSAGES = 900;
const [SETTLE_S, IDLE_S] = [40, 60];

const browser = await startBrowser();
const world = new World(browser);
try {
  const ann = await world.decury('ann', '--join', 'lobby');
  await ann.says(/"event":"joined"/);
  await ann.types('!visitors on');
  const [, url] = await ann.says(/"url":"([^"]+)"/);
  const phones = [];
  for (let number = 1; number <= VISITORS; number++) {
    const phone = await world.page({ url });
    await phone.getByRole('textbox').fill(`guest${number}`);
    await phone.keyboard.press('Enter');
    await phone.getByRole('heading', { name: 'Waiting for ann' }).waitFor();
    await ann.types(`!admit guest${number}`);
    await ann.says(new RegExp(`"members":\\[[^\\]]*"guest${number}"`));
    phones.push(phone);
  }
  for (let number = 1; number <= MESSAGES; number++) await ann.types(`line ${number}`);
  for (const phone of phones) await phone.getByText(`line ${MESSAGES}`, { exact: true }).waitFor();

  await wait(SETTLE_S * 1000);
  const before = processorSeconds(ann.pid);
  await wait(IDLE_S * 1000);
  const share = (processorSeconds(ann.pid) - before) / IDLE_S;
  const [, kibibytes] = readFileSync(`/proc/${ann.pid}/status`, 'utf8').match(/VmRSS:\s+(\d+)/);
  console.log(`${(100 * share).toFixed(2)} % of a core, ${Math.round(kibibytes / 1024)} MiB`);
} finally {
  await world.end();
  await browser.close();
}

/**
 * Returns the time for which a process's threads have run.
 * @param {number} pid
 */
function processorSeconds(pid) {
  let nanoseconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    nanoseconds += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'));
  }
  return nanoseconds / 1e9;
}
