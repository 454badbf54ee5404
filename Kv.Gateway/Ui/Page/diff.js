// A line diff of two values, which also highlights the changed part of a line.
import { decode, visible } from './bytes.js';
import { h } from './dom.js';
import { isJson, jsonLines } from './json.js';
import { count, plural } from './units.js';

const MAX_STEPS = 1000;                                   // beyond this many changed lines, the whole middle part counts as replaced
const MAX_ROWS = 2000;
const AROUND = 3;                                          // equal lines shown on either side of a change
const LONG = 400;                                          // characters; in longer lines, the unchanged ends are truncated

/**
 * The edits that turn `a` into `b`: [{ kind: 'same' | 'gone' | 'new', line }]. Myers' algorithm; O((a + b) · changes), and bounded.
 */
export function compareLines(a, b) {
  let head = 0;
  while (head < a.length && head < b.length && a[head] === b[head]) head++;
  let tail = 0;
  while (tail < a.length - head && tail < b.length - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const as = (kind) => (line) => ({ kind, line });
  const middle = between(a.slice(head, a.length - tail), b.slice(head, b.length - tail));
  return [...a.slice(0, head).map(as('same')), ...middle, ...a.slice(a.length - tail).map(as('same'))];
}

function between(a, b) {
  const replaced = () => [...a.map((line) => ({ kind: 'gone', line })), ...b.map((line) => ({ kind: 'new', line }))];
  if (a.length === 0 || b.length === 0) return replaced();
  const most = Math.min(a.length + b.length, MAX_STEPS);
  const offset = most + 1;
  const furthest = new Int32Array(2 * most + 3);
  const past = [];
  for (let steps = 0; steps <= most; steps++) {
    past.push(furthest.slice(offset - steps - 1, offset + steps + 2));
    for (let k = -steps; k <= steps; k += 2) {
      const isDown = k === -steps || (k !== steps && furthest[offset + k - 1] < furthest[offset + k + 1]);
      let x = isDown ? furthest[offset + k + 1] : furthest[offset + k - 1] + 1;
      while (x < a.length && x - k < b.length && a[x] === b[x - k]) x++;
      furthest[offset + k] = x;
      if (x >= a.length && x - k >= b.length) return walkBack(a, b, past, steps);
    }
  }
  return replaced();
}

function walkBack(a, b, past, steps) {
  const found = [];
  let x = a.length;
  let y = b.length;
  for (; steps > 0; steps--) {
    const at = (k) => past[steps][k + steps + 1];
    const k = x - y;
    const isDown = k === -steps || (k !== steps && at(k - 1) < at(k + 1));
    const fromX = isDown ? at(k + 1) : at(k - 1);
    const fromY = fromX - (isDown ? k + 1 : k - 1);
    while (x > fromX && y > fromY) {
      found.push({ kind: 'same', line: a[--x] });
      y--;
    }
    if (isDown) found.push({ kind: 'new', line: b[--y] });
    else found.push({ kind: 'gone', line: a[--x] });
  }
  while (x > 0) found.push({ kind: 'same', line: a[--x] });
  return found.reverse();
}

/** Splits a value into lines for the diff. Single-line JSON is pretty-printed first, and binary data becomes lines of hex. */
function linesOf(bytes, isSpread) {
  const text = decode(bytes);
  if (text === null) return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, i) => Array.from(bytes.subarray(i * 16, i * 16 + 16), (byte) => byte.toString(16).padStart(2, '0')).join(' '));
  return isSpread ? jsonLines(text) : text === '' ? [] : text.split('\n');
}

