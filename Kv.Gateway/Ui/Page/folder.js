// The panel of a folder: its key count, live changes under it, and actions on the whole folder.
import { call } from './api.js';
import { keyText, plain, rangeOf, toBase64 } from './bytes.js';
import { changesPanel } from './changes.js';
import { changeButton, fill, h, put } from './dom.js';
import { heading, linkTo } from './path.js';
import { plural } from './units.js';

export function folderPanel(folder, { changed }) {
  const total = h('p.meta', '…');
  const same = h('p');
  const live = changesPanel(folder);
  const create = async () => (await import('./edit.js')).createKey(folder, changed);
  const remove = changeButton(folder.length === 0 ? 'Delete all keys …' : 'Delete the folder …', async () => (await import('./remove.js')).removeFolder(folder, changed), { class: 'change plain' });
  const undo = changeButton('Undo …', async () => (await import('./undo.js')).undoFolder(folder, () => { changed(); count(); }));
  const element = h('article', folder.length > 0 ? h('p.up', h('a', { href: '#/keys/' }, 'All keys')) : null, heading(folder, true), total, same,
    h('div.buttons.spread', changeButton('New key …', create), live.button, undo, remove), live.element);

  async function count() {
    try {
      const { count: keys = 0, kvs } = await call('kv/range', { ...rangeOf(folder), limit: 1, keys_only: true });
      put(total, plural(Number(keys), 'key'));
      if (folder.length > 0 && kvs?.[0].key === toBase64(folder)) fill(same, 'There is also a key with the name of this folder: ', h('a', { href: linkTo(folder) }, keyText(folder)));
    } catch (failure) {
      put(total, failure.status === 403 ? 'You do not have permission to read all of these keys.' : failure.message);
    }
  }

  return {
    element,
    title: folder.length === 0 ? 'Keys' : plain(folder),
    show: count,
    refresh: count,
    stop: live.stop,
    key(key) {
      if (key !== 'n') return false;
      create();
      return true;
    },
  };
}
