// The folder tree. Only visible rows exist as elements, and only open folders are loaded, a page at a time.
import { ask } from './api.js';
import { compare, equal, folderLength, fromBase64, join, plain, stepText, steps, toAddress } from './bytes.js';
import { freshId, h, list, put } from './dom.js';
import { bytes, plural, text } from './units.js';

const PAGE = 200;
const SPARE = 12;                                          // rows drawn beyond either edge

// The rows form one flat array, in which each folder's contents follow it:
//
//   { level: 0, key: app/, isFolder, isOpen: true }
//   { level: 1, key: app/a, isKey }
//   { level: 1, gap: { after: app/a, until: null } }      not loaded yet: from `after` to the next row or the folder's end

const EMPTY = new Uint8Array(0);

/** The bytes just before a key: a page that begins after them begins with the key. */
function justBefore(key) {
  if (key.at(-1) === 0) return key.slice(0, -1);
  const before = key.slice();
  before[before.length - 1]--;
  return join(before, new Uint8Array(8).fill(0xff));
}

export class Tree {
  #rows = [];
  #cursor = null;                                          // the row with the keyboard focus
  #chosen = null;                                          // the key whose panel is open
  #room = h('div.room', { role: 'presentation' });
  #height = 26;
  #isQuiet = false;                                        // while the tree reloads, the old tree stays on the screen
  #loads = new Map();
  #failed;

