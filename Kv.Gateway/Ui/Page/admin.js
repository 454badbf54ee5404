// The Admin view: operations on the cluster. Each tab has its own address and is loaded on demand.
import { fill, h } from './dom.js';

const parts = {
  members: ['Members', async () => (await import('./members.js')).membersPart()],
  data: ['Data', async () => (await import('./data.js')).dataPart()],
  users: ['Users', async () => (await import('./users.js')).usersPart()],
  roles: ['Roles', async () => (await import('./roles.js')).rolesPart()],
};

export function adminView() {
  const links = Object.fromEntries(Object.entries(parts).map(([name, [label]]) => [name, h('a', { href: `#/admin/${name}` }, label)]));
  const room = h('div.part');
  const title = h('h1.aside', { tabindex: -1 });
  const element = h('div.view.admin', h('div.inner', h('nav.tabs', { 'aria-label': 'Admin' }, Object.values(links)), title, room));
  const made = {};
  let current = null;
  return {
    element,
    title: 'Admin',
    async show(path) {
      const name = Object.hasOwn(parts, path) ? path : 'members';
      for (const [one, link] of Object.entries(links)) {
        if (one === name) link.setAttribute('aria-current', 'page');
        else link.removeAttribute('aria-current');
      }
      fill(title, parts[name][0]);
      const part = made[name] ??= await parts[name][1]();
      if (current !== part) current?.hide?.();
      current = part;
      fill(room, part.element);
      part.show();
    },
    hide: () => current?.hide?.(),
    refresh: () => current?.show(),
  };
}
