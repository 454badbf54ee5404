// The value editor. Saving succeeds only if the key is unchanged since it was read, and the input survives any failure.
import { action } from './action.js';
import { call, Failure, leaseNumber } from './api.js';
import { decode, fromBase64, join, keyText, plain, toBase64, utf8 } from './bytes.js';
import { diffView } from './diff.js';
import { field, problem, valuesOf } from './dialog.js';
import { fill, h } from './dom.js';
import { isJson, jsonLines, squeezed } from './json.js';
import { linkTo } from './path.js';
import { drafts } from './session.js';
import { count } from './units.js';

const LONGEST_ARGUMENT = 4000;                             // longer values are given to etcdctl as a file

/** The unsaved input for a key, or null. */
export const draftOf = (key) => drafts.get(toBase64(key)) ?? null;

window.addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});

/** Converts a value for a text field without losing a byte: as text if possible, otherwise as hex. */
export function toField(bytes) {
  const text = decode(bytes);
  if (text !== null) {
    const isWindows = text.includes('\r\n') && !/\r(?!\n)|(?<!\r)\n/.test(text);
    const typed = isWindows ? text.replaceAll('\r\n', '\n') : text;
    if (isJson(text) && squeezed(text) === text) return { mode: 'json', typed: jsonLines(text).join('\n') };
    if (!/[\u0000-\u0008\u000b-\u001f]/.test(typed)) return { mode: isWindows ? 'windows' : 'text', typed };
  }
  const digits = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'));
  const lines = [];
  for (let i = 0; i < digits.length; i += 16) lines.push(digits.slice(i, i + 16).join(' '));
  return { mode: 'hex', typed: lines.join('\n') };
}

