// A live list with a search field and pages. The member filters and pages it, so the browser never holds more than one page.
import { ask } from './api.js';
import { fromBase64, keyText, visible } from './bytes.js';
import { fill, h, put } from './dom.js';
import { linkTo } from './path.js';
import { poll } from './poll.js';
import { session } from './session.js';
import { refreshState } from './state.js';
import { count } from './units.js';

const EVERY = 2000;
const PAGE = 50;
const TYPING = 200;                                        // ms after the last key press until the search starts

/** A text that a client has written. */
export const userText = (text) => h('bdi', visible(text));

/** A key of a list's response, with a link unless the member has truncated it. */
export const keyLink = ({ key, cut }) => (cut ? [keyText(fromBase64(key)), '…'] : h('a', { href: linkTo(fromBase64(key)) }, keyText(fromBase64(key))));

/**
 * The list from the endpoint `name`, drawn by the table `rows`. `label` names the search field, and `empty` is the text for a list without entries.
 * `option` is an optional checkbox, as { name, label }. show(query, parameters) takes the address's query and further parameters, which go to the endpoint and stay in the address.
 */
export function pagedList({ name, rows, label, empty, option = null }) {
  const search = h('input', { type: 'search', 'aria-label': label, placeholder: label, maxlength: 250 });
  const checkbox = option && h('input', { type: 'checkbox', onchange: () => go(0) });
  const range = h('span.quiet');
  const previous = h('button', { type: 'button', disabled: true, onclick: () => go(page - 1) }, 'Previous');
  const next = h('button', { type: 'button', disabled: true, onclick: () => go(page + 1) }, 'Next');
  const problem = h('p.problem', { role: 'status' });
  const nothing = h('p.quiet');
  let page = 0;
  let parameters = {};
  let asking = null;
  let typing = 0;

  function clear() {
    rows.update([]);
    rows.element.hidden = previous.disabled = next.disabled = true;
    put(range, '');
    put(nothing, '');
  }

  function draw({ items, total, complete }) {
    if (items.length === 0 && page > 0) return go(Math.min(page - 1, Math.max(0, Math.ceil(total / PAGE) - 1)));       // the list has shrunk
    rows.update(items);
    rows.element.hidden = items.length === 0;
    put(range, items.length === 0 ? '' : `${count(page * PAGE + 1)}–${count(page * PAGE + items.length)} of ${complete ? '' : 'at least '}${count(total)}`);
    previous.disabled = page === 0;
    next.disabled = (page + 1) * PAGE >= total;
    put(nothing, items.length > 0 ? '' : search.value || checkbox?.checked ? 'Nothing matches.' : empty);
    return put(problem, complete ? '' : 'The member stopped after a second, so the end of this list is missing.');
  }

  function failed(failure) {
    if (failure.needsLogin) {
      clear();
      const logIn = async () => await (await import('./login.js')).login() && refreshState();
      if (problem.childElementCount === 0) fill(problem, session.hasExpired ? 'Your login has expired. ' : 'This list needs a login. ', h('button', { type: 'button', onclick: logIn }, 'Log in …'));
    } else {
      put(problem, `This list is not up to date: ${failure.message}.`);
    }
  }

  function start() {
    asking?.stop();
    const query = { ...parameters, text: search.value, offset: page * PAGE, limit: PAGE, ...(checkbox?.checked ? { [option.name]: 1 } : {}) };
    asking = poll(async (signal) => {
      const answer = await ask(name, query, { signal, quiet: true });
      if (!signal.aborted) draw(answer);
    }, EVERY, failed);
  }

  /** Opens a page of the current search, and notes both in the address. */
  function go(wanted) {
    clearTimeout(typing);
    page = wanted;
    const query = new URLSearchParams([...Object.entries(parameters), ['find', search.value], ['page', page > 0 ? page + 1 : ''], [option?.name, checkbox?.checked ? 1 : '']].filter(([, value]) => value !== '')).toString();
    history.replaceState(null, '', location.hash.split('?')[0] + (query === '' ? '' : `?${query}`));
    start();
  }

  search.addEventListener('input', () => {
    clearTimeout(typing);
    typing = setTimeout(go, TYPING, 0);
  });
  return {
    element: h('div', h('div.finder', search, checkbox && h('label', checkbox, option.label), h('div.pager', range, previous, next)), problem, nothing, rows.element),
    show(query, more = {}) {
      parameters = more;
      search.value = query.get('find') ?? '';
      if (checkbox) checkbox.checked = query.has(option.name);
      page = Math.min(1e7, Math.max(0, (Number.parseInt(query.get('page'), 10) || 1) - 1));
      clear();
      start();
    },
    hide() {
      clearTimeout(typing);
      asking?.stop();
    },
    refresh: () => asking?.now(),
    /** Handles a shortcut. */
    key(key) {
      if (key === '/') search.focus();
      return key === '/';
    },
  };
}
