// Roles and their permissions.
import { action } from './action.js';
import { call } from './api.js';
import { equal, fromBase64, keyText, prefixEnd, toBase64, utf8 } from './bytes.js';
import { changeButton, fill, h } from './dom.js';
import { table } from './table.js';
import { each } from './users.js';

const ZERO = new Uint8Array(1);
const EMPTY = new Uint8Array(0);
const words = { READ: 'read', WRITE: 'write', READWRITE: 'read and write' };

/** What etcd's key and range_end stand for: { kind: 'key' | 'prefix' | 'from' | 'range' | 'all' }. */
function scopeOf({ key = '', range_end: end = '' }) {
  const [from, to] = [fromBase64(key), fromBase64(end)];
  if (to.length === 0) return { kind: 'key', from, to };
  if (equal(to, ZERO)) return { kind: from.length === 0 || equal(from, ZERO) ? 'all' : 'from', from, to };
  return { kind: equal(prefixEnd(from), to) ? 'prefix' : 'range', from, to };
}

function scopeText({ kind, from, to }) {
  if (kind === 'all') return 'all keys';
  if (kind === 'prefix') return ['all below ', keyText(from)];
  if (kind === 'from') return ['all from ', keyText(from), ' on'];
  return kind === 'range' ? [keyText(from), ' up to ', keyText(to)] : ['only ', keyText(from)];
}

/** The etcdctl arguments for the same keys. */
function scopeWords({ kind, from, to }, before) {
  if (kind === 'all') return ['--prefix', ...before, ''];
  if (kind === 'prefix') return ['--prefix', '--', ...before, from];
  if (kind === 'from') return ['--from-key', '--', ...before, from];
  return ['--', ...before, from, ...(kind === 'range' ? [to] : [])];
}

export function rolesPart() {
  const problem = h('p.problem', { role: 'alert' });
  const roles = table({
    className: 'stack',
    keyOf: ({ name }) => name,
    empty: 'There are no roles.',
    columns: [
      { head: 'Role', isHead: true, value: ({ name }) => name, cell: ({ name }) => h('bdi', name) },
      { head: 'Permissions', value: ({ perm }) => perm, cell: ({ name, perm }) => (name === 'root' ? 'everything' : perm.length === 0 ? 'nothing' : h('ul.plain', perm.map((one) => permission(name, one)))) },
      { head: 'Actions', value: ({ name }) => name, cell: ({ name }) => h('span.buttons', button('Grant …', () => grant(name), name), button('Delete …', () => remove(name), name)) },
    ],
  });

  function button(label, does, name) {
    return changeButton(label, does, { 'aria-label': `${label.replace(' …', '')}: ${name}` });
  }

  function permission(name, one) {
    const scope = scopeOf(one);
    return h('li', `${words[one.permType ?? 'READ']} `, scopeText(scope), ' ', changeButton('Revoke …', () => revoke(name, scope), { class: 'change plain' }));
  }

  async function show() {
    try {
      const { roles: names = [] } = await call('auth/role/list');
      roles.update(await each(names, async (name) => ({ name, perm: (await call('auth/role/get', { role: name })).perm ?? [] })));
      fill(problem);
    } catch (failure) {
      if (failure.status === undefined) throw failure;
      fill(problem, failure.message);
    }
  }

  const change = (path, request, done) => async (values) => {
    await call(`auth/role/${path}`, request(values));
    show();
    return done;
  };

  function grant(name) {
    const asked = ({ scope, key }) => (scope === 'all' ? { kind: 'all', from: ZERO, to: ZERO } : scope === 'prefix' ? { kind: 'prefix', from: utf8(key), to: prefixEnd(utf8(key)) } : { kind: 'key', from: utf8(key), to: EMPTY });
    action({
      title: `Grant a permission to ${name}`,
      fields: [
        { name: 'type', label: 'Access', options: Object.entries(words).reverse(), value: 'READWRITE' },
        { name: 'scope', label: 'Which keys', options: [['prefix', 'all that begin with'], ['key', 'only the key'], ['all', 'all keys']], value: 'prefix' },
        { name: 'key', label: 'Key', placeholder: 'app/' },
      ],
      command: (values) => (values.key === '' && values.scope !== 'all' ? null : ['role', 'grant-permission', ...scopeWords(asked(values), [name, values.type.toLowerCase()])]),
      submit: 'Grant',
      perform: change('grant', (values) => {
        const { from, to } = asked(values);
        return { name, perm: { permType: values.type, key: toBase64(from), range_end: toBase64(to) } };
      }, `The permission was granted to ${name}.`),
    });
  }

  function revoke(name, scope) {
    action({
      title: `Revoke this permission from ${name}?`,
      about: [h('p', scopeText(scope))],
      command: () => ['role', 'revoke-permission', ...scopeWords(scope, [name])],
      warning: 'Users with this role lose this permission at once.',
      submit: 'Revoke',
      perform: change('revoke', () => ({ role: name, key: toBase64(scope.from), range_end: toBase64(scope.to) }), `The permission was revoked from ${name}.`),
    });
  }

  function add() {
    action({
      title: 'Add a role',
      fields: [{ name: 'name', label: 'Name', required: true, autofocus: true }],
      command: ({ name }) => ['role', 'add', name || 'NAME'],
      submit: 'Add',
      perform: change('add', ({ name }) => ({ name }), 'The role is added. It has no permissions yet.'),
    });
  }

  function remove(name) {
    action({
      title: `Delete the role ${name}?`,
      command: () => ['role', 'delete', name],
      warning: 'Its users lose its permissions at once.',
      submit: 'Delete',
      perform: change('delete', () => ({ role: name }), `The role ${name} is deleted.`),
    });
  }

  return { element: [problem, roles.element, h('p', changeButton('Add a role …', add))], show };
}
