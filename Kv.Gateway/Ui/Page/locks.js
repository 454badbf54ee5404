// The view "Leases and locks": etcd's locks and elections and Consul's locks on one tab, leases and Consul's sessions on the other.
import { authorText } from './authors.js';
import { fromBase64, keyText, shown } from './bytes.js';
import { changeButton, fill, h } from './dom.js';
import { keyLink, pagedList, userText } from './paged.js';
import { state } from './state.js';
import { table } from './table.js';
import { count, known, moment, plural, span } from './units.js';

const ENDLESS = 50 * 365 * 86_400;                         // seconds; a Consul session without a TTL has a lease of a hundred years
const KINDS = { etcd: 'lock or election', 'read-write': 'reader-writer lock', consul: 'Consul lock' };

const seconds = (number) => known(number, (whole) => (whole > ENDLESS ? 'no limit' : whole < 100 ? [count(whole), 's'] : span(whole * 1000)));
const leaseLink = (id) => h('a', { href: `#/locks/leases?find=${id}` }, h('code', id));
const details = (parts) => h('span.who', parts.filter(Boolean).map((part) => h('bdi', part)));
const sessionName = ({ id, name, node }) => ['session ', userText(name || id), node ? h('span', ' on ', userText(node)) : null];

/** A holder or a waiter: its most telling name, then the details. */
function contender({ key, cut, stray, value, lease, since, by, session }, kind) {
  const bytes = fromBase64(value ?? '');
  const role = kind !== 'read-write' || cut ? null : /\/read\/[^/]*$/.test(atob(key)) ? 'reader' : 'writer';
  const names = [
    stray && [keyLink({ key, cut }), ' is not a contender, but blocks the queue'],
    session && sessionName(session),
    bytes.length > 0 && h('span.key', shown(bytes)),
    by && authorText(by),
    lease && ['lease ', leaseLink(lease)],
  ].filter(Boolean);
  return [names[0], details([role, ...names.slice(1), since && `${kind === 'consul' ? 'since' : 'joined'} ${moment(since, state.now)}`])];
}

/** The entries without their remaining time, which changes with every poll and has a column of its own. */
const steady = (entries) => entries.map(({ remaining, ...entry }) => entry);
const holdersOf = (lock) => lock.queue.filter((entry) => entry.holds);
const waitersOf = (lock) => lock.queue.filter((entry) => !entry.holds);
const more = (number) => (number > 0 ? h('p.quiet', `and ${count(number)} more`) : null);

function lockTable() {
  const open = new Set();                                  // the locks whose queue the user has unfolded
  const keyOf = (lock) => `${lock.kind} ${lock.key}`;

  function queue(lock) {
    const [waiting, listed] = [lock.length - lock.holders, waitersOf(lock)];
    if (lock.kind === 'consul') return h('span.quiet', 'not recorded');
    if (waiting === 0) return h('span.quiet', 'empty');
    if (listed.length === 0) return plural(waiting, 'key');
    const ontoggle = ({ target }) => (target.open ? open.add(keyOf(lock)) : open.delete(keyOf(lock)));
    return h('details', { open: open.has(keyOf(lock)), ontoggle },
      h('summary', `${count(waiting)} waiting`), h('ol', listed.map((entry) => h('li', contender(entry, lock.kind)))), more(waiting - listed.length));
  }

  function holders(lock) {
    if (lock.queue.length === 0) return h('span.quiet', 'too many keys to sort');
    return [h('ul.plain', holdersOf(lock).map((entry) => h('li', contender(entry, lock.kind)))), more(lock.holders - holdersOf(lock).length)];
  }

  return table({
    className: 'stack',
    keyOf,
    columns: [
      { head: 'Name', isHead: true, value: keyOf, cell: ({ key, cut, kind }) => [keyText(fromBase64(key)), cut ? '…' : null, h('span.who', KINDS[kind])] },
      { head: 'Holder', isLong: true, value: (lock) => [lock.holders, steady(holdersOf(lock))], cell: holders },
      { head: 'Expires in', numeric: true, value: (lock) => seconds(lock.queue[0]?.remaining) },
      { head: 'TTL', numeric: true, value: (lock) => seconds(lock.queue[0]?.ttl) },
      { head: 'Queue', isLong: true, value: (lock) => [lock.length - lock.holders, steady(waitersOf(lock))], cell: queue },
    ],
  });
}

function leaseTable() {
  const manage = (id) => changeButton('Lease …', async () => (await import('./lease.js')).leaseDialog({ id }), { 'aria-label': `Lease ${id}: renew or revoke` });
  return table({
    className: 'stack',
    keyOf: (lease) => lease.id,
    columns: [
      {
        head: 'Lease', isHead: true, value: ({ id, session }) => [id, session],
        cell: ({ id, session }) => [h('code', id), session && details([['Consul ', sessionName(session)], session.name && userText(session.id), session.ttl && ['TTL ', userText(session.ttl)]])],
      },
      { head: 'Expires in', numeric: true, value: ({ remaining }) => seconds(remaining) },
      { head: 'TTL', numeric: true, value: ({ ttl }) => seconds(ttl) },
      {
        head: 'Keys', isLong: true, value: ({ keys, keyCount }) => [keys, keyCount],
        cell: ({ keys, keyCount }) => (keyCount === 0 ? h('span.quiet', 'none') : [h('ul.plain', keys.map((key) => h('li', keyLink(key)))), more(keyCount - keys.length)]),
      },
      { head: 'Actions', value: ({ id }) => id, cell: ({ id }) => h('span.buttons', manage(id)) },
    ],
  });
}

export function locksView() {
  const parts = {
    '': {
      title: 'Locks and elections',
      list: pagedList({ name: 'locks', rows: lockTable(), label: 'Search names', empty: 'There is no lock or election that you may read.' }),
      hint: 'The oldest key under a name is shown as the holder. A semaphore or a group has keys of the same form, and the keys in its queue may hold it too. Consul does not record waiting clients.',
    },
    leases: {
      title: 'Leases and sessions',
      list: pagedList({ name: 'leases', rows: leaseTable(), label: 'Search ids, keys and sessions', empty: 'There is no lease with keys that you may read.' }),
      hint: 'Only the keys that you may read are listed. The lease of a Consul session lasts twice the session\'s TTL.',
    },
  };
  const links = Object.fromEntries(Object.entries(parts).map(([name, { title }]) => [name, h('a', { href: `#/locks/${name}` }, title)]));
  const heading = h('h1.aside', { tabindex: -1 });
  const room = h('div');
  let current = null;
  return {
    element: h('div.view.lists', h('div.inner', h('nav.tabs', { 'aria-label': 'Leases and locks' }, Object.values(links)), heading, room)),
    title: 'Leases and locks',
    show(path, query) {
      const name = Object.hasOwn(parts, path) ? path : '';
      for (const [one, link] of Object.entries(links)) {
        if (one === name) link.setAttribute('aria-current', 'page');
        else link.removeAttribute('aria-current');
      }
      current?.hide();
      current = parts[name].list;
      fill(heading, parts[name].title);
      fill(room, current.element, h('p.hint.quiet', parts[name].hint));
      current.show(query);
    },
    hide: () => current?.hide(),
    refresh: () => current?.refresh(),
    key: (key) => current?.key(key),
  };
}
