// Searches keys and values on the member. A search stops after a second and shows its results so far; the user can continue it.
import { ask } from './api.js';
import { folderLength, fromAddress, fromBase64, keyText, plain, toAddress, visible } from './bytes.js';
import { fill, h } from './dom.js';
import { linkTo } from './path.js';
import { count, plural } from './units.js';

const PAGE = 100;

/** The excerpt, with the match highlighted. */
function excerpt({ excerpt: text, offset }, length) {
  const end = offset + length;
  return h('span.excerpt', visible(text.slice(0, offset)), h('mark', visible(text.slice(offset, end))), visible(text.slice(end)));
}

export function searchPanel() {
  const text = h('input', { type: 'search', name: 'find', 'aria-label': 'Search keys and values', placeholder: 'Search', spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off' });
  const where = h('select', { name: 'in', 'aria-label': 'Where to search' }, h('option', { value: 'both' }, 'anywhere'), h('option', { value: 'keys' }, 'keys'), h('option', { value: 'values' }, 'values'));
  const form = h('form', { role: 'search' }, text, where, h('button', { type: 'submit' }, 'Find'));
  const summary = h('p.summary', { role: 'status' });
  const found = h('ol.found');
  const more = h('button', { type: 'button', hidden: true }, 'Continue');
  const everywhere = h('a', { hidden: true }, 'Search all keys');
  const results = h('div.results', { hidden: true }, summary, everywhere, found, more);
  let asked = null;
  let folder = '';
  let after = null;
  let scanned = 0;
  let end = new AbortController();

  form.addEventListener('submit', (event) => {
    event.preventDefault();
    if (text.value === '') location.hash = `#/keys/${folder}`;
    else location.hash = `#/keys/${folder}?${new URLSearchParams({ find: text.value, in: where.value, under: folder })}`;
  });
  text.addEventListener('search', () => {                  // the field's built-in clear button
    if (text.value === '' && asked) location.hash = `#/keys/${folder}`;
  });

  async function load(query) {
    const { signal } = end;
    more.hidden = true;
    fill(summary, 'Searching …');
    try {
      const under = query.get('under') ?? '';
      const answer = await ask('search', { text: query.get('find'), in: query.get('in') ?? 'both', prefix: under === '' ? null : fromAddress(under), after, limit: PAGE }, { signal });
      if (signal.aborted) return;
      for (const item of answer.items) {
        const key = fromBase64(item.key);
        found.append(h('li', h('a', { href: linkTo(key, query), title: plain(key) }, keyText(key), item.in === 'value' ? excerpt(item, query.get('find').length) : null)));
      }
      after = answer.next === null ? null : fromBase64(answer.next);
      scanned += answer.scanned;
      const total = found.childElementCount;
      const place = under === '' ? '' : [' below ', keyText(fromAddress(under))];
      fill(summary, total === 0 ? 'Nothing found' : `${plural(total, 'match', 'matches')}`, place, after === null ? '.' : ` in the first ${count(scanned)} keys; the search is incomplete.`);
      everywhere.hidden = under === '';
      everywhere.href = `#/keys/?${new URLSearchParams({ find: query.get('find'), in: query.get('in') ?? 'both' })}`;
      more.hidden = after === null;
    } catch (failure) {
      if (signal.aborted) return;
      fill(summary, `The search failed: ${failure.message}`);
      more.hidden = false;
    }
  }
  more.addEventListener('click', () => load(new URLSearchParams(asked)));

  /** Clears the results and restarts the search. */
  function begin() {
    end.abort();
    end = new AbortController();
    after = null;
    scanned = 0;
    fill(found);
    if (asked !== null) load(new URLSearchParams(asked));
  }

  return {
    element: [form, results],
    refresh: begin,
    focus() {
      text.focus();
      text.select();
    },
    /** Runs the search in an address; returns whether the address has one. */
    show(query, key) {
      const find = query.get('find') ?? '';
      if (query.has('find') && find === '') this.focus();
      results.hidden = find === '';
      folder = query.get('under') ?? toAddress(key.subarray(0, key.at(-1) === 0x2f ? key.length : folderLength(key)));
      text.placeholder = folder === '' ? 'Search' : 'Search this folder';
      const now = find === '' ? null : new URLSearchParams([['find', find], ['in', query.get('in') ?? 'both'], ['under', query.get('under') ?? '']]).toString();
      if (now === asked) return now !== null;
      asked = now;
      text.value = find;
      where.value = query.get('in') ?? 'both';
      begin();
      return now !== null;
    },
  };
}