/** Lengths of the common prefix and suffix of two lines. */
function common(a, b) {
  const most = Math.min(a.length, b.length);
  let head = 0;
  while (head < most && a[head] === b[head]) head++;
  let tail = 0;
  while (tail < most - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  return [head, tail];
}

const cut = (text, isHead) => (text.length <= LONG / 4 ? visible(text) : isHead ? ['…', visible(text.slice(-LONG / 8))] : [visible(text.slice(0, LONG / 8)), '…']);

function changedLine(text, [head, tail]) {
  const isLong = text.length > LONG;
  const middle = text.slice(head, text.length - tail);
  const left = text.slice(0, head);
  const right = text.slice(text.length - tail);
  return [isLong ? cut(left, true) : visible(left), middle === '' ? null : h('mark', visible(middle.slice(0, 10 * LONG)), middle.length > 10 * LONG ? '…' : null), isLong ? cut(right, false) : visible(right)];
}

const wholeLine = (text) => [visible(text.slice(0, 10 * LONG)), text.length > 10 * LONG ? '…' : null];

function row(kind, content) {
  const [tag, sign, word] = { gone: ['del', '−', 'removed '], new: ['ins', '+', 'added '], same: ['span', ' ', ''] }[kind];
  return h(`${tag}.line`, h('span.sign', { 'aria-hidden': 'true' }, sign), h('span.aside', word), h('span.of', content));
}

/** Draws the difference between two values. */
export function diffView(before, after) {
  const texts = [decode(before), decode(after)];
  const isSpread = texts.every((text) => text !== null && isJson(text)) && texts.some((text) => !text.trim().includes('\n'));
  const changes = compareLines(linesOf(before, isSpread), linesOf(after, isSpread));
  if (changes.every(({ kind }) => kind === 'same')) {
    return h('p.quiet', before.length === after.length ? 'There is no difference.' : 'The JSON differs only in white space.');
  }
  const element = h('div.diff', { role: 'region', 'aria-label': 'Difference', tabindex: 0 });
  for (let i = 0; i < changes.length;) {
    const { kind } = changes[i];
    let end = i;
    while (end < changes.length && changes[end].kind === kind) end++;
    if (kind === 'same') {
      equalLines(element, changes.slice(i, end).map(({ line }) => line), i === 0, end === changes.length);
      i = end;
      continue;
    }
    let gone = changes.slice(i, end);
    let added = [];
    if (kind === 'gone') {
      while (end < changes.length && changes[end].kind === 'new') added.push(changes[end++]);
    } else {
      [gone, added] = [[], gone];
    }
    const pairs = gone.map(({ line }, k) => (k < added.length ? common(line, added[k].line) : [0, 0]));
    const lineOf = (line, k) => (pairs[k]?.[0] + pairs[k]?.[1] > 0 ? changedLine(line, pairs[k]) : wholeLine(line));
    element.append(...gone.slice(0, MAX_ROWS).map(({ line }, k) => row('gone', lineOf(line, k))), ...added.slice(0, MAX_ROWS).map(({ line }, k) => row('new', lineOf(line, k))));
    i = end;
    if (element.childElementCount > MAX_ROWS) {
      element.append(h('p.quiet', 'The rest of the difference is left out.'));
      break;
    }
  }
  const total = (kind) => changes.filter((change) => change.kind === kind).length;
  return [h('p.quiet', `${plural(total('new'), 'line')} added, ${count(total('gone'))} removed${isSpread ? '; the JSON is shown pretty-printed' : ''}.`), element];
}

/** Unchanged lines: a few around each change, with a button that expands the rest. */
function equalLines(parent, lines, isFirst, isLast) {
  const before = isFirst ? 0 : AROUND;
  const after = isLast ? 0 : AROUND;
  const show = (all) => all.map((line) => row('same', line.length > LONG ? cut(line, false) : visible(line)));
  if (lines.length <= before + after + 1) {
    parent.append(...show(lines));
    return;
  }
  const hidden = lines.slice(before, lines.length - after);
  const button = h('button.equal', { type: 'button' }, `${plural(hidden.length, 'unchanged line')}`);
  button.addEventListener('click', () => button.replaceWith(...show(hidden)));
  parent.append(...show(lines.slice(0, before)), button, ...show(lines.slice(lines.length - after)));
}
