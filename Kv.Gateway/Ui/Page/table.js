// Tables whose cells change in place, so that focus, selection and a screen reader's position stay.
import { fill, h, list } from './dom.js';
import { figure } from './units.js';

/**
 * A table. A column is { head, value, cell, numeric, by }: `value` gives a text, a quantity or null; `cell` may turn the item into nodes instead,
 * and is called again only when the value changes. With `by`, which gives a number, users can sort by the column. `isLong` gives it a line of its own on a phone.
 */
export function table({ caption, columns, keyOf, order = null, className = '', empty = null }) {
  let items = [];
  let ordered = order;
  const body = h('tbody');
  const heads = columns.map((column) => {
    const cell = h('th', { scope: 'col', class: column.numeric ? 'number' : null }, column.by
      ? h('button.sort', { type: 'button', onclick: () => { ordered = column; update(items); } }, column.head)
      : column.head);
    return cell;
  });
  const nothing = empty ? h('p.quiet', { hidden: true }, empty) : null;
  const grid = h('table', { class: className }, caption ? h('caption', caption) : null, h('thead', h('tr', heads)), body);
  const element = h('div.wide', grid, nothing);

  function row(first) {
    const cells = columns.map((column) => h(column.isHead ? 'th' : 'td', { scope: column.isHead ? 'row' : null, class: [column.numeric && 'number', column.isLong && 'long'].filter(Boolean).join(' ') || null, 'data-head': column.head }));
    const shown = columns.map(() => undefined);
    const line = h('tr', cells);
    return {
      element: line,
      update(item = first) {
        columns.forEach((column, i) => {
          const value = column.value(item);
          const signature = JSON.stringify(value ?? null);
          if (signature === shown[i]) return;
          shown[i] = signature;
          fill(cells[i], column.cell ? column.cell(item) : figure(value));
        });
      },
    };
  }

  function update(next) {
    items = next;
    const sorted = ordered?.by ? [...items].sort((a, b) => (ordered.by(b) ?? -1) - (ordered.by(a) ?? -1)) : items;
    columns.forEach((column, i) => {
      if (column === ordered) heads[i].setAttribute('aria-sort', 'descending');
      else heads[i].removeAttribute('aria-sort');
    });
    list(body, sorted, keyOf, row);
    if (nothing) {
      grid.hidden = items.length === 0;
      nothing.hidden = items.length > 0;
    }
  }
  return { element, update };
}
