// Shows JSON exactly as stored: all digits of numbers, duplicate names, and the original escapes. Collapsed parts are rendered only when expanded.
import { visible } from './bytes.js';
import { h } from './dom.js';
import { count, plural } from './units.js';

const OPEN_AT_FIRST = 400;                                 // lines
const PAGE = 200;                                          // items of one array or object
const LONG = 2000;                                         // characters of one string

/**
 * Reads valid JSON into a tree: { items, names, from, to } for arrays (names is null) and objects, { text } for everything else.
 * Names and texts are as in the source, with their quotes. O(n), and no recursion, so that deep nesting does no harm.
 */
export function readJson(source) {
  const root = { items: [], names: null };
  const open = [root];
  let name = null;
  const add = (node) => {
    const parent = open.at(-1);
    if (parent.names !== null) parent.names.push(name);
    parent.items.push(node);
    name = null;
  };
  for (let i = 0; i < source.length;) {
    const character = source[i];
    if (character === '{' || character === '[') {
      const node = { items: [], names: character === '{' ? [] : null, from: i, to: 0 };
      add(node);
      open.push(node);
      i++;
    } else if (character === '}' || character === ']') {
      i++;
      open.pop().to = i;
    } else if (character === '"') {
      let end = i + 1;
      while (source[end] !== '"') end += source[end] === '\\' ? 2 : 1;
      const text = source.slice(i, end + 1);
      if (open.at(-1).names !== null && name === null) name = text;
      else add({ text });
      i = end + 1;
    } else if (/[\s,:]/.test(character)) {
      i++;
    } else {
      const start = i;
      while (i < source.length && !/[\s,:\]}]/.test(source[i])) i++;
      add({ text: source.slice(start, i) });
    }
  }
  return root.items[0];
}

/** Whether a text is JSON that is worth showing as such: an object, a list or a string. */
export function isJson(text) {
  if (!/^\s*[[{"]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Pretty-prints JSON as one line per property or item; names and literals are unchanged. */
export function jsonLines(text) {
  const lines = [];
  const walk = [{ node: readJson(text), lead: '', end: '' }];
  while (walk.length > 0) {
    const { node, lead, end, line } = walk.pop();
    if (line !== undefined) {
      lines.push(line);
    } else if (node.items?.length > 0) {
      const [left, right] = node.names === null ? '[]' : '{}';
      const indent = /^ */.exec(lead)[0];
      lines.push(lead + left);
      walk.push({ line: indent + right + end });
      for (let i = node.items.length - 1; i >= 0; i--) {
        walk.push({ node: node.items[i], lead: `${indent.length > 100 ? indent : `${indent}  `}${node.names === null ? '' : `${node.names[i]}: `}`, end: i < node.items.length - 1 ? ',' : '' });
      }
    } else {
      lines.push(lead + (node.text ?? text.slice(node.from, node.to)) + end);
    }
  }
  return lines;
}

/** JSON without insignificant white space. */
export const squeezed = (text) => text.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, '$1');

const kindOf = (text) => (text[0] === '"' ? 'string' : /^[tfn]/.test(text) ? 'word' : 'numeral');

function leaf({ text }) {
  if (text.length <= LONG) return h(`span.${kindOf(text)}`, visible(text));
  const rest = h('button', { type: 'button' }, `… ${count(text.length - LONG)} more characters`);
  const whole = h('span.string', visible(text.slice(0, LONG)), rest);
  rest.addEventListener('click', () => rest.replaceWith(visible(text.slice(LONG))));
  return whole;
}

function branch(node, name, comma, budget) {
  const [left, right] = node.names === null ? '[]' : '{}';
  const inside = h('div.inside');
  const isOpen = budget.lines > 0;
  const label = node.names === null ? plural(node.items.length, 'item') : plural(node.items.length, 'name');
  const element = h('details', h('summary', name, left, h('span.folded', ` ${label} `, right, comma)), inside, h('div', right, comma));
  let built = 0;
  function build() {
    const end = Math.min(node.items.length, built + PAGE);
    const lines = [];
    for (; built < end; built++) lines.push(item(node, built, budget));
    const more = node.items.length - built;
    if (more > 0) {
      const button = h('button', { type: 'button' }, `Show more: ${count(more)} are left`);
      button.addEventListener('click', () => {
        button.remove();
        build();
      });
      lines.push(button);
    }
    inside.append(...lines);
  }
  if (isOpen) build();
  element.open = isOpen;
  element.addEventListener('toggle', () => {
    if (element.open && built === 0) {
      budget.lines = Math.max(budget.lines, 50);
      build();
    }
  });
  return element;
}

function item(node, i, budget) {
  budget.lines--;
  const name = node.names === null ? null : [h('span.name', visible(node.names[i])), ': '];
  const comma = i < node.items.length - 1 ? ',' : '';
  const value = node.items[i];
  return value.items?.length > 0 ? branch(value, name, comma, budget) : h('div', name, value.items ? (value.names === null ? '[]' : '{}') : leaf(value), comma);
}

export function jsonView(source) {
  const root = readJson(source);
  const budget = { lines: OPEN_AT_FIRST };
  return h('div.json', root.items?.length > 0 ? branch(root, null, '', budget) : root.items ? source.trim() : leaf(root));
}