  /** `failed` is called with the error when loading fails. */
  constructor(failed) {
    this.#failed = failed;
    this.element = h('div.tree', { role: 'tree', tabindex: 0, 'aria-label': 'Keys' }, this.#room);
    this.element.addEventListener('scroll', () => requestAnimationFrame(() => this.#draw()));
    this.element.addEventListener('keydown', (event) => this.#key(event));
    new ResizeObserver(() => this.#draw()).observe(this.element);
  }

  /** Reloads the tree and keeps the same folders open. */
  async reload() {
    this.#isQuiet = true;
    try {
      await this.#reread();
    } finally {
      this.#isQuiet = false;
      this.#draw();
    }
  }

  async #reread() {
    const open = this.#rows.filter((row) => row.isOpen).map((row) => row.key);
    const cursor = this.#cursor;
    this.#rows = [{ level: 0, folder: EMPTY, gap: { after: null, until: null } }];
    await this.#load(this.#rows[0]);
    if (this.#rows.length === 0) this.#rows = [{ level: 0, note: 'There are no keys yet.' }];
    for (const key of open) {
      const row = this.#find(key, true);
      if (row) await this.open(row);
    }
    this.#cursor = cursor?.key ? this.#find(cursor.key, Boolean(cursor.isFolder)) ?? null : null;
  }

  /** Opens a key's parent folders, selects the key and scrolls to it. Reloads the tree if the key is missing, unless `isFresh` is set. */
  async reveal(key, isFresh = false) {
    this.#chosen = key;
    if (this.#rows.length === 0) {
      isFresh = true;
      await this.reload();
    }
    let path = EMPTY;
    for (const step of steps(key)) {
      path = join(path, step);
      const isFolder = path.at(-1) === 0x2f;
      let row = this.#find(path, isFolder);
      if (row === undefined) {
        await this.#loadAround(path, isFolder);
        row = this.#find(path, isFolder);
      }
      if (row === undefined && !isFresh) {                 // it may be new
        isFresh = true;
        await this.reload();
        row = this.#find(path, isFolder);
      }
      if (row === undefined || this.#chosen !== key) break;
      this.#cursor = row;
      if (isFolder) await this.open(row);
    }
    if (this.#chosen !== key) return;
    this.#draw();
    this.#scrollTo(this.#cursor);
  }

  /** Opens a folder. If it contains only a subfolder, opens that too. */
  async open(row) {
    if (!row.isFolder || row.isOpen) return;
    row.isOpen = true;
    const gap = { level: row.level + 1, folder: row.key, gap: { after: null, until: null } };
    this.#rows.splice(this.#rows.indexOf(row) + 1, 0, gap);
    await this.#load(gap);
    const place = this.#rows.indexOf(row) + 1;
    const [only, next] = [this.#rows[place], this.#rows[place + 1]];
    if (row.isOpen && only?.isFolder && only.level === row.level + 1 && (next === undefined || next.level <= row.level)) await this.open(only);
  }

  close(row) {
    if (!row.isOpen) return;
    row.isOpen = false;
    const from = this.#rows.indexOf(row) + 1;
    let to = from;
    while (to < this.#rows.length && this.#rows[to].level > row.level) to++;
    this.#rows.splice(from, to - from);
    if (!this.#rows.includes(this.#cursor)) this.#cursor = row;
    this.#draw();
  }

  #find(key, isFolder) {
    return this.#rows.find((row) => row.key && Boolean(row.isFolder) === isFolder && equal(row.key, key));
  }

  /** Loads the next page of a gap. */
  #load(row) {
    if (!this.#loads.has(row)) this.#loads.set(row, this.#read(row));
    return this.#loads.get(row);
  }

  async #read(row) {
    try {
      const { after, until } = row.gap;
      const { items, next } = await ask('tree', { prefix: row.folder, after, limit: PAGE });
      const place = this.#rows.indexOf(row);
      if (place < 0) return;
      const read = items.map((item) => ({ ...item, key: fromBase64(item.key), level: row.level, folder: row.folder }));
      const fresh = until === null ? read : read.filter((one) => compare(one.key, until) < 0);
      const isDone = next === null || fresh.length < read.length;
      if (!isDone) row.gap.after = fromBase64(next);
      this.#rows.splice(place, 1, ...fresh, ...(isDone ? [] : [row]));
      row.hasFailed = false;
    } catch (failure) {
      row.hasFailed = true;
      this.#failed(failure);
    } finally {
      this.#loads.delete(row);
    }
    this.#draw();
  }

  /** Loads a long folder from a key further down, and leaves a gap before that key. */
  async #loadAround(key, isFolder) {
    const folder = key.subarray(0, folderLength(key));
    const gap = this.#rows.find((row) => row.gap && row.gap.until === null && equal(row.folder, folder));
    if (gap === undefined || gap.gap.after === null || compare(gap.gap.after, key) >= 0) return;
    const place = this.#rows.indexOf(gap);
    const later = { level: gap.level, folder: gap.folder, gap: { after: justBefore(key), until: null } };
    gap.gap.until = key;
    this.#rows.splice(place + 1, 0, later);
    await this.#load(later);
    const next = this.#rows[place + 1];
    if (this.#find(key, isFolder) === undefined) gap.gap.until = next?.level === gap.level ? next.key ?? null : null;   // the key is not there
  }

  #draw() {
    if (this.#isQuiet) return;
    const { scrollTop, clientHeight } = this.element;
    const first = Math.max(0, Math.floor(scrollTop / this.#height) - SPARE);
    const rows = this.#rows.slice(first, Math.ceil((scrollTop + clientHeight) / this.#height) + SPARE);
    this.#room.style.height = `${this.#rows.length * this.#height}px`;
    this.element.setAttribute('aria-busy', String(this.#loads.size > 0));
    list(this.#room, rows.map((row, i) => ({ row, place: first + i })), ({ row }) => row, ({ row }) => this.#element(row));
    const drawn = this.#cursor && rows.includes(this.#cursor) ? this.#cursor.id : null;
    if (drawn) this.element.setAttribute('aria-activedescendant', drawn);
    else this.element.removeAttribute('aria-activedescendant');
    for (const row of rows) if (row.gap && row.gap.until === null && !row.hasFailed) this.#load(row);
  }

  #element(row) {
    row.id ??= freshId('row');
    const element = row.note ? h('a.gap', { role: 'treeitem', tabindex: -1 }, row.note) : row.gap ? this.#gapElement(row) : this.#itemElement(row);
    element.id = row.id;
    element.setAttribute('aria-level', row.level + 1);
    element.style.setProperty('--level', row.level);
    return {
      element,
      update: ({ place }) => {
        element.style.top = `${place * this.#height}px`;
        element.classList.toggle('cursor', row === this.#cursor);
        if (row.isFolder) element.setAttribute('aria-expanded', String(Boolean(row.isOpen)));
        if (row.gap) put(element, row.hasFailed ? 'could not be read: try again' : row.gap.until === null ? 'reading …' : 'show the keys between');
        else if (row.key) element.setAttribute('aria-selected', String(this.#chosen !== null && equal(this.#chosen, row.key)));
      },
    };
  }

  #gapElement(row) {
    return h('a.gap', { role: 'treeitem', tabindex: -1, onclick: () => this.#load(row) });
  }

  #itemElement(row) {
    const name = row.key.subarray(row.folder.length);
    const size = row.isFolder ? plural(row.keys, 'key') : text(bytes(row.size));
    const element = h('a.item', { role: 'treeitem', tabindex: -1, href: `#/keys/${toAddress(row.key)}`, title: plain(row.key) },
      row.isFolder ? h('span.twist', { 'aria-hidden': 'true' }) : null, h('span.name', stepText(name)), h('span.quiet', size));
    element.addEventListener('click', (event) => {
      this.#cursor = row;
      this.element.focus({ preventScroll: true });
      if (event.ctrlKey || event.metaKey || event.shiftKey) return;
      if (event.target.classList.contains('twist')) {
        event.preventDefault();
        this.#toggle(row);
      } else if (row.isFolder && this.#chosen !== null && equal(this.#chosen, row.key)) {
        this.#toggle(row);                                 // a second click on a folder closes it
      }
    });
    return element;
  }

  #toggle(row) {
    if (row.isOpen) this.close(row);
    else this.open(row);
  }

  #key(event) {
    if (event.ctrlKey || event.metaKey || event.altKey || this.#rows.length === 0) return;
    const at = Math.max(0, this.#rows.indexOf(this.#cursor));
    const page = Math.max(1, Math.floor(this.element.clientHeight / this.#height) - 1);
    const to = { ArrowDown: this.#cursor ? at + 1 : 0, ArrowUp: at - 1, PageDown: at + page, PageUp: at - page, Home: 0, End: this.#rows.length - 1 }[event.key];
    const row = this.#rows[at];
    if (to !== undefined) this.#move(to);
    else if (event.key === 'ArrowRight' && row.isFolder) {
      if (row.isOpen) this.#move(at + 1);
      else this.open(row);
    } else if (event.key === 'ArrowLeft') {
      if (row.isOpen) this.close(row);
      else if (row.level > 0) this.#move(this.#rows.findLastIndex((one, i) => i < at && one.level < row.level));
    } else if (event.key === 'Enter' || event.key === ' ') {
      if (row.gap) this.#load(row);
      else if (row.key) location.hash = `#/keys/${toAddress(row.key)}`;
    } else return;
    event.preventDefault();
  }

  #move(place) {
    this.#cursor = this.#rows[Math.max(0, Math.min(this.#rows.length - 1, place))];
    this.#scrollTo(this.#cursor);
    this.#draw();
  }

  #scrollTo(row) {
    const top = this.#rows.indexOf(row) * this.#height;
    const { scrollTop, clientHeight } = this.element;
    if (top < 0) return;
    const below = top + 2 * this.#height - scrollTop - clientHeight;
    if (top < scrollTop - clientHeight || below > clientHeight) this.element.scrollTop = top - clientHeight / 3;   // far away: scroll so that some context is visible
    else if (top < scrollTop) this.element.scrollTop = top;
    else if (below > 0) this.element.scrollTop += below;
  }
}
