// Polls the member while the browser tab is visible.

const LONGEST_PAUSE = 10_000;

/**
 * Calls `ask` every `every` milliseconds, one call at a time. Pauses while the tab is hidden, retries failures after 1, 2, 4 … s, and polls at once after a
 * login. `ask` gets a signal that is aborted when the poll stops; `failed` gets the error.
 */
export function poll(ask, every, failed = () => {}) {
  const end = new AbortController();
  let timer = 0;
  let isAsking = false;
  let failures = 0;
  let due = 0;

  async function run() {
    clearTimeout(timer);
    if (isAsking || end.signal.aborted || document.hidden) return;
    isAsking = true;
    try {
      await ask(end.signal);
      failures = 0;
    } catch (failure) {
      if (end.signal.aborted) return;
      if (failure.status === undefined) console.error(failure);                              // a bug in the web UI, not an error from the member
      failures++;
      failed(failure);
    } finally {
      isAsking = false;
    }
    const pause = failures > 0 ? Math.min(1000 * 2 ** (failures - 1), LONGEST_PAUSE, every) : every;
    due = Date.now() + pause;
    if (!end.signal.aborted) timer = setTimeout(run, pause);
  }

  const wake = () => {
    if (document.hidden) clearTimeout(timer);
    else if (Date.now() >= due) run();
    else timer = setTimeout(run, due - Date.now());
  };
  document.addEventListener('visibilitychange', wake);
  document.addEventListener('kv-login', run);
  run();
  return {
    /** Polls at once. */
    now: run,
    stop() {
      end.abort();
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', wake);
      document.removeEventListener('kv-login', run);
    },
  };
}
