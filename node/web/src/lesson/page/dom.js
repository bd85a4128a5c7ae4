// Finds, makes and updates elements. Texts are always set as text.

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

/** @param {string} id */
export const byId = (id) => part(document, `#${id}`, HTMLElement);

/** @param {string} id */
export const button = (id) => part(document, `#${id}`, HTMLButtonElement);

/**
 * @param {string} tag
 * @param {string} className
 * @param {(Node | string)[]} children
 */
export function element(tag, className, ...children) {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children);
  return made;
}

/**
 * Returns a copy of a template's element.
 * @param {string} id
 */
export function fromTemplate(id) {
  return part(document.importNode(part(document, `#${id}`, HTMLTemplateElement).content, true), '*', HTMLElement);
}

/**
 * Changes a text only if it differs, because a screen reader reads each change aloud.
 * @param {Element} target
 * @param {string} text
 */
export function say(target, text) {
  if (target.textContent !== text) target.textContent = text;
}

/**
 * Replaces only the rows that differ, for the same reason.
 * @param {Element} list
 * @param {Element[]} rows
 */
export function update(list, rows) {
  const differs = rows.findIndex((it, index) => !it.isEqualNode(list.children.item(index)));
  const kept = differs < 0 ? rows.length : differs;
  for (const old of [...list.children].slice(kept)) old.remove();
  list.append(...rows.slice(kept));
}

/**
 * Returns a message's number, in the colour of its author.
 * @param {import('./types.js').Scene} scene
 * @param {number} message
 * @param {string} kind
 */
export const badge = (scene, message, kind) => element('span', `badge ${kind} member-${scene.messages[message].from}`, `${message + 1}`);
