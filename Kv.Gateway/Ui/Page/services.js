// The Services view: the services of Consul's catalog and of Kv.Client's discovery, and each service's instances with their checks.
import { fill, h } from './dom.js';
import { keyLink, pagedList, userText } from './paged.js';
import { table } from './table.js';
import { count } from './units.js';

const STATUSES = ['critical', 'warning', 'maintenance', 'invalid', 'passing'];
const FAILING = { name: 'failing', label: 'Only with problems' };

/** A status as a label. A client can store any text as a status, so only known ones become a class. */
const status = (name, number = null) => h(STATUSES.includes(name) ? `span.status.${name}` : 'span.status', number === null ? null : `${count(number)} `, userText(name));

const spaced = (parts, between = ' ') => parts.flatMap((part, i) => (i === 0 ? [part] : [between, part]));
const tags = { head: 'Tags', isLong: true, value: (row) => [row.tags, row.moreTags], cell: (row) => spaced([...row.tags.map(userText), ...(row.moreTags ? ['…'] : [])], ', ') };

const serviceTable = () => table({
  className: 'stack',
  keyOf: (service) => service.name,
  columns: [
    { head: 'Service', isHead: true, value: ({ name }) => name, cell: ({ name }) => h('a', { href: `#/services/?${new URLSearchParams({ service: name })}` }, userText(name)) },
    { head: 'Instances', numeric: true, value: ({ instances }) => count(instances) },
    { head: 'Health', isLong: true, value: (service) => STATUSES.map((name) => service[name]), cell: (service) => spaced(STATUSES.filter((name) => service[name] > 0).map((name) => status(name, service[name]))) },
    tags,
  ],
});

function checks({ checks: all, checkCount, record }) {
  if (record) return ['The record ', keyLink(record), ' is malformed or has no node, so Consul\'s API and DNS leave it out.'];
  if (all.length === 0) return h('span.quiet', 'none');
  const line = (check) => h('li', status(check.status), ' ', userText(check.name || check.id), h('span.quiet', [check.type && [' · ', userText(check.type)], check.ofNode ? ' · of the node' : null]), check.output ? h('pre.output', userText(check.output)) : null);
  return [h('ul.plain', all.map(line)), checkCount > all.length ? h('p.quiet', `and ${count(checkCount - all.length)} more`) : null];
}

const addressOf = ({ address, port }) => (address === null ? '' : port === 0 ? address : address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`);

const instanceTable = () => table({
  className: 'stack',
  keyOf: (instance) => JSON.stringify([instance.node, instance.id, instance.record]),
  columns: [
    { head: 'Instance', isHead: true, value: ({ id, node }) => [id, node], cell: ({ id, node }) => (id === null ? h('span.quiet', 'not known') : [userText(id), h('span.who', 'on ', userText(node))]) },
    { head: 'Status', isLong: true, value: (instance) => instance.status, cell: (instance) => status(instance.status) },
    { head: 'Address', isLong: true, value: addressOf, cell: (instance) => (instance.address === null ? null : h('span.key', userText(addressOf(instance)))) },
    tags,
    { head: 'Checks', isLong: true, value: (instance) => [instance.checks, instance.checkCount], cell: checks },
  ],
});

export function servicesView() {
  const services = pagedList({
    name: 'services', rows: serviceTable(), label: 'Search names and tags', option: FAILING,
    empty: 'There is no service that you may read. Services register through Consul\'s API (--enable-consul) or through Kv.Client.',
  });
  const instances = pagedList({ name: 'instances', rows: instanceTable(), label: 'Search ids, nodes, addresses and tags', option: FAILING, empty: 'This service has no instance that you may read.' });
  const room = h('div.inner');
  let current = null;
  let service = null;
  return {
    element: h('div.view.lists', room),
    get title() { return service ?? 'Services'; },
    show(path, query) {
      service = query.get('service') || null;
      current?.hide();
      current = service === null ? services : instances;
      const heading = h('h1.title', { tabindex: -1 }, userText(service ?? 'Services'));
      fill(room, service === null ? null : h('p.up', h('a', { href: '#/services/' }, 'All services')), heading, current.element);
      heading.focus({ preventScroll: true });
      current.show(query, service === null ? {} : { service });
    },
    hide: () => current?.hide(),
    refresh: () => current?.refresh(),
    key: (key) => current?.key(key),
  };
}
