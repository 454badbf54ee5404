// Users and their roles, and the switch that makes permissions count.
import { action } from './action.js';
import { call } from './api.js';
import { changeButton, fill, h } from './dom.js';
import { refreshState, state } from './state.js';
import { table } from './table.js';

const AT_ONCE = 8;

/** Asks for many things, a few at a time, in their order. */
export async function each(names, ask) {
  const found = [];
  for (let i = 0; i < names.length; i += AT_ONCE) found.push(...await Promise.all(names.slice(i, i + AT_ONCE).map(ask)));
  return found;
}

export function usersPart() {
  const problem = h('p.problem', { role: 'alert' });
  const isOn = h('p');
  const users = table({
    className: 'stack',
    keyOf: ({ name }) => name,
    empty: 'There are no users.',
    columns: [
      { head: 'User', isHead: true, value: ({ name }) => name, cell: ({ name }) => h('bdi', name) },
      { head: 'Roles', value: ({ roles }) => roles.join(', ') || 'none' },
      { head: 'Actions', value: ({ name }) => name, cell: ({ name }) => h('span.buttons', [['Give a role …', grant], ['Take a role …', revoke], ['Password …', password], ['Delete …', remove]]
        .map(([label, does]) => changeButton(label, () => does(name), { 'aria-label': `${label.replace(' …', '')}: ${name}` }))) },
    ],
  });

  async function show() {
    try {
      const { users: names = [] } = await call('auth/user/list');      // first: it fails for users who may not change anything here
      const { enabled = false } = await call('auth/status');
      fill(isOn, enabled ? 'Users are on: each call needs one, and permissions count. ' : 'Users are off: anyone who can connect can do everything. ', changeButton(enabled ? 'Turn users off …' : 'Turn users on …', () => turn(!enabled)));
      users.update(await each(names, async (name) => ({ name, roles: (await call('auth/user/get', { name })).roles ?? [] })));
      fill(problem);
    } catch (failure) {
      if (failure.status === undefined) throw failure;
      fill(problem, failure.message);
    }
  }

  /** An action after which the list is read again. */
  const change = (path, request, done) => async (values) => {
    await call(`auth/${path}`, request(values));
    show();
    refreshState();
    return done;
  };

  function turn(on) {
    action({
      title: on ? 'Turn users on?' : 'Turn users off?',
      about: [h('p', on ? 'From then on each call needs a user. There has to be a user root with the role root.' : 'From then on anyone who can connect can do everything.')],
      command: () => ['auth', on ? 'enable' : 'disable'],
      warning: on ? 'Programs that give no user are refused at once.' : 'Permissions do not count until you turn users on again.',
      submit: on ? 'Turn users on' : 'Turn users off',
      perform: change(on ? 'enable' : 'disable', () => ({}), on ? 'Users are on.' : 'Users are off.'),
    });
  }

  function add() {
    action({
      title: 'Add a user',
      fields: [
        { name: 'name', label: 'Name', required: true, autofocus: true },
        { name: 'password', label: 'Password', type: 'password', autocomplete: 'new-password', hint: 'None for a user who is known by a certificate.' },
      ],
      command: ({ name, password: secret }) => ['user', 'add', ...(secret === '' ? ['--no-password'] : []), name || 'NAME'],
      submit: 'Add',
      perform: change('user/add', ({ name, password: secret }) => ({ name, password: secret, options: { no_password: secret === '' } }), 'The user is added. Without a role he may do nothing.'),
    });
  }

  function password(name) {
    action({
      title: `New password for ${name}`,
      fields: [{ name: 'password', label: 'Password', type: 'password', required: true, autocomplete: 'new-password', autofocus: true }],
      command: () => ['user', 'passwd', name],
      submit: 'Change',
      perform: change('user/changepw', ({ password: secret }) => ({ name, password: secret }), `${name} has a new password.`),
    });
  }

  async function grant(name) {
    const { roles = [] } = await call('auth/role/list');
    action({
      title: `Give ${name} a role`,
      fields: [{ name: 'role', label: 'Role', options: [...new Set([...roles, 'root'])].map((role) => [role, role]) }],
      command: ({ role }) => ['user', 'grant-role', name, role],
      warning: ({ role }) => (role === 'root' ? `${name} will be allowed to do everything.` : null),
      submit: 'Give',
      perform: change('user/grant', ({ role }) => ({ user: name, role }), `${name} has the role.`),
    });
  }

  async function revoke(name) {
    const { roles = [] } = await call('auth/user/get', { name });
    action({
      title: `Take a role from ${name}`,
      fields: [{ name: 'role', label: 'Role', required: true, options: roles.map((role) => [role, role]) }],
      command: ({ role }) => (role ? ['user', 'revoke-role', name, role] : null),
      submit: 'Take',
      perform: change('user/revoke', ({ role }) => ({ name, role }), `${name} does not have the role any more.`),
    });
  }

  function remove(name) {
    action({
      title: `Delete the user ${name}?`,
      command: () => ['user', 'delete', name],
      warning: `Programs that log in as ${name} are refused at once.`,
      submit: 'Delete',
      perform: change('user/delete', () => ({ name }), `The user ${name} is deleted.`),
    });
  }

  const note = state.overview?.user.on && !state.overview.user.isRoot ? h('p.quiet', 'Only administrators see all of this.') : null;
  return { element: [note, isOn, problem, users.element, h('p', changeButton('Add a user …', add))], show };
}
