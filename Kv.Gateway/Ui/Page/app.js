// The frame around the views: routing, the top bar, shortcuts. Views other than the first are loaded on demand.
import { endToken, onLoginNeeded } from './api.js';
import { clusterView } from './cluster.js';
import { fill, h, put } from './dom.js';
import { say } from './notice.js';
import { drafts, session } from './session.js';
import { refreshState, setEditing, startState, state, watchState } from './state.js';

const main = document.getElementById('main');
const views = new Map();
const makers = {
  '': async () => clusterView,
  keys: async () => (await import('./keys.js')).keysView,
  services: async () => (await import('./services.js')).servicesView,
  locks: async () => (await import('./locks.js')).locksView,
  zookeeper: async () => (await import('./zookeeper.js')).zookeeperView,
  tenants: async () => (await import('./tenants.js')).tenantsView,
  admin: async () => (await import('./admin.js')).adminView,
};
let current = null;

/** Splits an address such as #/keys/app/a?at=1 into view, path and query. #/care/ is the former address of #/admin/. */
function route() {
  const [, given, path, query] = /^#\/?([^/?]*)\/?([^?]*)\??(.*)$/.exec(location.hash || '#/') ?? [null, '', '', ''];
  const name = given === 'care' ? 'admin' : given;
  return { name: Object.hasOwn(makers, name) ? name : '', path, query: new URLSearchParams(query) };
}

async function open() {
  const { name, path, query } = route();
  let view = views.get(name);
  if (view === undefined) {
    try {
      view = (await makers[name]())();
    } catch (failure) {
      console.error(failure);
      say('This view could not be loaded: the member does not answer. Try again.');
      return;
    }
    if (route().name !== name) return;                     // the user has navigated elsewhere meanwhile
    if (views.has(name)) view = views.get(name);
    views.set(name, view);
  }
  const before = current;
  if (view !== before) {
    if (before !== null) {
      before.hide();
      before.scroll = window.scrollY;
    }
    current = view;
    for (const link of document.querySelectorAll('nav [data-view]')) {
      if (link.dataset.view === name) link.setAttribute('aria-current', 'page');
      else link.removeAttribute('aria-current');
    }
    main.replaceChildren(view.element);
  }
  view.show(path, query);
  if (before !== null && before !== view) {
    (main.querySelector('h1') ?? main).focus({ preventScroll: true });
    window.scrollTo(0, view.scroll ?? 0);
  }
  if (view.title !== null) document.title = `${view.title} – KvActors`;
}

function tools() {
  const trouble = h('a.trouble', { href: '#/', hidden: true });
  const host = h('span.host', { title: 'The member that serves this page' });
  const edit = h('input', { type: 'checkbox', role: 'switch', id: 'editing', onchange: () => setEditing(edit.checked) });
  const editing = h('span.switch', edit, h('label', { for: 'editing' }, 'Editing'));
  const user = h('button.plain', { type: 'button', hidden: true });
  user.addEventListener('click', async () => {
    if (state.overview?.user.name && session.token) {
      if (drafts.size === 0 || confirm('Log out, and discard the text that you have not saved?')) session.logOut(endToken);
    } else if (await (await import('./login.js')).login()) {
      say('You are logged in.');
      refreshState();
    }
  });
  const help = h('button.plain.round', { type: 'button', 'aria-label': 'Keyboard shortcuts', onclick: async () => (await import('./help.js')).help() }, '?');
  fill(document.getElementById('tools'), h('span', { role: 'status' }, trouble), host, editing, user, help);
  watchState(() => {
    const { overview, silentSince, verdict } = state;
    trouble.hidden = ['good', 'wait'].includes(verdict.level);
    trouble.dataset.level = verdict.level;
    put(trouble, verdict.headline);
    put(host, state.host && silentSince === null ? `served by ${state.host.name}` : '');
    document.querySelector('[data-view=zookeeper]').hidden = !overview?.nodeTree;
    document.querySelector('[data-view=tenants]').hidden = !overview?.tenants;
    editing.hidden = !state.canWrite;
    edit.checked = state.isEditing;
    document.documentElement.classList.toggle('editing', state.isEditing);
    const { on = false, name = null } = overview?.user ?? {};
    user.hidden = !on;
    put(user, name === null ? 'Log in' : session.token ? `Log out ${name}` : name);
  });
}

/** Whether a key press goes to an input field. */
const isTyping = (target) => target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName);

/** Handles a global shortcut; returns false if the key has none. */
function shortcut(key) {
  const address = { 1: '#/', 2: '#/keys/', 3: '#/admin/', s: '#/services/', l: '#/locks/' }[key];
  if (address) location.hash = address;
  else if (key === '?') import('./help.js').then(({ help }) => help());
  else if (key === 'r') {
    refreshState();
    current?.refresh?.();
  } else if (current?.key?.(key)) return true;
  else if (key === '/') location.hash = '#/keys/?find=';
  else return false;
  return true;
}

document.addEventListener('keydown', (event) => {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]')) return;
  if (isTyping(event.target)) {
    if (event.key === 'Escape') event.target.blur();
  } else if (event.key.length === 1 && localStorage.getItem('kv-shortcuts') !== 'off' && shortcut(event.key)) {
    event.preventDefault();
  }
});

onLoginNeeded(async (failure) => (await import('./login.js')).login(failure));
document.getElementById('skip').addEventListener('click', () => main.focus());
window.addEventListener('hashchange', open);
tools();
open();
startState();
if (session.logoutFailure) say(`This page has logged out, but the login may stay valid until it expires: ${session.logoutFailure}.`);
