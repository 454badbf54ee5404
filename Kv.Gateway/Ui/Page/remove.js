// Deletes a key, or all keys in a folder, unless they have changed since the user saw them.
import { action } from './action.js';
import { call, Failure } from './api.js';
import { fromBase64, keyText, rangeOf, toBase64 } from './bytes.js';
import { h } from './dom.js';
import { say } from './notice.js';
import { count, plural } from './units.js';

const NAMED = 10;

/** Deletes a range unless it has changed since a revision; returns the number of deleted keys. */
async function removeIfSame(range, revision) {
  const { succeeded, responses } = await call('kv/txn', {
    compare: [{ ...range, target: 'MOD', result: 'LESS', mod_revision: String(revision + 1) }],
    success: [{ request_delete_range: range }],
  });
  if (!succeeded) throw new Failure('A key has changed since it was loaded, so nothing was deleted. Close this dialog and check again.', 409);
  return Number(responses[0].response_delete_range.deleted ?? 0);
}

export function removeKey(entry, done) {
  if (entry === null) {
    say('There is no such key.');
    return;
  }
  action({
    title: 'Delete this key?',
    about: [h('p', keyText(entry.key)), h('p', 'Its history keeps the value until the next compaction.')],
    command: () => ['del', '--', entry.key],
    warning: 'Clients that use the key are affected at once.',
    submit: 'Delete',
    async perform() {
      await removeIfSame({ key: toBase64(entry.key) }, entry.modRevision);
      done();
      return 'The key is deleted.';
    },
  });
}

export async function removeFolder(folder, changed) {
  const range = rangeOf(folder);
  let found;
  try {
    found = await call('kv/range', { ...range, limit: NAMED, keys_only: true });
  } catch (failure) {
    say(failure.message);
    return;
  }
  const total = Number(found.count ?? 0);
  if (total === 0) {
    say('There are no keys here.');
    return;
  }
  const all = folder.length === 0;
  action({
    title: all ? `Delete all ${plural(total, 'key')} of the store?` : `Delete ${plural(total, 'key')}?`,
    about: [h('ul.plain', found.kvs.map(({ key }) => h('li', keyText(fromBase64(key)))), total > NAMED ? h('li.quiet', `and ${count(total - NAMED)} more`) : null)],
    fields: all ? [{ name: 'sure', label: 'Type DELETE to continue', required: true, pattern: 'DELETE' }] : [],
    command: () => (all ? ['del', '--prefix', ''] : ['del', '--prefix', '--', folder]),
    warning: 'The values stay in the history until the next compaction. After that, only backups have them.',
    submit: `Delete ${plural(total, 'key')}`,
    async perform() {
      const deleted = await removeIfSame(range, Number(found.header.revision));
      changed();
      return `${plural(deleted, 'key')} deleted.`;
    },
  });
}
