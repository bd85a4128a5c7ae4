// Helpers for the screen. Text always becomes text nodes, so no message can become part of the page.

export const $ = (selector, parent = /** @type {ParentNode} */ (document)) => parent.querySelector(selector);

/** Creates an element with these attributes and children: elements, strings, or nothing. */
export const make = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

export const shape = (tag, attributes, ...children) => fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    // The browser accepts styles from a script only as properties.
    if (typeof value === 'function' || name === 'style') element[name] = value;
    else if (value != null) element.setAttribute(name, value);
  }
  element.append(...children.filter(Boolean));
  return element;
}

/**
 * Makes the children of `parent` match `wanted`, each a key and a function that makes the element. Elements with a known
 * key stay as they are, so that a change costs as much as it changes. A third entry may bring an element up to date.
 */
export function update(parent, wanted) {
  const items = wanted.filter(Boolean);
  const keys = new Set(items.map(([key]) => key));
  [...parent.childNodes].filter(({ key }) => !keys.has(key)).forEach((gone) => gone.remove());
  const known = new Map([...parent.childNodes].map((element) => [element.key, element]));
  let next = parent.firstChild;
  for (const [key, make, refresh] of items) {
    const element = known.get(key) ?? Object.assign(make(), { key });
    if (element === next) next = next.nextSibling;
    else parent.insertBefore(element, next);
    refresh?.(element);
  }
}

/** Sets the text of an element. Writing the same again would end a selection in it. */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}
