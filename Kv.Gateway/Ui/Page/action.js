// A dialog for one action: its description, its inputs, the equivalent etcdctl command, and a warning if it cannot be undone. If the member refuses the action,
// the dialog shows the error and keeps the input.
import { dialog, field, problem, valuesOf } from './dialog.js';
import { copyButton, fill, h, put, words } from './dom.js';
import { say } from './notice.js';
import { etcdctl } from './shell.js';
import { setEditing, state, watchState } from './state.js';

/** The etcdctl endpoint and user that match this session. */
export const here = () => ({ endpoint: location.origin, user: state.overview?.user.on ? state.overview.user.name : null });

/**
 * @param about       Nodes that describe the action.
 * @param fields      See field in dialog.js; the functions below receive the values by field name.
 * @param command     Returns the etcdctl arguments, or [target, arguments], or null while the input is incomplete.
 * @param warning     Warns of irreversible effects; may be a function of the values.
 * @param isChange    Whether it needs editing to be on.
 * @param perform     Runs the action. A returned string is shown as a notice; { result } fills the dialog. The second argument reports progress.
 */
export function action({ title, about = [], fields = [], command = () => null, warning = null, submit, isChange = true, perform, className = '' }) {
  const code = h('code');
  const impossible = h('p.quiet', { hidden: true }, 'A shell cannot pass this: it contains a zero byte.');
  const line = h('div.command', code, copyButton(() => code.textContent));
  const wrong = problem();
  const warned = h('p.warning');
  const progress = h('p.quiet', { role: 'status' });
  const go = h('button.main', { type: 'submit' }, submit);
  const gate = h('p.gate');
  const form = h('form', about, fields.map(field), h('div.same', h('p.hint', 'The same with etcdctl:'), line, impossible), warned, wrong.element, gate, progress, h('div.buttons', go));
  let isBusy = false;

  function refresh() {
    const values = valuesOf(form);
    const said = command(values);
    const text = said === null ? null : Array.isArray(said[1]) ? etcdctl(said[0], ...said[1]) : etcdctl(here(), ...said);
    line.parentNode.hidden = said === null;
    line.hidden = text === null;
    impossible.hidden = text !== null;
    fill(code, words(text ?? ''));
    const danger = typeof warning === 'function' ? warning(values) : warning;
    put(warned, danger ?? '');
    go.classList.toggle('danger', Boolean(danger));
  }

  function guard() {
    const isOff = isChange && !state.isEditing;
    go.disabled = isOff || isBusy;
    if (!isOff) fill(gate);
    else if (!state.canWrite) fill(gate, 'The web UI of this member is read-only (kv.ui.write is off).');
    else if (gate.childElementCount === 0) fill(gate, 'Editing is off. ', h('button', { type: 'button', onclick: () => { setEditing(true); go.focus(); } }, 'Turn editing on'));
  }

  const unwatch = watchState(guard);
  const open = dialog({ title, className, closed: unwatch }, form);
  form.addEventListener('input', refresh);
  open.element.addEventListener('keydown', (event) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey) && !event.repeat && !go.disabled) form.requestSubmit(go);
  });
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    if (isBusy) return;
    isBusy = true;
    guard();
    wrong.show(null);
    try {
      const said = await perform(valuesOf(form), (text) => put(progress, text));
      if (said?.result) fill(open.body, said.result);
      else {
        open.close();
        if (said) say(said);
      }
    } catch (failure) {
      if (failure.status === undefined) console.error(failure);
      wrong.show(failure);
      put(progress, '');
    } finally {
      isBusy = false;
      guard();
    }
  });
  refresh();
  return { ...open, refresh };
}
