// Renders keys and values, which are untrusted bytes. Invisible characters, bidirectional controls and invalid UTF-8 are escaped (\x1b, \u202e, \xff) and
// highlighted.
import { h } from './dom.js';

const encoder = new TextEncoder();
const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const utf8 = (text) => encoder.encode(text);

export function fromBase64(text) {
  if (Uint8Array.fromBase64) return Uint8Array.fromBase64(text);
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

export function toBase64(bytes) {
  if (bytes.toBase64) return bytes.toBase64();
  let text = '';
  for (let i = 0; i < bytes.length; i += 32768) text += String.fromCharCode(...bytes.subarray(i, i + 32768));
  return btoa(text);
}

/** Base64url, for query strings. */
export const toBase64Url = (bytes) => toBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');

/** Decodes UTF-8; null if the bytes are not valid UTF-8. */
export function decode(bytes) {
  try {
    return strict.decode(bytes);
  } catch {
    return null;
  }
}

/** Orders bytes as the store does. */
export function compare(a, b) {
  const shorter = Math.min(a.length, b.length);
  for (let i = 0; i < shorter; i++) if (a[i] !== b[i]) return a[i] - b[i];
  return a.length - b.length;
}

export const equal = (a, b) => a.length === b.length && compare(a, b) === 0;

export function join(...parts) {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Etcd's range_end for all keys that begin with these bytes; a zero byte means "to the last key". */
export function prefixEnd(prefix) {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return new Uint8Array(1);
  const end = prefix.slice(0, length);
  end[length - 1]++;
  return end;
}

/** Etcd's range for all keys in a folder; the empty one is the whole store. */
export const rangeOf = (folder) => (folder.length === 0 ? { key: 'AA==', range_end: 'AA==' } : { key: toBase64(folder), range_end: toBase64(prefixEnd(folder)) });

/** Length of the UTF-8 character at an index; 0 if it is invalid. */
function characterAt(bytes, i) {
  const first = bytes[i];
  if (first < 0x80) return 1;
  const length = first >= 0xc2 && first <= 0xdf ? 2 : first >= 0xe0 && first <= 0xef ? 3 : first >= 0xf0 && first <= 0xf4 ? 4 : 0;
  if (length === 0 || i + length > bytes.length) return 0;
  for (let k = 1; k < length; k++) if ((bytes[i + k] & 0xc0) !== 0x80) return 0;
  const second = bytes[i + 1];
  const isWrong = (first === 0xe0 && second < 0xa0) || (first === 0xed && second > 0x9f) || (first === 0xf0 && second < 0x90) || (first === 0xf4 && second > 0x8f);
  return isWrong ? 0 : length;
}

/** Splits bytes into strings and runs of invalid UTF-8. */
export function pieces(bytes) {
  const whole = decode(bytes);
  if (whole !== null) return [whole];
  const found = [];
  let from = 0;
  for (let i = 0; i < bytes.length;) {
    const length = characterAt(bytes, i);
    if (length > 0) {
      i += length;
      continue;
    }
    if (i > from) found.push(strict.decode(bytes.subarray(from, i)));
    from = i;
    while (i < bytes.length && characterAt(bytes, i) === 0) i++;
    found.push(bytes.subarray(from, i));
    from = i;
  }
  if (from < bytes.length) found.push(strict.decode(bytes.subarray(from)));
  return found;
}

// Control, zero-width and bidirectional characters.
const HIDDEN = '\\u0000-\\u0008\\u000b-\\u001f\\u007f-\\u009f\\u00ad\\u061c\\u115f\\u1160\\u180e\\u200b\\u200e\\u200f\\u2028-\\u202e\\u2060-\\u206f\\u3164\\ufeff\\uffa0\\ufff9-\\ufffb\\u{e0000}-\\u{e007f}';
const inValues = new RegExp(`[${HIDDEN}]+`, 'gu');
const inKeys = new RegExp(`[\\t\\n\\u200c\\u200d${HIDDEN}]+`, 'gu');                       // keys also escape tabs and line breaks

const hex = (number, digits) => number.toString(16).padStart(digits, '0');

function written(run) {
  if (typeof run !== 'string') return Array.from(run, (byte) => `\\x${hex(byte, 2)}`).join('');
  return Array.from(run, (character) => {
    const code = character.codePointAt(0);
    if (code < 0x80) return { 9: '\\t', 10: '\\n', 13: '\\r' }[code] ?? `\\x${hex(code, 2)}`;
    return code > 0xffff ? `\\u{${hex(code, 5)}}` : `\\u${hex(code, 4)}`;
  }).join('');
}

/** The text as nodes, with invisible characters escaped. */
export function visible(text, hidden = inValues) {
  const nodes = document.createDocumentFragment();
  let from = 0;
  for (const match of text.matchAll(hidden)) {
    if (match.index > from) nodes.append(text.slice(from, match.index));
    nodes.append(h('span.unseen', written(match[0])));
    from = match.index + match[0].length;
  }
  if (from < text.length) nodes.append(text.slice(from));
  return nodes;
}

/** Bytes as nodes; see visible. */
export function shown(bytes, hidden = inValues) {
  const nodes = document.createDocumentFragment();
  for (const piece of pieces(bytes)) nodes.append(typeof piece === 'string' ? visible(piece, hidden) : h('span.unseen', written(piece)));
  return nodes;
}

/** Like `shown`, but as one string, for titles and labels. */
export const plain = (bytes) => pieces(bytes).map((piece) => (typeof piece === 'string' ? piece.replace(inKeys, written) : written(piece))).join('');

/** Whether a text has characters that are escaped in keys. */
export const hasHidden = (text) => text.search(inKeys) >= 0;

/** One segment of a key's path. The slash stays outside the bdi element, or right-to-left text would move it to the other side. */
export const stepText = (bytes) => (bytes.at(-1) === 0x2f ? [h('bdi', shown(bytes.subarray(0, -1), inKeys)), '/'] : [h('bdi', shown(bytes, inKeys))]);

/** The segments of a key, each with its trailing slash. */
export function steps(key) {
  const found = [];
  let from = 0;
  for (let i = 0; i < key.length; i++) {
    if (key[i] === 0x2f) {
      found.push(key.subarray(from, i + 1));
      from = i + 1;
    }
  }
  if (from < key.length) found.push(key.subarray(from));
  return found;
}

/** A whole key. Each segment is isolated, so that right-to-left text cannot reorder the path. */
export const keyText = (key) => h('span.key', key.length === 0 ? h('span.quiet', 'the empty key') : steps(key).map(stepText));

/** Length of the prefix that names the key's folder, or 0. */
export const folderLength = (key) => key.subarray(0, key.length - 1).lastIndexOf(0x2f) + 1;

/** Encodes a key for the URL fragment. */
export const toAddress = (key) => Array.from(key, (byte) => {
  const character = String.fromCharCode(byte);
  return /[\w\-.~/:@$+,;=]/.test(character) ? character : `%${hex(byte, 2).toUpperCase()}`;
}).join('');

/** Reverses toAddress; also accepts unescaped characters, as people type them. */
export function fromAddress(text) {
  const parts = text.split(/(%[0-9a-fA-F]{2})/);
  return join(...parts.map((part, i) => (i % 2 === 1 ? Uint8Array.of(parseInt(part.slice(1), 16)) : utf8(part))));
}
