// Compacts the history, downloads a snapshot, disarms alarms, and shows the backup status.
import { action } from './action.js';
import { ask, call, decimal, Failure, stream } from './api.js';
import { fromBase64 } from './bytes.js';
import { changeButton, commandLine, h, list, put, save } from './dom.js';
import { refreshState, state, watchState } from './state.js';
import { ago, bytes, count, span, text } from './units.js';

const MINUTE = 60_000;
const PART = 16 * 2 ** 20;                                 // bytes after which buffered data becomes a Blob, which the browser may keep on disk

/** The revisions of the given numbers of minutes ago, where the member has recorded them. */
async function pastRevisions(minutes) {
  const found = await Promise.all(minutes.map((ago) => ask('revision', { at: Math.round(state.now - ago * MINUTE) }).catch(() => null)));
  return new Map(minutes.map((ago, i) => [String(ago), found[i]?.revision]).filter(([, revision]) => revision > state.overview.compactRevision));
}

async function compact() {
  const past = await pastRevisions([10, 60]);
  const { revision, compactRevision } = state.overview;
  const revisionOf = (keep) => String(past.get(keep) ?? revision);
  const wanted = ({ from }) => Number(from);
  const options = [...(past.has('60') ? [['60', 'the history of the last hour']] : []), ...(past.has('10') ? [['10', 'the history of the last 10 minutes']] : []), ['', 'no history'], ['from', 'the history from this revision on:']];
  const { body } = action({
    title: 'Compact the history',
    about: [h('p', `All keys stay. Their old versions are removed, which frees space. The last compaction was at revision ${count(compactRevision)}, and the newest revision is ${count(revision)}.`)],
    fields: [
      { name: 'keep', label: 'Keep', options },
      { name: 'from', label: 'Revision', type: 'number', min: 1, required: true, value: revisionOf(options[0][0]) },
    ],
    command: (values) => ['compaction', String(wanted(values))],
    warning: 'This cannot be undone. Watchers that are further behind have to restart.',
    submit: 'Compact',
    async perform(values) {
      await call('kv/compaction', { revision: wanted(values) });
      refreshState();
      return `The history before revision ${count(wanted(values))} was removed.`;
    },
  });

  // Only the revision counts. Each field follows the other, so the two never disagree.
  const { keep, from } = body.querySelector('form').elements;
  keep.addEventListener('input', () => { if (keep.value !== 'from') from.value = revisionOf(keep.value); });
  from.addEventListener('input', () => { keep.value = 'from'; });
}

/** Reads a snapshot as `etcdctl snapshot save` does. The stream must end with its checksum, so a truncated file is never saved. */
async function download(progress) {
  const parts = [];
  let waiting = [];
  let size = 0;
  let held = 0;
  let left = null;
  for await (const { blob, remaining_bytes: remaining } of stream('maintenance/snapshot', {})) {
    const piece = fromBase64(blob ?? '');
    waiting.push(piece);
    size += piece.length;
    held += piece.length;
    left = Number(remaining ?? 0);
    if (held >= PART) {
      parts.push(new Blob(waiting));
      [waiting, held] = [[], 0];
      progress(`${text(bytes(size))} of ${text(bytes(size + left))}`);
    }
  }
  if (left !== 0 || size % 512 !== 32) throw new Failure('The snapshot ended too early. Nothing is saved.', 0);
  return new Blob([...parts, ...waiting], { type: 'application/octet-stream' });
}

function snapshot() {
  const name = `kvactors-${state.overview.revision}.db`;
  action({
    title: 'Download a snapshot',
    about: [h('p', `All data of this member, about ${text(bytes(state.host?.dbBytes ?? 0))}, in the format of etcdctl. A new cluster can start from the file (--restore-from).`)],
    command: () => ['snapshot', 'save', name],
    submit: 'Download',
    isChange: false,
    async perform(_, progress) {
      progress('The member is preparing the snapshot …');
      const file = await download(progress);
      save(name, file);
      return `${name} is saved: ${text(bytes(file.size))}.`;
    },
  });
}

