// The packets in flight, each with its buttons.

import { button, byId, fromTemplate, part } from './dom.js';

/**
 * @import { Flying, PacketAction, Scene } from './types.js'
 * @typedef {(action: PacketAction, packet: Flying) => unknown} ActOnPacket
 */

/** @param {Flying} packet */
export const isReceipt = ({ name }) => name[3] === null;

/**
 * @param {Scene} scene
 * @param {Flying} packet
 * @param {ActOnPacket} act
 */
function item(scene, packet, act) {
  const { key, name, text } = packet;
  const [from, to, kind, message] = name;
  const made = fromTemplate('packet');
  made.className = `${kind} member-${message === null ? from : scene.messages[message].from}`;
  part(made, 'p', HTMLElement).id = `packet-${key}`;
  part(made, 'b', HTMLElement).textContent = `${scene.members[from].name} → ${scene.members[to].name}`;
  part(made, 'span', HTMLElement).textContent = text;
  part(made, 'bdi', HTMLElement).textContent = kind === 'message' && message !== null ? `“${scene.messages[message].text}”` : '';
  const actions = [{ deliver: name }, { drop: name }, { duplicate: name }];
  for (const [index, control] of made.querySelectorAll('button').entries()) {
    control.setAttribute('aria-describedby', `packet-${key}`);
    control.addEventListener('click', () => act(actions[index], packet));
  }
  return made;
}

/**
 * @param {Scene} scene
 * @param {ActOnPacket} act
 */
export function showFlight(scene, act) {
  const list = byId('flight');
  const focused = [...list.children].findIndex((it) => it.contains(document.activeElement));
  const receipts = scene.in_flight.filter(isReceipt);
  const items = [...scene.in_flight.filter((it) => !isReceipt(it)), ...receipts].map((packet) => item(scene, packet, act));
  // An item that stays keeps its element, and with it the focus and a click that has begun.
  for (const old of [...list.children]) {
    if (!items.some((it) => it.isEqualNode(old))) old.remove();
  }
  for (const [index, made] of items.entries()) {
    if (!made.isEqualNode(list.children.item(index))) list.insertBefore(made, list.children.item(index));
  }
  for (const extra of [...list.children].slice(items.length)) extra.remove();
  if (focused >= 0 && !list.contains(document.activeElement)) {
    list.children.item(Math.min(focused, items.length - 1))?.querySelector('button')?.focus();
  }
  button('acknowledge').disabled = !receipts.length;
  byId('no-packets').hidden = items.length > 0;
  byId('still-waiting').hidden = scene.is_settled;
}
