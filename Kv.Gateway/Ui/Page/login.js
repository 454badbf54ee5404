// The login dialog. The requests that needed it continue afterwards.
import { authenticate } from './api.js';
import { dialog, field, problem, valuesOf } from './dialog.js';
import { h } from './dom.js';
import { session } from './session.js';

let asking = null;

/** Returns whether the user has logged in. Calls made while the dialog is open share its result. */
export function login(reason = null) {
  asking ??= ask(reason).finally(() => { asking = null; });
  return asking;
}

function ask(reason) {
  return new Promise((done) => {
    let isDone = false;
    const wrong = problem();
    const why = session.hasExpired ? 'Your login has expired. Log in again to continue.' : reason ? 'Log in to continue.' : null;
    const form = h('form', why ? h('p', why) : null,
      field({ name: 'name', label: 'User', required: true, autocomplete: 'username', autofocus: true }),
      field({ name: 'password', label: 'Password', type: 'password', required: true, autocomplete: 'current-password' }),
      wrong.element,
      h('div.buttons', h('button.main', { type: 'submit' }, 'Log in')));
    const open = dialog({ title: 'Log in', className: 'small', closed: () => done(isDone) }, form);
    form.addEventListener('submit', async (event) => {
      event.preventDefault();
      const { name, password } = valuesOf(form);
      wrong.show(null);
      try {
        session.token = await authenticate(name, password);
        isDone = true;
        open.close();
        document.dispatchEvent(new Event('kv-login'));
      } catch (failure) {
        wrong.show(failure);
        form.elements.password.focus();
        form.elements.password.select();
      }
    });
  });
}
