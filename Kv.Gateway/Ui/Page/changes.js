// Live changes under a prefix, newest first. At any write rate, the view redraws a few times a second and keeps the last few hundred changes.
import { stream } from './api.js';
import { fromBase64, keyText, rangeOf } from './bytes.js';
import { h, put } from './dom.js';
import { linkTo } from './path.js';
import { bytes, clock, count, plural, text } from './units.js';

const KEPT = 300;
const DRAW_EVERY = 250;

function line({ type, kv }, at) {
  const key = fromBase64(kv.key);
  const what = type === 'DELETE' ? 'deleted' : kv.version === '1' ? 'created' : 'changed';
  return h('tr', h('td', clock(at)), h('td', what), h('td', h('a', { href: linkTo(key) }, keyText(key))),
    h('td.number', type === 'DELETE' ? '' : text(bytes(kv.value ? fromBase64(kv.value).length : 0))), h('td.number', count(Number(kv.mod_revision))));
}

/** Waits until the browser tab is visible. */
async function visible() {
  while (document.hidden) await new Promise((done) => { document.addEventListener('visibilitychange', done, { once: true }); });
}

export function changesPanel(prefix) {
  const summary = h('p.summary', { role: 'status' });
  const body = h('tbody');
  const table = h('table', { hidden: true }, h('thead', h('tr', ['Time', 'Event', 'Key', 'Size', 'Revision'].map((head, i) => h('th', { scope: 'col', class: i > 2 ? 'number' : null }, head)))), body);
  const button = h('button', { type: 'button', 'aria-pressed': 'false' }, 'Live changes');
  const element = h('section.changes', { hidden: true, 'aria-label': 'Live changes' }, summary, h('div.wide', table));
  let end = null;
  let waiting = [];
  let seen = 0;

  function draw() {
    if (waiting.length === 0 || document.hidden) return;
    const fresh = waiting.slice(-KEPT).reverse();
    waiting = [];
    body.prepend(...fresh.map(({ event, at }) => line(event, at)));
    while (body.childElementCount > KEPT) body.lastElementChild.remove();
    table.hidden = false;
    put(summary, `${plural(seen, 'change')} since you started watching.`);
  }

  async function follow(signal) {
    let revision = null;                                   // of the last change seen; after an interruption the watch resumes from there
    while (!signal.aborted) {
      await visible();
      const pause = new AbortController();
      const leave = () => pause.abort();
      document.addEventListener('visibilitychange', leave, { once: true });
      try {
        const create = { ...rangeOf(prefix), fragment: true, ...(revision === null ? {} : { start_revision: String(revision + 1n) }) };
        for await (const { created, canceled, cancel_reason: reason, compact_revision: compacted, events = [] } of stream('watch', { create_request: create }, AbortSignal.any([signal, pause.signal]))) {
          if (canceled && !compacted) throw Object.assign(new Error(reason ?? 'the member has ended the watch'), { isFinal: true });
          if (canceled) {
            revision = null;
            put(summary, 'Some changes are missing: a compaction has removed them.');
            break;
          }
          if (created && seen === 0) put(summary, 'Waiting for changes …');
          for (const event of events) {
            revision = BigInt(event.kv.mod_revision);
            seen++;
            waiting.push({ event, at: Date.now() });
          }
          if (waiting.length > 2 * KEPT) waiting = waiting.slice(-KEPT);
        }
      } catch (failure) {
        if (signal.aborted) return;
        if (pause.signal.aborted) continue;
        put(summary, failure.isFinal || failure.status > 0 ? failure.message : 'The connection was lost. Reconnecting …');
        if (failure.isFinal || failure.status > 0) return;
      } finally {
        document.removeEventListener('visibilitychange', leave);
      }
      await new Promise((done) => { setTimeout(done, 1000); });
    }
  }

  function stop() {
    end?.abort();
    end = null;
    button.setAttribute('aria-pressed', 'false');
  }
  button.addEventListener('click', () => {
    if (end) {
      stop();
      put(summary, `Stopped. ${plural(seen, 'change')} seen.`);
      return;
    }
    end = new AbortController();
    const timer = setInterval(draw, DRAW_EVERY);
    end.signal.addEventListener('abort', () => clearInterval(timer));
    element.hidden = false;
    button.setAttribute('aria-pressed', 'true');
    follow(end.signal);
  });
  return { element, button, stop };
}
