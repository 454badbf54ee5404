// The etcdctl commands equivalent to the web UI's actions, quoted for a shell.
import { decode, hasHidden } from './bytes.js';

const PLAIN = /^[\w@%+=:,./-]+$/;

/** Quotes one shell word: unchanged, in single quotes, or with escapes as in $'\xff'. Null if it has a zero byte, which no argument can contain. */
export function quote(word) {
  const bytes = typeof word === 'string' ? new TextEncoder().encode(word) : word;
  if (bytes.includes(0)) return null;
  const text = decode(bytes);
  if (text !== null && PLAIN.test(text)) return text;
  if (text !== null && !hasHidden(text)) return `'${text.replaceAll("'", "'\\''")}'`;
  const escaped = Array.from(bytes, (byte) => {
    if (byte === 0x27 || byte === 0x5c) return `\\${String.fromCharCode(byte)}`;
    return byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  });
  return `$'${escaped.join('')}'`;
}

/** The command for etcdctl; null if a shell cannot pass one of the words. */
export function etcdctl({ endpoint, user = null }, ...words) {
  const all = ['etcdctl', `--endpoints=${endpoint}`, ...(user === null ? [] : [`--user=${user}`]), ...words].map(quote);
  return all.includes(null) ? null : all.join(' ');
}