function disarm({ member, name }) {
  action({
    title: `Disarm ${name}?`,
    about: [h('p', 'Writes work again. If the cause is still there, the alarm comes back.')],
    command: () => ['alarm', 'disarm'],
    submit: 'Disarm',
    async perform() {
      await call('maintenance/alarm', { action: 'DEACTIVATE', memberID: decimal(member), alarm: name });
      refreshState();
      return `The alarm ${name} is disarmed.`;
    },
  });
}

function backupText(backup) {
  if (backup === undefined) return 'Log in to see the backups.';
  if (backup === null) return 'No backups are set up. To schedule backups, start each member with an existing backup directory:';
  const revision = backup.revision ? ` has revision ${count(backup.revision)} and` : '';
  const file = backup.file ? `: ${backup.file}` : '';
  const newest = backup.at === null ? 'There is no backup yet.' : `The newest verified backup${revision} was written ${ago(backup.at, state.now)}${file}.`;
  const kept = backup.notDeleted ? ` Outdated backups are not deleted: ${backup.notDeleted}` : '';
  const failure = backup.error ? ` The last attempt failed: ${backup.error}` : '';
  return `${newest}${kept}${failure}`;
}

function verifiedText({ verified, notDeleted, disagreement }) {
  const point = verified
    ? `The newest point that was read back and verified is revision ${count(verified.revision)}, written ${ago(verified.at, state.now)}. It had all writes ${text(span(verified.ageMs))} ago.`
    : 'No point has been read back and verified.';
  const kept = notDeleted ? ` Expired objects are not deleted: ${notDeleted}` : '';
  const differs = disagreement ? ` The members disagree. ${disagreement}` : '';
  return `${point}${kept}${differs}`;
}

function continuousText({ continuousBackup: { at, lagMs, location, member, error }, members }) {
  const newest = at === null ? 'Nothing can be restored from it yet.' : `The newest uploaded write was made ${ago(at, state.now)}.`;
  const lag = lagMs > 0 ? ` The writes of the last ${text(span(lagMs))} are not in it yet.` : at === null ? '' : ' It has all writes.';
  const failure = error ? ` It fails on ${members.find(({ id }) => id === member)?.name ?? member}: ${error}` : '';
  return `There is a continuous backup${location ? ` in ${location}` : ''}. ${newest}${lag}${failure}`;
}

export function dataPart() {
  const alarms = h('ul.alarms');
  const none = h('p.quiet', 'There are no alarms.');
  const backup = h('p');
  const continuous = h('p');
  const verified = h('p');
  const flags = commandLine('--backup-dir=/var/backups/kvactors --backup-interval=24h');
  watchState(() => {
    const all = state.overview?.alarms ?? [];
    none.hidden = all.length > 0;
    continuous.hidden = !state.overview?.continuousBackup;
    verified.hidden = continuous.hidden;
    backup.hidden = !continuous.hidden && state.overview.backup === null;
    flags.hidden = backup.hidden || state.overview?.backup !== null;
    if (!continuous.hidden) put(continuous, continuousText(state.overview));
    if (!verified.hidden) put(verified, verifiedText(state.overview.continuousBackup));
    if (state.overview) put(backup, backupText(state.overview.backup));
    list(alarms, all, ({ member, name }) => `${member} ${name}`, (alarm) => ({
      element: h('li', h('strong', alarm.name), ` on ${state.overview.members.find(({ id }) => id === alarm.member)?.name ?? alarm.member}. ${alarm.advice ?? ''} `,
        alarm.command ? commandLine(alarm.command) : null, changeButton(`Disarm ${alarm.name} …`, () => disarm(alarm))),
    }));
  });
  const element = [
    h('section', h('h2', 'Alarms'), none, alarms),
    h('section', h('h2', 'Backups'), continuous, verified, backup, flags),
    h('section', h('h2', 'Snapshot'), h('p', 'A copy of all data, to keep or to start another cluster from.'), h('p', h('button', { type: 'button', onclick: snapshot }, 'Download a snapshot …'))),
    h('section', h('h2', 'History'), h('p', 'The store keeps old versions of keys, for watchers and for reading past revisions. Compacting frees that space.'), h('p', changeButton('Compact …', compact))),
  ];
  return { element, show: refreshState };
}
