// The Cluster view: a one-sentence status, then the members, charts of up to an hour, and the sources of load.
import { ask } from './api.js';
import { chart, emptyLead } from './charts.js';
import { commandLine, fill, h, list, put } from './dom.js';
import { poll } from './poll.js';
import { state, stateText, watchState } from './state.js';
import { table } from './table.js';
import { ago, bytes, clock, count, figure, known, rate, span, text } from './units.js';

const FIGURES_EVERY = 10_000;

/** A column of times, labelled as slow while the member has one of the given findings. */
function times(head, field, ids) {
  const isSlow = ({ id, name }) => state.overview.findings.some((finding) => ids.includes(finding.id) && [id, name].includes(finding.member));
  return {
    head,
    numeric: true,
    isLong: true,
    value: (member) => [member[field], isSlow(member)],
    cell(member) {
      const time = figure(known(member[field], span));
      return isSlow(member) ? h('strong.late', 'slow: ', time) : time;
    },
  };
}

// A replica that is cut off cannot know how many entries it lacks, so its lag is a time.
const behind = (member) => (member.replica ? known(member.lagMs, span) : known(member.lag, (entries) => [count(entries), entries === 1 ? 'entry' : 'entries']));

const memberTable = () => table({
  className: 'stack members',
  keyOf: (member) => member.id,
  columns: [
    { head: 'Member', isHead: true, value: (member) => [member.name, member.id === state.overview.servedBy], cell: (member) => [h('strong', member.name || member.id), member.id === state.overview.servedBy ? h('span.quiet', ' serves this page') : null] },
    { head: 'State', value: (member) => member.state, cell: (member) => h(`span.state.${member.state}`, stateText(member)) },
    times('Disk sync, p99 in a minute', 'syncP99Ms', ['disk-slow']),
    times('Round trip, worst in a minute', 'roundTripMs', ['member-slow', 'link-slow']),
    { head: 'Behind', numeric: true, value: behind },
    { head: 'Disk free', numeric: true, value: (member) => known(member.diskFreeBytes, bytes) },
    { head: 'Data', numeric: true, value: (member) => known(member.dbBytes, bytes) },
    { head: 'Memory', numeric: true, value: (member) => known(member.residentBytes, bytes) },
    { head: 'Up for', numeric: true, value: (member) => known(member.startedAt, (at) => span(Math.max(1000, state.now - at))) },
    { head: 'Version', isLong: true, value: ({ version }) => version, cell: ({ version }) => (version ? h('span', { title: version }, version.replace(/(\+[0-9a-f]{7})[0-9a-f]+$/, '$1')) : figure(null)) },
  ],
});

function banner() {
  const headline = h('h1', { tabindex: -1 });
  const leads = h('p.leads');
  const todo = h('p.todo');
  const command = h('div');
  const others = h('ul.others');
  const facts = h('p.facts');
  const element = h('header.verdict', h('div.inner', h('div', { role: 'status' }, headline, leads, todo), command, others, facts));
  let shownCommand;
  return {
    element,
    update() {
      const { overview, verdict: said } = state;
      element.dataset.level = said.level;
      put(headline, said.headline);
      put(leads, said.leads ?? '');
      put(todo, said.todo ?? '');
      if (said.command !== shownCommand) fill(command, said.command ? commandLine(said.command) : []);
      shownCommand = said.command;
      list(others, said.others, (one) => JSON.stringify(one), (one) => ({ element: h('li', h('strong', one.what), ' ', one.todo, one.command ? commandLine(one.command) : null) }));
      if (!overview) return;
      list(facts, factsOf(overview), ([name]) => name, ([, , href]) => {
        const fact = href ? h('a', { href }) : h('span');
        return { element: fact, update: ([, words]) => put(fact, words) };
      });
    },
  };
}

/** The small line below the status, as [name, text, address]. */
function factsOf({ revision, term, quota, backup, continuousBackup }) {
  const store = `${text(bytes(quota.used))}${quota.bytes ? ` of ${text(bytes(quota.bytes))}` : ''} used`;
  const saved = [];                                        // neither kind is sent before a login
  if (backup) saved.push(['backup', backup.at === null ? 'no backup yet' : `backup ${ago(backup.at, state.now)}`]);
  if (continuousBackup) {
    saved.push(['continuous', continuousBackup.at === null ? 'no continuous backup yet' : `newest uploaded write ${ago(continuousBackup.at, state.now)}`, '#/admin/data']);
    const { verified } = continuousBackup;
    saved.push(['verified', verified ? `verified up to revision ${count(verified.revision)}` : 'nothing verified', '#/admin/data']);
  }
  if (backup === null && !continuousBackup) saved.push(['none', 'no backups are set up', '#/admin/data']);
  const heard = state.silentSince === null ? [] : [['heard', `last heard at ${clock(state.at)}`]];
  return [['revision', `revision ${count(revision)}`], ['term', `term ${count(term)}`], ['store', store], ...saved, ...heard];
}

function charts() {
  const all = [
    ['writes', chart({ title: 'Writes', show: rate, isSum: true })],
    ['reads', chart({ title: 'Reads', show: rate, isSum: true })],
    ['syncP99Ms', chart({ title: 'Disk sync, p99 of each 10 s', show: span, isSum: false })],
    ['dbBytes', chart({ title: 'Data', show: bytes, isSum: false, thousand: 1024 })],
  ];
  return {
    element: h('div.charts', all.map(([, one]) => one.element)),
    update(figures) {
      const members = (state.overview?.members ?? []).map(({ id, name }) => [name, figures.members.find((member) => member.id === id)]).filter(([, member]) => member);
      if (members.length === 0) return;
      const skipped = emptyLead(members.flatMap(([, values]) => all.map(([name]) => values[name] ?? [])));
      const from = figures.from + (skipped + 1) * figures.everyMs;                           // a sample is taken at the end of its interval
      for (const [name, one] of all) one.update({ from, everyMs: figures.everyMs, series: members.map(([member, values]) => ({ name: member, values: values[name]?.slice(skipped) ?? [] })) });
    },
  };
}

export function clusterView() {
  const top = banner();
  const members = memberTable();
  const hour = charts();
  const more = h('div.more');
  const element = h('div.view.cluster', top.element, h('div.inner',
    h('section', { 'aria-labelledby': 'members' }, h('h2', { id: 'members' }, 'Members'), members.element),
    h('section', { 'aria-labelledby': 'hour' }, h('h2', { id: 'hour' }, 'Metrics'), hour.element),
    more));
  let figures = null;
  let load = null;
  let isShown = false;
  let last = null;                                         // the latest response with the last hour's metrics

  function nameWindow() {
    const { level, headline } = state.verdict;
    document.title = `${{ good: '', wait: '' }[level] ?? '! '}${headline.replace(/\.$/, '')} – KvActors`;
  }

  watchState(() => {
    top.update();
    if (isShown) nameWindow();
    if (state.overview) members.update(state.overview.members);
    if (last) hour.update(last);                           // the overview supplies the members' names and order
    load?.overview(state.overview);
  });
  return {
    element,
    title: null,
    show() {
      isShown = true;
      nameWindow();
      figures?.stop();
      figures = poll(async (signal) => {
        last = await ask('figures', {}, { signal, quiet: true });
        hour.update(last);
        if (load === null) {
          const { loadView } = await import('./load.js');
          if (signal.aborted) return;
          load = loadView();
          fill(more, load.element);
          load.overview(state.overview);
          load.show();
        }
      }, FIGURES_EVERY);
      load?.show();
    },
    hide() {
      isShown = false;
      figures.stop();
      load?.hide();
    },
  };
}
