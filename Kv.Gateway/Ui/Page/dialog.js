// Dialogs, built on the native dialog element, which traps the focus and restores it on close.
import { fill, freshId, h } from './dom.js';

/**
 * Opens a dialog. Escape and the button close it, but a click outside does not, because that would lose the input.
 * @returns {{ element, body, close }} `closed` is called once, however it ends.
 */
export function dialog({ title, className = '', closed = () => {} }, ...parts) {
  const id = freshId('title');
  const heading = h('h2', { id, tabindex: -1 }, title);
  const close = h('button.plain', { type: 'button', 'aria-label': 'Close' }, '✕');
  const body = h('div.body', parts);
  const element = h('dialog', { class: className, 'aria-labelledby': id }, h('header', heading, close), body);
  element.addEventListener('close', () => {
    element.remove();
    closed();
  });
  close.addEventListener('click', () => element.close());
  document.body.append(element);
  element.showModal();
  (body.querySelector('[autofocus]') ?? heading).focus();
  return { element, body, close: () => element.close() };
}

/** A labelled field: { name, label, type, value, hint, options, required, … }. Other attributes go to the input. */
export function field({ name, label, type = 'text', value = null, hint = null, options = null, ...attributes }) {
  const id = freshId(name);
  const described = hint ? `${id}-hint` : null;
  const common = { id, name, 'aria-describedby': described, ...attributes };
  const note = hint ? h('p.hint', { id: described }, hint) : null;
  if (type === 'checkbox') return h('div.field.check', h('input', { type, checked: value === true, ...common }), h('label', { for: id }, label), note);
  const spelling = { spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off' };
  const input = options
    ? h('select', { value: value ?? options[0]?.[0], ...common }, options.map(([of, text]) => h('option', { value: of }, text)))
    : type === 'textarea' ? h('textarea', { value: value ?? '', ...spelling, ...common }) : h('input', { type, value: value ?? '', ...spelling, ...common });
  return h('div.field', h('label', { for: id }, label), input, note);
}

/** A form's values, by field name. */
export function valuesOf(form) {
  const values = {};
  for (const input of form.elements) {
    if (input.name) values[input.name] = input.type === 'checkbox' ? input.checked : input.type === 'file' ? input.files[0] ?? null : input.value;
  }
  return values;
}

/** The element in which a form shows its error. */
export function problem() {
  const element = h('p.problem', { role: 'alert' });
  return {
    element,
    show: (failure) => fill(element, failure ? failure.message : []),
  };
}
