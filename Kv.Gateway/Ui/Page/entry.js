// The panel of a key: its value, history and lease. While it is open, it polls every few seconds for changes.
import { ask, call, Failure, leaseNumber } from './api.js';
import { fromBase64, join, plain, toBase64, utf8 } from './bytes.js';
import { draftOf, editor } from './edit.js';
import { changeButton, fill, h, put } from './dom.js';
import { say } from './notice.js';
import { folderLink, heading, linkTo } from './path.js';
import { poll } from './poll.js';
import { state } from './state.js';
import { ago, bytes, count, moment, span, text } from './units.js';
import { valueView } from './value.js';

const POLL_INTERVAL = 2500;
const MINUTE = 60_000;
const SEARCH = ['find', 'in', 'under'];

/** The key with its value as bytes, now or at a revision. */
async function readKey(key, revision = null, options = {}) {
  const entry = await ask('key', { key, revision }, options);
  if (entry.cut) {                                         // truncated; etcd's Range returns the whole value
    const { kvs = [] } = await call('kv/range', { key: toBase64(key), revision: entry.modRevision }, options);
    entry.value = kvs[0]?.value ?? '';
  }
  return { ...entry, key, value: fromBase64(entry.value) };
}

/** The newest revision at a time. Members keep these times for a day. */
async function revisionAt(at) {
  try {
    return (await ask('revision', { at })).revision;
  } catch (failure) {
    throw failure.isMissing ? new Failure(failure.message, 400) : failure;   // the revision's time is missing, not the key
  }
}

/** The time in an address, or null if it is missing or mistyped. */
function momentOf(query) {
  const at = new Date(Number(query.get('at') ?? NaN)).getTime();
  return Number.isNaN(at) ? null : at;
}

/** The control that selects the time at which the key is shown. */
function moments(key) {
  const time = h('input', { type: 'datetime-local', step: 1, hidden: true, 'aria-label': 'Day and time' });
  const zone = h('span.hint', { hidden: true }, Intl.DateTimeFormat().resolvedOptions().timeZone);
  const select = h('select', { 'aria-label': 'Value as of' },
    [['', 'now'], [10, '10 minutes ago'], [60, 'an hour ago'], [1440, 'a day ago'], ['time', 'at a time …']].map(([value, label]) => h('option', { value }, label)));
  const go = (at) => { location.hash = linkTo(key, at === null ? {} : { at: Math.round(at) }); };
  const showTime = (at) => {
    time.hidden = zone.hidden = at === null;
    if (at !== null) time.value = new Date(at - new Date(at).getTimezoneOffset() * MINUTE).toISOString().slice(0, 19);
  };
  select.addEventListener('change', () => {
    showTime(select.value === 'time' ? state.now : null);
    if (select.value === 'time') time.focus();
    else go(select.value === '' ? null : state.now - select.value * MINUTE);
  });
  time.addEventListener('change', () => {
    if (time.value) go(new Date(time.value).getTime());
  });
  return {
    element: h('span.moments', h('span', { 'aria-hidden': 'true' }, 'Value as of '), select, time, zone),
    /** Shows the time from the address; null is now. */
    show(at) {
      select.value = at === null ? '' : 'time';
      showTime(at);
    },
  };
}

