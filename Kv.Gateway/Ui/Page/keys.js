// The Keys view: the tree or a search on one side, a key or a folder on the other. The address names the open item: #/keys/app/config/db.
import { equal, fromAddress, utf8 } from './bytes.js';
import { fill, h } from './dom.js';
import { entryPanel } from './entry.js';
import { folderPanel } from './folder.js';
import { say } from './notice.js';
import { searchPanel } from './search.js';
import { state, watchState } from './state.js';
import { Tree } from './tree.js';

const ZOOKEEPER = utf8('zookeeper/');

export function keysView() {
  const tree = new Tree((failure) => say(`The keys could not be read: ${failure.message}`));
  const search = searchPanel();
  const side = h('div.side', search.element, tree.element);
  const room = h('div.panel');
  const reserved = h('div.note', h('p', 'Only ZooKeeper\'s clients can change the keys under zookeeper/. ', h('a', { href: '#/zookeeper/' }, 'Show the nodes')));
  const element = h('div.view.keys', side, room);
  const changed = async () => {
    search.refresh();
    await tree.reload();
    await tree.reveal(shown, true);
  };
  let shown = null;                                        // the key or folder in the address
  let panel = null;
  let open = null;

  /** Hides the buttons for changes that the member would refuse. */
  function markReserved() {
    reserved.hidden = !(state.overview?.nodeTree && shown !== null && equal(shown.subarray(0, ZOOKEEPER.length), ZOOKEEPER));
    room.classList.toggle('reserved', !reserved.hidden);
  }
  watchState(markReserved);

  return {
    element,
    get title() { return panel.title; },

    show(path, query) {
      const key = fromAddress(path);
      const isFolder = (key.length === 0 || key.at(-1) === 0x2f) && !query.has('key');
      const address = `${path}?${isFolder}`;
      if (address !== open || panel === null) {
        panel?.stop();
        panel = isFolder ? folderPanel(key, { changed }) : entryPanel(key, { changed });
        open = address;
        fill(room, reserved, panel.element);
        room.scrollTop = 0;
      }
      element.classList.toggle('onkey', !isFolder);
      panel.show(query);
      const isSearch = search.show(query, key);
      tree.element.hidden = isSearch;
      shown = key;
      markReserved();
      if (!isSearch) tree.reveal(key);
    },

    hide() {
      panel?.stop();
      panel = null;
    },

    refresh() {
      tree.reload();
      panel?.refresh();
    },

    key(key) {
      if (!reserved.hidden && ['e', 'n'].includes(key)) return false;
      if (key !== '/') return panel?.key?.(key) ?? false;
      search.focus();
      return true;
    },
  };
}
