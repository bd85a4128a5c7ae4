// A column for each node: what it shows, what waits there, and what has not reached it.

/** @import { State } from './main.js' */

/**
 * Returns an element that the page is known to have.
 * @template {Element} T
 * @param {ParentNode} parent
 * @param {string} selector
 * @param {new () => T} type
 */
export function part(parent, selector, type) {
  const found = parent.querySelector(selector);
  if (found instanceof type) return found;
  throw new Error(`the page lacks ${selector}`);
}

/**
 * Returns the messages that have not reached a node.
 * @param {State} state
 * @param {number} node
 */
export function missingAt(state, node) {
  const known = state.events.flatMap((event) => ('message' in event && event.node === node ? [event.message] : []));
  return [...state.messages.keys()].filter((message) => !known.includes(message));
}

/**
 * @param {string} tag
 * @param {string} className
 * @param {(Node | string)[]} children
 */
function element(tag, className, ...children) {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children);
  return made;
}

/**
 * @param {State} state
 * @param {number} message
 * @param {'delivered' | 'waits' | 'missing'} kind
 * @param {string} note
 */
function row(state, message, kind, note) {
  const { from, text } = state.messages[message];
  const words = [element('b', '', state.nodes[from].name), ' ', element('bdi', 'text', text), element('small', '', note)];
  return element('div', `row ${kind} node-${from}`, element('span', `badge ${kind}`, `${message + 1}`), element('p', '', ...words));
}

/**
 * Returns why a message has not reached a node.
 * @param {State} state
 * @param {number} message
 * @param {number} node
 */
function obstacle(state, message, node) {
  const { from } = state.messages[message];
  const has = (/** @type {[number, number][]} */ links) => links.some((link) => link[0] === from && link[1] === node);
  if (has(state.held)) return `held on the link from ${state.nodes[from].name}`;
  return has(state.cut) ? 'not here: the link is cut' : 'not sent yet';
}

/**
 * Replaces only the rows that differ, so that a screen reader announces only those.
 * @param {Element} list
 * @param {Element[]} rows
 */
function update(list, rows) {
  const differs = rows.findIndex((it, index) => !it.isEqualNode(list.children.item(index)));
  const kept = differs < 0 ? rows.length : differs;
  [...list.children].slice(kept).forEach((it) => it.remove());
  list.append(...rows.slice(kept));
}

/**
 * @param {State} state
 * @param {number} node
 * @param {(node: number, text: string) => void} write
 */
function newColumn(state, node, write) {
  const { name } = state.nodes[node];
  const template = part(document, '#column', HTMLTemplateElement);
  const column = part(document.importNode(template.content, true), 'section', HTMLElement);
  const input = part(column, 'input', HTMLInputElement);
  Object.assign(column, { className: `node-${node}`, ariaLabel: name });
  Object.assign(input, { placeholder: `Write as ${name}`, ariaLabel: `Write as ${name}`, maxLength: state.text_max });
  part(column, 'h2', HTMLElement).textContent = name;
  part(column, '.rows', HTMLElement).ariaLabel = `Messages at ${name}`;
  column.addEventListener('submit', (event) => {
    event.preventDefault();
    if (input.value.trim()) write(node, input.value);
    input.value = '';
  });
  return column;
}

/**
 * @param {State} state
 * @param {boolean} mayWrite
 * @param {(node: number, text: string) => void} write
 */
export function showColumns(state, mayWrite, write) {
  const columns = part(document, '#columns', HTMLElement);
  state.nodes.forEach(({ members, waiting }, node) => {
    const column = columns.children.item(node) ?? columns.appendChild(newColumn(state, node, write));
    part(column, '.members', HTMLElement).textContent = `group: ${members.join(', ')}`;
    update(part(column, '.shown', HTMLElement), state.events.flatMap((event) => (
      event.kind === 'delivered' && event.node === node ? [row(state, event.message, 'delivered', event.caught_up ? 'caught up' : '')] : []
    )));
    update(part(column, '.pending', HTMLElement), [
      ...waiting.map(({ message, reason }) => row(state, message, 'waits', `waits for ${reason}`)),
      ...missingAt(state, node).map((message) => row(state, message, 'missing', obstacle(state, message, node))),
    ]);
    part(column, 'input', HTMLInputElement).disabled = part(column, 'button', HTMLButtonElement).disabled = !mayWrite;
    const rows = part(column, '.rows', HTMLElement);
    rows.scrollTop = rows.scrollHeight;
  });
}
