// The versions of a key that have not been compacted, each with a diff against the previous version.
import { ask } from './api.js';
import { authorText, sourcesText } from './authors.js';
import { fromBase64 } from './bytes.js';
import { diffView } from './diff.js';
import { changeButton, fill, h } from './dom.js';
import { linkTo } from './path.js';
import { state } from './state.js';
import { ago, bytes, count, moment, text } from './units.js';
import { valueView } from './value.js';

const EMPTY = new Uint8Array(0);

/** A version's whole value; the history response truncates long values. */
async function valueOf(key, version) {
  if (version.deleted) return EMPTY;
  if (!version.cut) return fromBase64(version.value ?? '');
  return fromBase64((await ask('key', { key, revision: version.revision })).value);
}

const timeOf = (version) => (version.at === null ? 'time unknown' : `${moment(version.at, state.now)}, ${ago(version.at, state.now)}`);

/** The history as { element, show }. `show` opens the diff of a revision, by default the newest. */
export function historyView(key, { restore }) {
  const found = h('ol.versions');
  const more = h('button', { type: 'button', hidden: true }, 'Older versions');
  const end = h('p.quiet');
  const sources = h('p.hint');
  const detail = h('div.content', { 'aria-live': 'polite' });
  let versions = [];
  let next = null;
  let chosen = null;
  let isComplete = false;
  let hasAuthors = false;

  async function choose(version) {
    chosen = version;
    const place = versions.indexOf(version);
    if (place === versions.length - 1 && next !== null) await load();
    mark();
    const before = versions[place + 1];
    try {
      const [value, old] = await Promise.all([valueOf(key, version), before ? valueOf(key, before) : EMPTY]);
      if (chosen !== version) return;
      const back = version.deleted || place === 0 ? null : changeButton('Edit with this value', () => restore(value));
      const title = h('h2', version.deleted ? 'Deleted' : before && !before.deleted ? 'Changed' : before || isComplete ? 'Created' : 'Oldest remaining version,', ` at revision ${count(version.revision)}`);
      const difference = version.deleted || (before && !before.deleted) ? diffView(old, value) : valueView({ key, value });
      fill(detail, h('div.headline', title, back), difference);
    } catch (failure) {
      if (failure.status === undefined) throw failure;
      if (chosen === version) fill(detail, h('p.problem', failure.message));
    }
  }

  function mark() {
    for (const link of found.querySelectorAll('a')) {
      if (Number(link.dataset.revision) === chosen?.revision) link.setAttribute('aria-current', 'true');
      else link.removeAttribute('aria-current');
    }
  }

  function entry(version, before) {
    const what = version.deleted ? 'deleted' : `${before === undefined && next === null && !isComplete ? 'oldest remaining' : before === undefined || before.deleted ? 'created' : 'changed'}, ${text(bytes(version.size))}`;
    return h('li', h('a', { href: linkTo(key, { history: version.revision }), 'data-revision': version.revision }, h('span.when', timeOf(version)), h('span.quiet', `${what} · revision ${count(version.revision)}`), hasAuthors ? h('span.quiet.by', version.by ? ['by ', authorText(version.by)] : 'author not known') : null));
  }

  async function load() {
    const page = await ask('history', { key, before: next });
    versions = [...versions, ...page.versions];
    [next, isComplete] = [page.next, page.complete];
    hasAuthors ||= page.audit.on.length > 0;
    fill(sources, versions.some((version) => version.by === null) ? sourcesText(page.audit) : null);
    fill(found, versions.map((version, i) => entry(version, versions[i + 1])));
    mark();
    more.hidden = next === null;
    fill(end, next !== null ? null
      : versions.length === 0 ? `There is no history${page.complete ? ': no such key has existed' : `. Compactions remove it; the last one was at revision ${count(page.compactRevision)}`}.`
      : page.complete ? 'This is the whole history.' : `Older versions were removed by a compaction at revision ${count(page.compactRevision)}.`);
  }

  async function show(revision) {
    try {
      if (versions.length === 0) await load();
      const wanted = revision ? Number(revision) : versions[0]?.revision;
      while (revision && next !== null && versions.at(-1).revision > wanted) await load();
      const version = versions.find((one) => one.revision === wanted);
      if (version) await choose(version);
      else if (revision) fill(detail, h('p', `Revision ${count(wanted)} is not in the history of this key.`));
    } catch (failure) {
      if (failure.status === undefined) throw failure;
      fill(detail, h('p.problem', { role: 'alert' }, failure.message));
    }
  }
  more.addEventListener('click', load);
  return { element: h('div.history', h('div', found, more, end, sources), detail), show };
}
