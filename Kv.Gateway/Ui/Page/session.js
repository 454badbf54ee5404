// A user's session in this tab. Its end loads the page again, which is the one way in which all views, dialogs and caches forget what the user saw.
import { fromBase64, toBase64 } from './bytes.js';

const TOKEN = 'kv-token';
const ENDED = 'kv-ended';                                  // what the page tells its successor, until the next login

/** The editor's unsaved input, by key in base64. */
export const drafts = new Map();

let viewer = null;                                         // the overview's user, once it may see data
let isOver = false;

const ended = () => JSON.parse(sessionStorage.getItem(ENDED));

/** The address of the current view, without the keys and search texts in it. */
const viewAddress = () => /^#\/(admin\/\w*|\w+\/)/.exec(location.hash)?.[0] ?? '#/';

const withBase = (convert) => ([id, draft]) => [id, { ...draft, base: { ...draft.base, value: convert(draft.base.value) } }];

/** Hides the page at once, because loading it again needs the member. */
function close() {
  isOver = true;
  document.documentElement.style.display = 'none';
  document.title = 'KvActors';
}

function reload(note) {
  try {
    sessionStorage.setItem(ENDED, JSON.stringify(note));
  } finally {                                              // also if the drafts exceed the storage's quota
    drafts.clear();
    if (viewer !== null) history.replaceState(null, '', viewAddress());
    location.reload();
  }
}

export const session = {
  get token() { return sessionStorage.getItem(TOKEN); },
  set token(token) { sessionStorage.setItem(TOKEN, token); },

  /** Whether the page may have data that a request without a login would not get. */
  get hasBegun() { return viewer !== null || this.token !== null; },

  get isOver() { return isOver; },

  /** Whether the last login has ended without a logout; the next login dialog says so. */
  get hasExpired() { return ended()?.hasExpired === true; },

  /** Why the last logout did not reach the cluster, or null. */
  get logoutFailure() { return ended()?.logoutFailure ?? null; },

  /** Ends a session whose credentials the member refuses. Only the same user gets the address and the unsaved input back. */
  expire() {
    if (isOver) return;
    close();
    const hasExpired = this.token !== null;
    sessionStorage.removeItem(TOKEN);
    reload(viewer?.name ? { hasExpired, name: viewer.name, address: location.hash, drafts: [...drafts].map(withBase(toBase64)) } : { hasExpired });
  },

  /** Ends the session at the user's request. `endToken` gets the token, and returns null or why the cluster has not ended it. */
  async logOut(endToken) {
    const { token } = this;
    close();
    sessionStorage.removeItem(TOKEN);
    reload({ logoutFailure: await endToken(token) });
  },

  /** Takes the user of each overview. Another user, or one who has lost the role root, begins with a new page. */
  see(user) {
    if (isOver) return;
    if (viewer !== null && user.on && (user.name !== viewer.name || user.isRoot < viewer.isRoot)) {
      close();
      reload({});
    } else if (!user.on || user.name !== null) {
      if (viewer === null) resume(user.name);
      viewer = user;
    }
  },
};

function resume(name) {
  const before = ended();
  sessionStorage.removeItem(ENDED);
  if (before?.name !== name) return;
  for (const [id, draft] of before.drafts.map(withBase(fromBase64))) drafts.set(id, draft);
  if (before.address.startsWith(location.hash)) location.hash = before.address;      // unless the user has gone elsewhere
}

// The browser's history can bring back a whole page from before the end of its session.
window.addEventListener('pageshow', ({ persisted }) => {
  if (!persisted) return;
  close();
  location.reload();
});