export function entryPanel(key, { changed }) {
  const meta = h('p.meta');
  const note = h('div.note', { role: 'status' });
  const body = h('div.content');
  const tabs = { value: h('a', 'Value'), history: h('a', 'History') };
  const edit = changeButton('Edit', () => startEditing());
  const remove = changeButton('Delete …', async () => (await import('./remove.js')).removeKey(entry, reload));
  const undo = changeButton('Undo …', async () => (await import('./undo.js')).undoKey(key, reload));
  const lease = changeButton('Lease …', async () => (await import('./lease.js')).leaseDialog(entry.lease), { hidden: true });
  const when = moments(key);
  const bar = h('div.toolbar', h('nav.tabs', { 'aria-label': 'Parts' }, tabs.value, tabs.history), when.element, h('span.buttons', edit, undo, remove, lease));
  const element = h('article', h('p.up', h('a', { href: '#/keys/' }, 'All keys')), heading(key, false), meta, bar, note, body);
  let entry = null;                                        // the key being shown; null if there is none
  let leaseEnd = null;                                     // by this machine's clock
  let polling = null;
  let format = null;
  let past = null;                                         // the history view, once opened; reloaded when the key changes
  let query = new URLSearchParams();
  let isRead = false;                                      // whether `entry` is the key's current state as of the last read
  let turn = 0;                                            // request counter, so that stale responses are dropped

  /** This key's address with extra query parameters; it keeps the search that led here. */
  function link(more = {}) {
    const search = Object.fromEntries([...query].filter(([name]) => SEARCH.includes(name)));
    return linkTo(key, { ...search, ...more });
  }

  const tick = setInterval(() => showMeta(), 1000);

  function showMeta() {
    if (entry === null) return;
    const parts = [text(bytes(entry.size)), `version ${count(entry.version)}`,
      `${entry.version === 1 ? 'created' : 'changed'} ${entry.modifiedAt === null ? '' : `${moment(entry.modifiedAt, state.now)}, ${ago(entry.modifiedAt, state.now)}, `}at revision ${count(entry.modRevision)}`,
      entry.lease && leaseEnd !== null ? `lease ${entry.lease.id}, ${text(span(Math.max(0, leaseEnd - Date.now())))} left` : null];
    put(meta, parts.filter(Boolean).join(' · '));
  }

  function take(next, isNewest = true) {
    if (entry?.modRevision !== next.modRevision) past = null;
    [entry, isRead] = [next, isNewest];
    remove.hidden = false;
    leaseEnd = next.lease && next.lease.remaining !== null ? Date.now() + next.lease.remaining * 1000 : null;
    lease.hidden = !next.lease;
    showMeta();
  }

  /** Polls only the key's mod revision, and the lease's TTL, which its owner may renew. */
  async function check(signal) {
    if (!isRead || query.has('at') || query.has('rev')) return;
    const { kvs = [] } = await call('kv/range', { key: toBase64(key), keys_only: true }, { signal, quiet: true });
    const revision = kvs.length === 0 ? null : Number(kvs[0].mod_revision);
    if (revision !== (entry?.modRevision ?? null)) {
      const text = revision === null ? 'The key was deleted.' : entry === null ? 'The key was created.' : `Somebody changed this key (revision ${count(revision)}).`;
      fill(note, h('p', text, ' ', h('button', { type: 'button', onclick: () => load() }, 'Show it'), entry && revision ? h('a', { href: link({ history: revision }) }, 'See the difference') : null));
    } else if (entry?.lease) {
      const { TTL } = await call('lease/timetolive', { ID: leaseNumber(entry.lease.id) }, { signal, quiet: true });
      leaseEnd = Date.now() + Number(TTL ?? 0) * 1000;
    }
  }

  function showValue() {
    fill(body, valueView(entry, { format, chosen: (name) => { format = name; } }));
  }

  /** Clears the key's details. */
  function forget() {
    entry = null;
    put(meta, '');
    lease.hidden = remove.hidden = true;
  }

  function nothing(failure, at) {
    forget();
    isRead = failure.isMissing && at === null;
    fill(note);
    const when = at === null ? 'There is no such key' : `The key did not exist ${at}`;
    fill(body, h('p', failure.isMissing ? `${when}.` : failure.isCompacted ? 'A compaction has removed the value from that time.' : failure.message));
    if (at === null && !failure.isMissing) return;
    const itsHistory = h('a', { href: link({ history: '' }) }, 'Its history');
    body.append(failure.isMissing && at === null
      ? h('p', itsHistory, ' shows whether it ever existed. ', h('a', { href: folderLink(join(key, utf8('/'))) }, 'A folder of that name'), ' may have keys.')
      : h('p', itsHistory, ' shows the remaining versions.'));
  }

  async function load() {
    const mine = ++turn;
    let at = null;
    let revision = query.get('rev');
    fill(note);
    try {
      if (momentOf(query) !== null) {
        at = `at ${moment(momentOf(query), state.now)}`;
        revision = await revisionAt(momentOf(query));
      } else if (revision !== null) {
        at = `at revision ${count(Number(revision))}`;
      }
      const next = await readKey(key, revision);
      if (mine !== turn) return;
      take(next, at === null);
      fill(note, at === null ? [] : h('p', `This was its value ${at}. `, h('a', { href: link() }, 'Back to now')));   // also clears any earlier note from polling
      showValue();
    } catch (failure) {
      if (failure.status === undefined) throw failure;
      if (mine === turn) nothing(failure, at);
    }
  }

  /** Opens the editor, with the unsaved input if there is any. `value` is an older value to start from. */
  async function startEditing(value = null) {
    if (value !== null && draftOf(key) !== null) {
      say('There is unsaved text for this key. Save or discard it first.');
      return;
    }
    for (const name of ['at', 'rev', 'history', 'edit']) query.delete(name);
    history.replaceState(null, '', link());
    mark();
    let now = null;
    if (draftOf(key) === null) {
      try {
        now = await readKey(key);
        take(now);
      } catch (failure) {
        if (failure.status === undefined) throw failure;
        if (!failure.isMissing) {
          say(`The key cannot be edited: ${failure.message}`);
          return;
        }
      }
    }
    fill(note);
    turn++;
    fill(body, editor({ key, entry: now, value, saved: reload, left: load }));
    body.querySelector('textarea')?.focus();
  }

  function reload() {
    changed();
    load();
  }

  function mark() {
    const isHistory = query.has('history');
    when.show(momentOf(query));
    tabs.value.href = link();
    tabs.history.href = link({ history: '' });
    for (const [name, link] of Object.entries(tabs)) {
      if ((name === 'history') === isHistory) link.setAttribute('aria-current', 'page');
      else link.removeAttribute('aria-current');
    }
    return isHistory;
  }

  return {
    element,
    title: plain(key) || 'The empty key',
    async show(next) {
      query = next;
      polling ??= poll(check, POLL_INTERVAL);
      if (mark()) {
        const mine = ++turn;
        fill(note);
        const { historyView } = await import('./history.js');
        if (entry === null || !isRead) await readKey(key).then(take, forget);          // the entry may be from an earlier revision
        if (mine !== turn) return;
        if (past === null) past = historyView(key, { restore: startEditing });
        if (past.element.parentNode !== body) fill(body, past.element);
        await past.show(query.get('history'));
      } else if (query.has('edit') || (draftOf(key) !== null && !query.has('at') && !query.has('rev'))) {
        await startEditing();
      } else {
        await load();
      }
    },
    refresh: () => load(),
    stop() {
      turn++;
      polling?.stop();
      clearInterval(tick);
    },
    key(name) {
      const does = { e: () => startEditing(), h: () => { location.hash = link({ history: '' }); }, v: () => { location.hash = link(); } }[name];
      does?.();
      return does !== undefined;
    },
  };
}
