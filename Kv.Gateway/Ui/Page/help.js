// The list of shortcuts, with a switch to turn off single-key shortcuts, which interfere with speech input.
import { dialog } from './dialog.js';
import { h } from './dom.js';

const SWITCH = 'kv-shortcuts';

const shortcutsAreOn = () => localStorage.getItem(SWITCH) !== 'off';

const groups = [
  ['Everywhere', [['1, 2, 3', 'Cluster, Keys, Admin'], ['s, l', 'Services, Leases and locks'], ['/', 'search'], ['r', 'refresh'], ['?', 'this list'], ['Esc', 'close a dialog, leave a field']]],
  ['Tree of keys', [['↑ ↓', 'move'], ['→ ←', 'open and close a folder'], ['Enter', 'show'], ['Home, End', 'first and last']]],
  ['A key', [['e', 'edit'], ['h', 'history'], ['v', 'value'], ['n', 'new key in this folder'], ['Ctrl Enter', 'show the difference, then save']]],
  ['Charts', [['← →', 'read single values']]],
];

export function help() {
  const single = h('input', { type: 'checkbox', id: 'single', checked: shortcutsAreOn(), onchange: () => localStorage.setItem(SWITCH, single.checked ? 'on' : 'off') });
  dialog({ title: 'Keyboard', className: 'help' },
    groups.map(([title, keys]) => h('section', h('h3', title), h('dl', keys.map(([key, what]) => h('div', h('dt', key.split(/(, | )/).map((part) => (/^(, | )$/.test(part) ? part : h('kbd', part)))), h('dd', what)))))),
    h('p.field.check', single, h('label', { for: 'single' }, 'Single-key shortcuts')));
}
