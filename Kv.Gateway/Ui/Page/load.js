// The sources of load: clients, folders, calls and slow watchers. Also the Akka cluster, if there is one.
import { ask } from './api.js';
import { fromBase64, keyText } from './bytes.js';
import { h, list, put } from './dom.js';
import { folderLink } from './path.js';
import { poll } from './poll.js';
import { state } from './state.js';
import { table } from './table.js';
import { bytes, count, known, span } from './units.js';

const EVERY = 15_000;
const number = (value) => known(value, count);
const nameOf = (id) => state.overview?.members.find((member) => member.id === id)?.name ?? id ?? null;

const column = (head, of, show = number) => ({ head, numeric: true, value: (item) => show(of(item)), by: of });

function clients() {
  const writes = column('Writes', (client) => client.writesPerMinute);
  return table({
    className: 'stack',
    keyOf: (client) => `${client.client} ${client.member} ${client.user} ${client.agent}`,
    order: writes,
    empty: 'No client has called in the last minute.',
    columns: [
      { head: 'Client', isHead: true, value: ({ client, user, agent }) => [client, user, agent], cell: ({ client, user = null, agent = null }) => [h('bdi', client), h('span.who', [user, agent].filter(Boolean).map((part) => h('bdi', part)))] },
      { head: 'Connected to', value: ({ member }) => nameOf(member) },
      writes,
      column('Reads', (client) => client.readsPerMinute),
      column('Calls', (client) => client.callsPerMinute),
    ],
  });
}

function folders() {
  const size = column('Size', (folder) => folder.bytes, (value) => known(value, bytes));
  return table({
    keyOf: (folder) => folder.prefix,
    order: size,
    empty: 'No folders yet. Folder sizes are counted every few minutes.',
    columns: [
      { head: 'Folder', isHead: true, value: ({ prefix }) => prefix, cell: ({ prefix }) => h('a', { href: folderLink(fromBase64(prefix)) }, keyText(fromBase64(prefix))) },
      size,
      column('Keys', (folder) => folder.keys),
      column('Writes, last minute', (folder) => folder.writesPerMinute),
    ],
  });
}

function methods() {
  const calls = column('Calls', (method) => method.callsPerMinute);
  return table({
    keyOf: (method) => method.method,
    order: calls,
    empty: 'No calls in the last minute.',
    columns: [
      { head: 'Call', isHead: true, value: ({ method }) => method },
      calls,
      column('Time, p99', (method) => method.p99Ms, (value) => known(value, span)),
    ],
  });
}

function watchers() {
  const behind = column('Behind', (watcher) => watcher.behindRevisions, (value) => known(value, (revisions) => [count(revisions), 'revisions']));
  return table({
    keyOf: (watcher) => `${watcher.client} ${watcher.member} ${watcher.prefix}`,
    order: behind,
    empty: 'All watchers keep up.',
    columns: [
      { head: 'Client', isHead: true, value: ({ client }) => client, cell: ({ client }) => h('bdi', client) },
      { head: 'Connected to', value: ({ member }) => nameOf(member) },
      { head: 'Watches', value: ({ prefix }) => prefix, cell: ({ prefix }) => keyText(fromBase64(prefix)) },
      behind,
      column('Queued', (watcher) => watcher.queuedBytes, (value) => known(value, bytes)),
    ],
  });
}

function akka() {
  const nodes = table({
    className: 'stack',
    keyOf: (node) => node.address,
    columns: [
      { head: 'Node', isHead: true, value: ({ address }) => address },
      { head: 'State', value: (node) => node.state },
      { head: 'Roles', value: ({ roles }) => roles.join(', ') },
    ],
  });
  const shards = table({
    keyOf: (shard) => `${shard.type} ${shard.node}`,
    empty: 'No sharded actors are running.',
    columns: [
      { head: 'Sharded type', isHead: true, value: ({ type }) => type },
      { head: 'Node', value: ({ node }) => node },
      column('Shards', (shard) => shard.shards),
      column('Entities', (shard) => shard.entities),
    ],
  });
  const singletons = h('ul.plain');
  const element = h('section', { hidden: true, 'aria-labelledby': 'akka' }, h('h2', { id: 'akka' }, 'Akka cluster'), nodes.element, singletons, shards.element);
  return {
    element,
    update(cluster) {
      element.hidden = !cluster;
      if (!cluster) return;
      nodes.update(cluster.nodes);
      shards.update(cluster.shards);
      list(singletons, cluster.singletons, ({ name }) => name, () => {
        const item = h('li');
        return { element: item, update: ({ name, node }) => put(item, `The singleton ${name} runs on ${node}.`) };
      });
    },
  };
}

const part = (title, view) => h('section', h('h2', title), view.element);

export function loadView() {
  const views = { clients: clients(), prefixes: folders(), methods: methods(), watchers: watchers() };
  const actors = akka();
  const note = h('p.quiet', { hidden: true });
  const tables = h('div.pairs', part('Clients, last minute', views.clients), part('Largest folders', views.prefixes), part('Calls, last minute', views.methods), part('Watchers that are behind', views.watchers));
  let asking = null;
  return {
    element: [note, tables, actors.element],
    overview: (overview) => actors.update(overview?.akka),
    show() {
      asking?.stop();
      asking = poll(async (signal) => {
        const usage = await ask('usage', {}, { signal, quiet: true });
        for (const [name, view] of Object.entries(views)) view.update(usage[name]);
        note.hidden = true;
        tables.hidden = false;
      }, EVERY, (failure) => {
        if (failure.isSilence) return;                     // the status banner already shows this
        tables.hidden = true;
        note.hidden = false;
        put(note, failure.status === 403 || failure.needsLogin ? 'Only root can see which clients and keys are busy.' : `Usage data is unavailable: ${failure.message}`);
      });
    },
    hide: () => asking.stop(),
  };
}
