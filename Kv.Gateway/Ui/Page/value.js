// Shows a value as text, JSON, YAML, a Kubernetes object or hex. Only the beginning is rendered until the user asks for more.
import { decode, plain, shown, visible } from './bytes.js';
import { copyButton, fill, h, save } from './dom.js';
import { isJson, jsonView } from './json.js';
import { isKubernetes, kubernetesView } from './kubernetes.js';
import { inPieces } from './pieces.js';
import { bytes as sizeOf, text as textOf } from './units.js';
import { isYaml, jsonToYaml, yamlView } from './yaml.js';

const TEXT_PIECE = 50_000;
const HEX_PIECE = 4096;

function textView(text) {
  const page = h('pre.text', { tabindex: 0, 'aria-label': 'Value' });
  return inPieces(page, text.length, TEXT_PIECE, (from, to) => visible(text.slice(from, to)));
}

/** Text with invalid UTF-8 highlighted. */
function brokenTextView(bytes) {
  return inPieces(h('pre.text', { tabindex: 0, 'aria-label': 'Value' }), bytes.length, TEXT_PIECE, (from, to) => shown(bytes.subarray(from, to)), 'bytes');
}

function hexLines(bytes, from, to) {
  const lines = [];
  for (let at = from; at < to; at += 16) {
    const row = bytes.subarray(at, Math.min(to, at + 16));
    const numbers = Array.from(row, (byte, i) => (i === 8 ? ' ' : '') + byte.toString(16).padStart(2, '0')).join(' ');
    const letters = Array.from(row, (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·')).join('');
    lines.push(`${at.toString(16).padStart(8, '0')}  ${numbers.padEnd(48)}  ${letters}\n`);
  }
  return lines.join('');
}

const hexView = (bytes) => inPieces(h('pre.hex', { tabindex: 0, 'aria-label': 'Value in hexadecimal' }), bytes.length, HEX_PIECE, (from, to) => hexLines(bytes, from, to), 'bytes');

/** The ways in which a value can be shown, the best one first. */
function formatsOf(bytes) {
  const text = decode(bytes);
  const formats = [];
  if (isKubernetes(bytes)) formats.push(['kubernetes', 'Kubernetes', () => kubernetesView(bytes)]);
  if (text === null) return [...formats, ['hex', 'Hex', () => hexView(bytes)], ['text', 'Text', () => brokenTextView(bytes)]];
  if (isJson(text)) formats.push(['json', 'JSON', () => jsonView(text)], ['yaml', 'YAML', () => yamlView(jsonToYaml(text))]);
  else if (isYaml(text)) formats.push(['yaml', 'YAML', () => yamlView(text)]);
  return [...formats, ['text', 'Text', () => textView(text)], ['hex', 'Hex', () => hexView(bytes)]];
}

/** A value with its format selector. `chosen` is called with the format that the user selects. */
export function valueView({ key, value }, { format = null, chosen = () => {} } = {}) {
  if (value.length === 0) return h('p.quiet', 'The value is empty.');
  const formats = formatsOf(value);
  const content = h('div.value');
  const buttons = formats.map(([name, label, show]) => {
    const button = h('button', { type: 'button' }, label);
    button.addEventListener('click', () => {
      chosen(name);
      open(button, show);
    });
    return [name, button, show];
  });
  function open(button, show) {
    for (const [, one] of buttons) one.setAttribute('aria-pressed', String(one === button));
    fill(content, show());
  }
  const [, button, show] = buttons.find(([name]) => name === format) ?? buttons[0];
  open(button, show);
  const text = decode(value);
  const name = plain(key).split('/').filter(Boolean).at(-1)?.replace(/[^\w.-]+/g, '_') || 'value';
  return [
    h('div.formats', h('span.choice', { role: 'group', 'aria-label': 'Show as' }, buttons.map(([, one]) => one)),
      h('span.buttons', text === null ? null : copyButton(text), h('button.plain', { type: 'button', onclick: () => save(name, new Blob([value])) }, `Download ${textOf(sizeOf(value.length))}`))),
    content,
  ];
}
