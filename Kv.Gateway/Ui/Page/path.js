// Addresses and headings of keys and folders.
import { plain, steps, stepText, toAddress } from './bytes.js';
import { h } from './dom.js';

export const isFolder = (key) => key.length === 0 || key.at(-1) === 0x2f;

export const folderLink = (folder) => `#/keys/${toAddress(folder)}`;

/** The address of a key, with query parameters. The parameter `key` distinguishes a key from a folder of the same name. */
export function linkTo(key, query = {}) {
  const parameters = new URLSearchParams(query);
  if (isFolder(key)) parameters.set('key', '');
  const text = parameters.toString();
  return `#/keys/${toAddress(key)}${text === '' ? '' : `?${text}`}`;
}

/** The key or folder as a heading; each folder above it is a link. */
export function heading(key, asFolder) {
  let length = 0;
  const all = steps(key);
  const parts = all.map((step, i) => {
    length += step.length;
    const isLast = i === all.length - 1;
    return isLast ? h('span.last', stepText(step)) : h('a', { href: folderLink(key.subarray(0, length)) }, stepText(step));
  });
  if (key.length === 0) return h('h1.path', { tabindex: -1 }, asFolder ? 'All keys' : 'The empty key');
  return h('h1.path', { tabindex: -1, title: plain(key) }, parts);
}
