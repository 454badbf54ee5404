// Users and their roles, and the switch for authentication.
import { action } from './action.js';
import { call } from './api.js';
import { changeButton, fill, h } from './dom.js';
import { refreshState, state } from './state.js';
import { table } from './table.js';

const AT_ONCE = 8;

/** Calls `ask` for each name, a few at a time, and returns the results in order. */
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
      { head: 'Actions', value: ({ name }) => name, cell: ({ name }) => h('span.buttons', [['Grant a role …', grant], ['Revoke a role …', revoke], ['Password …', password], ['Delete …', remove]]
        .map(([label, does]) => changeButton(label, () => does(name), { 'aria-label': `${label.replace(' …', '')}: ${name}` }))) },
    ],
  });

  async function show() {
    try {
      const { users: names = [] } = await call('auth/user/list');      // first: it fails for users who may not change anything here
      const { enabled = false } = await call('auth/status');
      fill(isOn, enabled ? 'Authentication is enabled: each call needs a user, and permissions are enforced. ' : 'Authentication is disabled: anyone who can connect can do everything. ', changeButton(enabled ? 'Disable authentication …' : 'Enable authentication …', () => turn(!enabled)));
      users.update(await each(names, async (name) => ({ name, roles: (await call('auth/user/get', { name })).roles ?? [] })));
      fill(problem);
    } catch (failure) {
      if (failure.status === undefined) throw failure;
      fill(problem, failure.message);
    }
  }

  /** Wraps an action so that the list is reloaded afterwards. */
  const change = (path, request, done) => async (values) => {
    await call(`auth/${path}`, request(values));
    show();
    refreshState();
    return done;
  };

  function turn(on) {
    action({
      title: on ? 'Enable authentication?' : 'Disable authentication?',
      about: [h('p', on ? 'From then on each call needs a user. The user root must exist and have the role root.' : 'From then on anyone who can connect can do everything.')],
      command: () => ['auth', on ? 'enable' : 'disable'],
      warning: on ? 'Clients without credentials are refused at once.' : 'Permissions are not enforced until you enable authentication again.',
      submit: on ? 'Enable authentication' : 'Disable authentication',
      perform: change(on ? 'enable' : 'disable', () => ({}), on ? 'Authentication is enabled.' : 'Authentication is disabled.'),
    });
  }

  function add() {
    action({
      title: 'Add a user',
      fields: [
        { name: 'name', label: 'Name', required: true, autofocus: true },
        { name: 'password', label: 'Password', type: 'password', autocomplete: 'new-password', hint: 'Leave empty for a user who logs in with a certificate.' },
      ],
      command: ({ name, password: secret }) => ['user', 'add', ...(secret === '' ? ['--no-password'] : []), name || 'NAME'],
      submit: 'Add',
      perform: change('user/add', ({ name, password: secret }) => ({ name, password: secret, options: { no_password: secret === '' } }), 'The user is added. A user without a role has no permissions.'),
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
      title: `Grant a role to ${name}`,
      fields: [{ name: 'role', label: 'Role', options: [...new Set([...roles, 'root'])].map((role) => [role, role]) }],
      command: ({ role }) => ['user', 'grant-role', name, role],
      warning: ({ role }) => (role === 'root' ? `${name} will be allowed to do everything.` : null),
      submit: 'Grant',
      perform: change('user/grant', ({ role }) => ({ user: name, role }), `${name} has the role.`),
    });
  }

  async function revoke(name) {
    const { roles = [] } = await call('auth/user/get', { name });
    action({
      title: `Revoke a role from ${name}`,
      fields: [{ name: 'role', label: 'Role', required: true, options: roles.map((role) => [role, role]) }],
      command: ({ role }) => (role ? ['user', 'revoke-role', name, role] : null),
      submit: 'Revoke',
      perform: change('user/revoke', ({ role }) => ({ name, role }), `${name} does not have the role any more.`),
    });
  }

  function remove(name) {
    action({
      title: `Delete the user ${name}?`,
      command: () => ['user', 'delete', name],
      warning: `Clients that log in as ${name} are refused at once.`,
      submit: 'Delete',
      perform: change('user/delete', () => ({ name }), `The user ${name} is deleted.`),
    });
  }

  const note = state.overview?.user.on && !state.overview.user.isRoot ? h('p.quiet', 'Only administrators see all of this.') : null;
  return { element: [note, isOn, problem, users.element, h('p', changeButton('Add a user …', add))], show };
}
