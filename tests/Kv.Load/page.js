// Measures the web UI of a local member without auth: the first view in Chromium, a folder, two searches, and the memory that 20 browsers cost the member.
// Usage: node page.js URL PID       needs chromium in the path, and playwright-core in NODE_PATH
const { execFileSync } = require('node:child_process');
const { readFileSync } = require('node:fs');
const { setTimeout: pause } = require('node:timers/promises');
const { chromium } = require('playwright-core');

const [url, pid] = process.argv.slice(2);
const VISITORS = 20;
const POLLS = [['overview', 5], ['figures', 10], ['usage', 15]];       // the UI's polling intervals in seconds

const residentMiB = () => Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]) / 1024;

async function ask(question) {
  const began = performance.now();
  const response = await fetch(`${url}/ui/api/${question}`, { headers: { 'kv-page': '1' } });
  if (!response.ok) throw new Error(`${question}: ${response.status} ${await response.text()}`);
  return { answer: await response.json(), ms: Math.round(performance.now() - began) };
}

/** Opens the page with an empty cache, and returns the time until the headline appears and the bytes of the whole view. */
async function firstView(browser) {
  const context = await browser.newContext();
  const page = await context.newPage();
  await page.addInitScript(() => new MutationObserver(() => {
    if (document.querySelector('.verdict:not([data-level=wait]) h1')?.textContent) window.shownAt ??= performance.now();
  }).observe(document, { subtree: true, childList: true, characterData: true }));
  await pause(400);                                        // until the new tab's process has started
  await page.goto(`${url}/ui/`, { waitUntil: 'networkidle' });
  const view = await page.evaluate(() => ({ ms: Math.round(window.shownAt), bytes: performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0) }));
  await context.close();
  return view;
}

async function main() {
  if (!pid) throw new Error('usage: node page.js URL PID');
  const before = residentMiB();
  for (let second = 0; second < 60; second += 5) {
    const due = POLLS.filter(([, every]) => second % every === 0);
    await Promise.all(Array.from({ length: VISITORS }, () => due.map(([question]) => ask(question))).flat());
    await pause(5000);
  }
  console.log(`${VISITORS} visitors for a minute: ${(residentMiB() - before).toFixed(1)} MiB`);

  const browser = await chromium.launch({
    executablePath: execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim(),
    args: ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--disable-quic', '--no-first-run'],
  });
  const views = [];
  for (let i = 0; i < 7; i++) views.push(await firstView(browser));
  await browser.close();
  const median = views.sort((a, b) => a.ms - b.ms)[3];
  console.log(`first view, median of ${views.length}: ${median.ms} ms, ${median.bytes} bytes`);

  console.log(`a folder: ${(await ask('tree?prefix=')).ms} ms`);
  for (const place of ['keys', 'both']) {
    const { answer, ms } = await ask(`search?text=not-there&in=${place}`);
    console.log(`a search in ${place}: ${ms} ms, ${answer.scanned} keys`);
  }
}

main().catch((failure) => {
  console.error(failure.message);
  process.exit(1);
});