/** Reverses toField. */
export function fromField({ mode, typed }) {
  if (mode === 'json') return utf8(isJson(typed) ? squeezed(typed) : typed);
  if (mode !== 'hex') return utf8(mode === 'windows' ? typed.replaceAll('\n', '\r\n') : typed);
  const digits = typed.replace(/\s+/g, '');
  const wrong = /[^0-9a-f]/i.exec(digits);
  if (wrong) throw new Failure(`"${wrong[0]}" is not a hexadecimal digit`, 0);
  if (digits.length % 2 === 1) throw new Failure('one hexadecimal digit is missing: each byte has two', 0);
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

const modeWords = {
  text: null,
  json: 'This JSON has no line breaks. It is pretty-printed here and saved on one line.',
  windows: 'This value has CR LF line endings and is saved with them.',
  hex: 'This value contains binary data, so it is shown in hexadecimal.',
};

/** Returns a warning if the old value was valid JSON and the new value is not. */
function jsonFault(before, after) {
  const parse = (bytes) => JSON.parse(decode(bytes) ?? '');
  try {
    parse(before);
  } catch {
    return null;
  }
  try {
    parse(after);
    return null;
  } catch (fault) {
    return `The value is no longer valid JSON: ${fault.message}.`;
  }
}

/** The lease fields of a put. A new lease is granted only once, even if saving is retried. */
async function leaseOf(draft, { lease, seconds, id }) {
  if (lease === 'keep') return { ignore_lease: true };
  if (lease === 'none') return {};
  if (lease === 'id') {
    if (!/^[0-9a-f]{1,16}$/i.test(id.trim())) throw new Failure(`"${id}" is not a lease id: lease ids are hexadecimal`, 400);
    return { lease: leaseNumber(id.trim()) };
  }
  if (draft.granted?.seconds !== seconds) draft.granted = { seconds, id: (await call('lease/grant', { TTL: seconds })).ID };
  return { lease: draft.granted.id };
}

/** Saves if the key is unchanged since it was read; otherwise returns its current { value, modRevision }. */
async function saveIfSame(key, base, put) {
  const name = toBase64(key);
  const { succeeded, header, responses } = await call('kv/txn', {
    compare: [{ key: name, target: 'MOD', result: 'EQUAL', mod_revision: String(base.modRevision) }],
    success: [{ request_put: { key: name, ...put } }],
    failure: [{ request_range: { key: name } }],
  });
  if (succeeded) return { revision: Number(header.revision) };
  const [now] = responses[0].response_range?.kvs ?? [];
  return { now: { value: fromBase64(now?.value ?? ''), modRevision: Number(now?.mod_revision ?? 0) } };
}

function review(key, draft, leaseChoice, saved) {
  const value = fromField(draft);
  const difference = h('div');
  const isNew = draft.base.modRevision === 0;
  const fault = jsonFault(draft.base.value, value);
  fill(difference, diffView(draft.base.value, value));
  action({
    title: isNew ? 'Create this key?' : 'Save this change?',
    className: 'large',
    about: [h('p', keyText(key)), fault ? h('p.warning', fault) : null, difference],
    command: () => (value.length > LONGEST_ARGUMENT ? null : ['put', ...(leaseChoice.lease === 'keep' ? ['--ignore-lease'] : leaseChoice.lease === 'id' ? [`--lease=${leaseChoice.id.trim()}`] : []), '--', key, value]),
    submit: isNew ? 'Create' : 'Save',
    async perform() {
      const lease = await leaseOf(draft, leaseChoice);
      const { revision, now } = await saveIfSame(key, draft.base, { value: toBase64(value), ...lease });
      if (now) {
        draft.base = now;
        if (now.modRevision === 0 && leaseChoice.lease === 'keep') leaseChoice.lease = 'none';
        fill(difference, h('p', now.modRevision === 0 ? 'Saving again would create:' : 'Saving again would make these changes to the current value:'), diffView(now.value, value));
        throw new Failure(now.modRevision === 0 ? 'The key was deleted meanwhile. Nothing is saved yet.' : `Somebody changed the key meanwhile (revision ${count(now.modRevision)}). Nothing is saved yet.`, 409);
      }
      drafts.delete(toBase64(key));
      saved();
      return `Saved as revision ${count(revision)}.`;
    },
  });
}

/**
 * The editor of a key. `entry` is the key as it was read, null if there is none; `value` an older value to begin with.
 * `saved` is called after saving, `left` when the user discards the edit.
 */
export function editor({ key, entry, value, saved, left }) {
  const id = toBase64(key);
  let draft = drafts.get(id);
  const isOld = draft !== undefined;
  draft ??= { ...toField(value ?? entry?.value ?? new Uint8Array(0)), base: { value: entry?.value ?? new Uint8Array(0), modRevision: entry?.modRevision ?? 0 }, lease: entry?.lease?.id ?? null };
  const wrong = problem();
  const mode = h('p.hint');
  const text = h('textarea.edit', { name: 'value', 'aria-label': `Value of ${plain(key)}`, value: draft.typed, spellcheck: 'false', autocapitalize: 'off', rows: Math.min(30, Math.max(8, draft.typed.slice(0, 5000).split('\n').length + 1)) });
  const leases = field({
    name: 'lease', label: 'Lease', value: draft.lease ? 'keep' : 'none',
    options: [...(draft.lease ? [['keep', `keep ${draft.lease}`]] : []), ['none', 'none'], ['new', 'a new lease'], ['id', 'an existing lease']],
  });
  const seconds = field({ name: 'seconds', label: 'Seconds', type: 'number', min: 1, value: '60' });
  const other = field({ name: 'id', label: 'Lease id', value: '' });
  const file = h('input', { type: 'file', name: 'file', id: 'value-file', 'aria-label': 'Take the value from a file' });
  const form = h('form.editor', isOld ? h('p', 'You typed this before and did not save it.') : null, mode, text, h('div.row', leases, seconds, other, h('div.field', h('label', { for: 'value-file' }, 'From a file'), file)), wrong.element,
    h('div.buttons', h('button.main', { type: 'submit' }, 'See the difference …'), h('button', { type: 'button', onclick: discard }, 'Discard')));

  function showMode() {
    fill(mode, modeWords[draft.mode] ?? []);
    const { lease } = valuesOf(form);
    seconds.hidden = lease !== 'new';
    other.hidden = lease !== 'id';
  }

  function discard() {
    drafts.delete(id);
    left();
  }
  text.addEventListener('input', () => {
    draft.typed = text.value;
    drafts.set(id, draft);
  });
  if (value !== null) drafts.set(id, draft);
  text.addEventListener('keydown', (event) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  });
  file.addEventListener('change', async () => {
    if (file.files.length === 0) return;
    Object.assign(draft, toField(new Uint8Array(await file.files[0].arrayBuffer())));
    text.value = draft.typed;
    drafts.set(id, draft);
    showMode();
  });
  leases.addEventListener('change', showMode);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    wrong.show(null);
    try {
      review(key, draft, valuesOf(form), saved);
    } catch (failure) {
      if (failure.status === undefined) throw failure;
      wrong.show(failure);
    }
  });
  showMode();
  return form;
}

/** Asks for a name and opens the editor for it. */
export function createKey(folder) {
  action({
    title: 'New key',
    about: folder.length === 0 ? [] : [h('p', 'In ', keyText(folder))],
    fields: [{ name: 'name', label: 'Name', required: true, autofocus: true, hint: 'Slashes separate folders.' }],
    submit: 'Enter the value',
    isChange: false,
    async perform({ name }) {
      location.hash = linkTo(join(folder, utf8(name)), { edit: '' });
    },
  });
}
