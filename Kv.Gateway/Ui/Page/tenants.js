// The Tenants view: the space and the load of each tenant. Root sees all tenants, and other users their own.
import { ask } from './api.js';
import { h, put } from './dom.js';
import { userText } from './paged.js';
import { poll } from './poll.js';
import { table } from './table.js';
import { bytes, count, known, rate, short, span } from './units.js';

const EVERY = 3000;

const column = (head, of, show = count) => ({ head, numeric: true, value: (tenant) => known(of(tenant), show), by: of });

/** The tenant's name, with a list below it. */
const named = (detailsOf) => ({
  head: 'Tenant',
  isHead: true,
  value: (tenant) => [tenant.name, detailsOf(tenant)],
  cell: (tenant) => [userText(tenant.name), h('span.who', detailsOf(tenant).map(userText))],
});

function status({ full, heldBy, usedUpShare, lockedOut, notIsolated }) {
  if (lockedOut) return [h('span.status.critical', 'locked out'), ' ', userText(lockedOut)];
  if (!full && notIsolated) return [h('span.status.warning', 'not isolated'), ' ', userText(notIsolated)];
  if (!full) return h('span.status.passing', 'ok');
  const share = usedUpShare ? ` It has used its share of the ${usedUpShare}.` : null;
  return [h('span.status.critical', 'full'), heldBy ? [' Its history is claimed by ', userText(heldBy), '.'] : share];
}

function history({ historySeconds, claimedRevision }) {
  if (historySeconds > 0) return span(historySeconds * 1000);
  return claimedRevision === null ? 'not claimed' : 'until it compacts';
}

const spaceTable = () => table({
  className: 'stack',
  keyOf: (tenant) => tenant.name,
  columns: [
    named((tenant) => [...tenant.prefixes, ...tenant.subtrees]),
    { head: 'Status', isLong: true, value: ({ full, heldBy, usedUpShare, lockedOut, notIsolated }) => [full, heldBy, usedUpShare, lockedOut, notIsolated], cell: status },
    column('Size with history', (tenant) => tenant.bytes, bytes),
    column('Quota', (tenant) => tenant.quotaBytes, (quota) => (quota === 0 ? 'none' : bytes(quota))),
    column('Keys', (tenant) => tenant.keys),
    column('Leases', (tenant) => tenant.leases),
    { head: 'History', numeric: true, value: history },
  ],
});

const loadTable = () => table({
  className: 'stack',
  keyOf: (tenant) => tenant.name,
  columns: [
    named((tenant) => tenant.users),
    column('Requests now', (tenant) => tenant.requestRate, rate),
    column('Time used now', (tenant) => tenant.timeRate, (share) => [short(share * 100), '%']),
    column('Connections', (tenant) => tenant.connections),
    column('Watchers', (tenant) => tenant.watchers),
    column('Requests', (tenant) => tenant.requests),
    column('Refusals', (tenant) => tenant.refusals),
    column('Time used', (tenant) => tenant.usedSeconds * 1000, span),
  ],
});

/** Adds the rates since the previous answer. They are unknown if a member has restarted, left or returned in between. */
function withRates(list, previous) {
  const isComparable = previous?.warnings.join() === list.warnings.join();
  const earlier = new Map(isComparable ? previous.tenants.map((tenant) => [tenant.name, tenant]) : []);
  return list.tenants.map((tenant) => {
    const before = earlier.get(tenant.name);
    const perSecond = (name) => (before?.[name] <= tenant[name] ? (tenant[name] - before[name]) / (list.at - previous.at) : null);
    return { ...tenant, requestRate: perSecond('requests'), timeRate: perSecond('usedSeconds') };
  });
}

export function tenantsView() {
  const space = spaceTable();
  const load = loadTable();
  const note = h('p.quiet', { role: 'status' });
  const tables = h('div', { hidden: true }, h('section', h('h2', 'Space'), space.element), h('section', h('h2', 'Load'), load.element));
  let previous = null;
  let asking = null;

  async function update(signal) {
    const list = { ...await ask('tenants', {}, { signal, quiet: true }), at: performance.now() / 1000 };
    space.update(list.tenants);
    load.update(withRates(list, previous));
    previous = list;
    tables.hidden = list.tenants.length === 0;
    put(note, tables.hidden ? 'There is no tenant that you may see. Root adds tenants with kvactors tenant add.' : list.warnings.join('; '));
  }

  function failed(failure) {
    tables.hidden = true;
    put(note, failure.needsLogin ? 'Log in to see your tenant.' : `The tenants are unavailable: ${failure.message}`);
  }

  return {
    element: h('div.view.lists', h('div.inner', h('h1.title', { tabindex: -1 }, 'Tenants'), note, tables)),
    title: 'Tenants',
    show() {
      asking?.stop();
      previous = null;
      asking = poll(update, EVERY, failed);
    },
    hide: () => asking.stop(),
    refresh: () => asking.now(),
  };
}
