// Returns a key or a folder to an earlier state: one dialog asks for the time, and a second one shows the member's preview and confirms it.
import { action } from './action.js';
import { ask, Failure, stream } from './api.js';
import { fromBase64, keyText, toBase64 } from './bytes.js';
import { dialog } from './dialog.js';
import { h } from './dom.js';
import { count, plural } from './units.js';

const LISTED = 10;
const LOCAL_TIME = /^\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d)?$/;

/** The web UI shows local times and revisions with separators; the member reads UTC and plain numbers. */
function pointOf(text) {
  const time = LOCAL_TIME.test(text) ? new Date(text.replace(' ', 'T')).toJSON() : null;
  return time ?? (/^[\d,]+$/.test(text) ? text.replaceAll(',', '') : text);
}

/** Makes a call that may take minutes, and returns its report. */
async function run(step, request, progress, signal) {
  for await (const report of stream(`undo/${step}`, { ...request, limit: LISTED }, signal)) {
    if (report.plan) return report;
    progress(`The member is working: ${report.progress} …`);
  }
  throw new Failure('the connection has ended', 0);
}

const writesOf = (report) => report.groups.reduce((sum, group) => sum + (group.skipped ? 0 : group.count), 0);

const groupView = (group) => [
  h('p.group', h('strong', plural(group.count, 'key')), ` ${group.text}`),
  h('ul.plain.listed', group.keys.map(({ key, cut }) => h('li', keyText(fromBase64(key)), cut ? '…' : null)),
    group.count > group.keys.length ? h('li.quiet', `and ${count(group.count - group.keys.length)} more`) : null),
];

function confirm(scope, preview, changed) {
  const { plan, groups, notes, source } = preview;
  const writes = writesOf(preview);
  const title = `Undo to revision ${count(plan.to)}`;
  const about = [groups.map(groupView), notes.map((note) => h('p.hint', note)), source === 'backup' ? h('p.hint', 'The old values come from the backup.') : null];
  if (writes === 0 || !preview.permitted) {
    dialog({ title }, about, h('p', writes === 0 ? 'There is nothing to write.' : 'You do not have permission to write all of these keys.'));
    return;
  }
  if (preview.fits === false) {
    dialog({ title }, about, h('p', { role: 'alert' }, 'These keys do not fit, so nothing can be written.'));
    return;
  }
  const open = action({
    title: `${title}?`,
    about,
    warning: `Clients see the writes at once. Keys that change meanwhile are skipped. To take this back, undo to revision ${count(plan.revision)}.`,
    submit: `Write ${plural(writes, 'key')}`,
    async perform(_, progress) {
      const outcome = await run('apply', { ...scope, plan }, progress).finally(changed);
      const skipped = outcome.groups.filter((group) => group.skipped);
      const written = `${plural(writesOf(outcome), 'key')} written`;
      if (skipped.length === 0) return `The undo is complete: ${written}.`;
      return open.element.open ? { result: [h('p', { role: 'alert' }, `${written}, but some were skipped.`), skipped.map(groupView)] } : `${written}, but some were skipped.`;
    },
  });
}

function start(title, subject, scope, to, changed) {
  const closed = new AbortController();
  const open = action({
    title,
    about: [h('p', subject)],
    fields: [{ name: 'to', label: 'Return to', value: to, required: true, autofocus: true, hint: 'An age such as 10m, a revision, or a local time such as 2026-01-02 15:04:05.' }],
    submit: 'Preview',
    isChange: false,
    async perform(values, progress) {
      try {
        const preview = await run('preview', { ...scope, to: pointOf(values.to.trim()) }, progress, closed.signal);
        open.close();
        confirm(scope, preview, changed);
      } catch (failure) {
        if (!closed.signal.aborted) throw failure;
      }
    },
  });
  open.element.addEventListener('close', () => closed.abort());
}

/** Suggests the revision before the key's last change. */
export async function undoKey(key, changed) {
  const last = await ask('history', { key, limit: 1 }).then(({ versions }) => versions[0], () => null);       // the preview reports any error
  start('Undo changes of this key', keyText(key), { keys: [toBase64(key)] }, last ? String(last.revision - 1) : '10m', changed);
}

export function undoFolder(folder, changed) {
  if (folder.length === 0) start('Undo changes of all keys', 'Every key of the store.', { all: true }, '10m', changed);
  else start('Undo changes in this folder', keyText(folder), { prefixes: [toBase64(folder)] }, '10m', changed);
}
