// State that all views share: the newest overview, whether the member responds, and whether editing is on.
import { ask } from './api.js';
import { poll } from './poll.js';
import { session } from './session.js';
import { verdict } from './verdict.js';

const EVERY = 5000;
const TIMEOUT = 5000;
const inOrder = new Intl.Collator('en', { numeric: true });
const changes = new EventTarget();
let refresh;

export const state = {
  /** The member's last overview, or null before the first. */
  overview: null,
  /** When the member stopped responding, by the browser's clock; null while it responds. */
  silentSince: null,
  /** Why the last request failed. */
  failure: null,
  /** When the overview arrived, by the browser's clock. */
  at: 0,
  /** Whether the user has turned editing on. A reload turns it off. */
  isEditing: false,

  /** The member's clock. */
  get now() { return this.overview ? this.overview.now + Date.now() - this.at : Date.now(); },

  get canWrite() { return this.overview?.write !== false; },

  /** The one-sentence status: see verdict.js. */
  get verdict() {
    const silence = this.silentSince === null ? null : { ms: Date.now() - this.silentSince, age: Date.now() - this.at, why: this.failure.message };
    return verdict(this.overview, silence);
  },

  /** The member that serves this page. */
  get host() { return this.overview?.members.find((member) => member.id === this.overview.servedBy); },

  get leader() { return this.overview?.members.find((member) => member.id === this.overview.leader); },
};

/** A member's state in a word or two. */
export const stateText = (member) => (member.state === 'starting' ? 'not started' : member.state);

/** Calls back at each change, and once at the beginning. */
export function watchState(changed) {
  changes.addEventListener('change', changed);
  changed();
  return () => changes.removeEventListener('change', changed);
}

const tell = () => changes.dispatchEvent(new Event('change'));

export function setEditing(isOn) {
  state.isEditing = isOn && state.canWrite;
  tell();
}

/** Reloads the overview at once, after an action that changes it. */
export const refreshState = () => refresh?.now();

/** Reads the overview. It needs no login, and shows whether the session still lasts. */
async function read(signal) {
  const { token } = session;
  try {
    const overview = await ask('overview', {}, { signal, quiet: true, timeout: TIMEOUT });
    if (session.token !== token && !session.isOver) return await read(signal);               // the answer is from before a login
    session.see(overview.user);
    return overview;
  } catch (failure) {
    if (failure.status === 403 && session.hasBegun) session.expire();                        // the user of a certificate was deleted
    throw failure;
  }
}

export function startState() {
  refresh = poll(async (signal) => {
    const overview = await read(signal);
    overview.members.sort((a, b) => inOrder.compare(a.name, b.name));
    Object.assign(state, { overview, at: Date.now(), silentSince: null, failure: null });
    if (!overview.write) state.isEditing = false;
    tell();
  }, EVERY, (failure) => {
    Object.assign(state, { failure, silentSince: state.silentSince ?? Date.now() });
    tell();
  });
}
