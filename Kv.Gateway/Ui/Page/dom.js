// Builds elements. A string is always text: the web UI never parses markup.

const SVG = 'http://www.w3.org/2000/svg';
const PROPERTIES = new Set(['value', 'checked', 'selected', 'open', 'hidden', 'disabled', 'indeterminate', 'files']);

const isAttributes = (part) => part !== null && typeof part === 'object' && !(part instanceof Node) && !Array.isArray(part);

function set(element, name, value) {
  if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
  else if (PROPERTIES.has(name)) element[name] = value;
  else if (value === true) element.setAttribute(name, '');
  else if (value !== false && value !== null && value !== undefined) element.setAttribute(name, value);
}

function build(element, classes, parts) {
  if (classes.length > 0) element.setAttribute('class', classes.join(' '));
  const later = [];
  for (const part of parts) {
    if (isAttributes(part)) later.push(...Object.entries(part));
    else append(element, part);
  }
  for (const [name, value] of later) set(element, name, value);                              // a select's value needs its options
  return element;
}

function append(element, part) {
  if (Array.isArray(part)) for (const one of part) append(element, one);
  else if (part !== null && part !== undefined && part !== false) element.append(part);
}

/** An HTML element: h('p.quiet', { title: 'x' }, 'text', [more, parts]). */
export function h(name, ...parts) {
  const [tag, ...classes] = name.split('.');
  return build(document.createElement(tag), classes, parts);
}

/** An SVG element, in the same way. */
export function svg(name, ...parts) {
  const [tag, ...classes] = name.split('.');
  return build(document.createElementNS(SVG, tag), classes, parts);
}

/** Replaces an element's children. */
export function fill(element, ...parts) {
  element.replaceChildren();
  append(element, parts);
  return element;
}

/** Sets an element's text, unless it is unchanged. */
export function put(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

const kept = new WeakMap();

/**
 * Renders a list as a parent's children. Existing items keep their elements, and so their focus and selection.
 * `make` returns { element, update }; update is called with the item each time.
 */
export function list(parent, items, keyOf, make) {
  const before = kept.get(parent) ?? new Map();
  const now = new Map(items.map((item) => [keyOf(item), item]));
  for (const [key, one] of before) if (!now.has(key)) one.element.remove();
  const after = new Map();
  let place = parent.firstElementChild;
  for (const [key, item] of now) {
    const one = before.get(key) ?? make(item);
    one.update?.(item);
    after.set(key, one);
    if (one.element === place) place = place.nextElementSibling;
    else parent.insertBefore(one.element, place);
  }
  kept.set(parent, after);
}

let ids = 0;

/** A unique element id. */
export const freshId = (name) => `${name}-${++ids}`;

/** Copies a text. The clipboard API needs https, and members often serve http, so there is a fallback. */
export async function copy(text) {
  if (navigator.clipboard && window.isSecureContext) {
    await navigator.clipboard.writeText(text);
    return;
  }
  const focused = document.activeElement;
  const field = h('textarea.aside', { value: text, 'aria-hidden': 'true' });
  (document.querySelector('dialog[open]') ?? document.body).append(field);
  field.select();
  document.execCommand('copy');
  field.remove();
  focused?.focus();
}

/** A button that copies a text and confirms it. */
export function copyButton(text, label = 'Copy') {
  const button = h('button.plain', { type: 'button' }, label);
  button.addEventListener('click', async () => {
    await copy(typeof text === 'function' ? text() : text);
    button.textContent = 'Copied';
    setTimeout(() => { button.textContent = label; }, 1500);
  });
  return button;
}

/** A button for an action that needs editing to be on. While editing is off it looks disabled but still works, because its dialog can turn editing on. */
export const changeButton = (label, onclick, more = {}) => h('button.change', { type: 'button', title: 'Works while editing is on', onclick, ...more }, label);

/** A command to be copied. Its lines break between words only. */
export const words = (command) => command.split(' ').flatMap((word, i) => [i > 0 ? ' ' : '', h('span.word', word)]);

export const commandLine = (command) => h('div.command', h('code', words(command)), copyButton(command));

/** Downloads a blob as a file. */
export function save(name, blob) {
  const url = URL.createObjectURL(blob);
  h('a', { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
