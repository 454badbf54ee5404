// The ZooKeeper view, which is read-only: a node with its children on one tab, the sessions on the other. The address names the node: #/zookeeper/?path=/app.
import { ask } from './api.js';
import { decode, fromBase64, keyText, stepText, steps, toAddress, utf8 } from './bytes.js';
import { fill, h, put } from './dom.js';
import { pagedList, userText } from './paged.js';
import { poll } from './poll.js';
import { state } from './state.js';
import { table } from './table.js';
import { bytes, count, moment, span, text } from './units.js';
import { valueView } from './value.js';

const EVERY = 2000;
const KINDS = { persistent: 'persistent', ephemeral: 'ephemeral', container: 'container', ttl: 'TTL' };

const addressOf = (path) => `#/zookeeper/?path=${toAddress(utf8(path)).replaceAll('+', '%2B')}`;      // in a query, a plus is a space

/** The built-in nodes have the time 0. */
const time = (ms) => (ms === 0 ? 'not recorded' : moment(ms, state.now));

/** A name or a path of a list's response, with a link unless the member has truncated it. */
function nodeLink({ key, cut }, parent = '') {
  const name = fromBase64(key);
  return cut ? [keyText(name), '…'] : h('a', { href: addressOf(parent + decode(name)) }, keyText(name));
}

/** The path, with a link to each node above it. */
function breadcrumb(path) {
  let above = '';
  return steps(utf8(path)).map((step, i, all) => {
    above += decode(step);
    return i === all.length - 1 ? h('span.last', stepText(step)) : h('a', { href: addressOf(above.slice(0, -1) || '/') }, stepText(step));
  });
}

function statList(node) {
  const owner = node.owner && h('a', { href: `#/zookeeper/sessions?find=0x${node.owner}` }, `0x${node.owner}`);
  const rows = [
    ['kind', node.ttlMs === null ? KINDS[node.kind] : `TTL of ${text(span(node.ttlMs))}`], ['ephemeralOwner', owner ?? 'none'],
    ...['ctime', 'mtime'].map((name) => [name, time(node[name])]),
    ...['czxid', 'mzxid', 'pzxid'].map((name) => [name, `0x${node[name]}`]),
    ...['version', 'cversion', 'aversion', 'dataLength', 'numChildren'].map((name) => [name, count(node[name] ?? 0)]),
  ];
  return rows.map(([name, value]) => h('div', h('dt', name), h('dd', value)));
}

const aclLine = ({ scheme, id, permissions }) => h('li', h('span.key', userText(scheme), ':', userText(id)), h('span.who', permissions.join(', ') || 'no permissions'));

function nodePanel() {
  let path = '/';
  let polling = null;
  let shown = null;                                        // the last response, without its data
  let format = null;
  const children = pagedList({
    name: 'children', label: 'Search names', empty: 'This node has no children.',
    rows: table({
      className: 'stack',
      keyOf: ({ key }) => key,
      columns: [
        { head: 'Name', isHead: true, value: ({ key }) => key, cell: (child) => nodeLink(child, path === '/' ? path : `${path}/`) },
        { head: 'Kind', value: ({ kind }) => KINDS[kind] },
        { head: 'Data', numeric: true, value: ({ dataLength }) => bytes(dataLength ?? 0) },
        { head: 'Children', numeric: true, value: ({ numChildren }) => count(numChildren) },
        { head: 'Modified', value: ({ mtime }) => time(mtime) },
      ],
    }),
  });
  const heading = h('h1.path', { tabindex: -1 });
  const problem = h('p.problem', { role: 'status' });
  const [data, stat, acl] = [h('div.content'), h('dl.envelope'), h('ul.plain')];
  const parts = h('div.node', h('div', h('section', h('h2', 'Data'), data), h('section', h('h2', 'Children'), children.element)),
    h('div', h('section', h('h2', 'Stat'), stat), h('section', h('h2', 'ACL'), acl)));

  async function read(signal) {
    const { data: value, ...node } = await ask('node', { path, known: shown?.mzxid }, { signal, quiet: true });
    if (signal.aborted) return;
    if (value !== undefined) {
      fill(data, node.dataLength === null ? h('p.quiet', 'The data is null.') : valueView({ key: utf8(path), value: fromBase64(value) }, { format, chosen: (name) => { format = name; } }));
    }
    if (JSON.stringify(node) !== JSON.stringify(shown)) {
      fill(stat, statList(node));
      fill(acl, node.acl.map(aclLine));
    }
    shown = node;
    parts.hidden = false;
    put(problem, '');
  }

  function failed(failure) {
    if (!failure.isSilence) [shown, parts.hidden] = [null, true];
    if (failure.needsLogin) put(problem, 'This view needs a login.');
    else put(problem, `${shown === null ? 'This node cannot be shown' : 'This node is not up to date'}: ${failure.message}.`);
  }

  return {
    element: h('div', heading, problem, parts),
    show(query) {
      [path, shown, format, parts.hidden] = [query.get('path') || '/', null, null, true];
      put(problem, '');
      fill(heading, breadcrumb(path)).focus({ preventScroll: true });
      polling = poll(read, EVERY, failed);
      children.show(query, { path });
    },
    hide() {
      polling?.stop();
      children.hide();
    },
    refresh() {
      polling?.now();
      children.refresh();
    },
    key: children.key,
  };
}

function sessionsPanel() {
  function ephemerals({ ephemerals: first, ephemeralCount }) {
    if (first.length === 0) return h('span.quiet', 'none');
    return [h('ul.plain', first.map((path) => h('li', nodeLink(path)))), ephemeralCount > first.length ? h('p.quiet', `and ${count(ephemeralCount - first.length)} more`) : null];
  }

  const sessions = pagedList({
    name: 'sessions', label: 'Search ids and ephemeral nodes', empty: 'There is no session.',
    rows: table({
      className: 'stack',
      keyOf: ({ id }) => id,
      columns: [
        { head: 'Session', isHead: true, value: ({ id }) => id, cell: ({ id }) => h('code', `0x${id}`) },
        { head: 'Timeout', numeric: true, value: ({ timeoutMs }) => span(timeoutMs) },
        { head: 'Ephemeral nodes', isLong: true, value: (session) => [session.ephemerals, session.ephemeralCount], cell: ephemerals },
        { head: 'Lease', value: ({ id }) => id, cell: ({ id }) => h('a', { href: `#/locks/leases?find=${id}` }, h('code', id)) },
      ],
    }),
  });
  return { ...sessions, element: h('div', h('h1.aside', { tabindex: -1 }, 'Sessions'), sessions.element) };
}

export function zookeeperView() {
  const parts = { '': nodePanel(), sessions: sessionsPanel() };
  const links = { '': h('a', { href: '#/zookeeper/' }, 'Nodes'), sessions: h('a', { href: '#/zookeeper/sessions' }, 'Sessions') };
  const room = h('div');
  let current = null;
  return {
    element: h('div.view.lists', h('div.inner', h('nav.tabs', { 'aria-label': 'ZooKeeper' }, Object.values(links)), room)),
    title: 'ZooKeeper',
    show(path, query) {
      const name = Object.hasOwn(parts, path) ? path : '';
      for (const [one, link] of Object.entries(links)) {
        if (one === name) link.setAttribute('aria-current', 'page');
        else link.removeAttribute('aria-current');
      }
      current?.hide();
      current = parts[name];
      fill(room, current.element);
      current.show(query);
    },
    hide: () => current?.hide(),
    refresh: () => current?.refresh(),
    key: (key) => current?.key(key),
  };
}
