// A user of the web UI in Chromium. It finds elements by role, name and text, as people and screen readers do.
const assert = require('node:assert');
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');

const modules = { paths: [process.env.KV_INTEROP_NODE_MODULES] };
const { chromium } = require(require.resolve('playwright-core', modules));
const axe = fs.readFileSync(require.resolve('axe-core/axe.min.js', modules), 'utf8');

const TIMEOUT_MS = 20_000;
const browserPath = () => process.env.PATH.split(path.delimiter).map((folder) => path.join(folder, 'chromium')).find((file) => fs.existsSync(file));

class Visitor {
  constructor(browser, context, page, setting) {
    Object.assign(this, { browser, context, page, setting, faults: [] });
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on('pageerror', (fault) => this.faults.push(fault.stack));
    page.on('console', (message) => {
      // The browser logs every request that the member refuses to the console, as well as violations of the page's security policy.
      if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) this.faults.push(message.text());
    });
    page.on('dialog', (dialog) => dialog.accept());        // the browser's prompt about unsaved text
  }

  static async come(setting, options = {}) {
    // Without these flags Chromium looks for hosts that a closed network does not have.
    const args = ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'];
    const browser = await chromium.launch({ executablePath: browserPath(), args, chromiumSandbox: process.getuid() !== 0 });
    const context = await browser.newContext({ ignoreHTTPSErrors: true, acceptDownloads: true, viewport: { width: 1280, height: 800 }, ...options });
    return new Visitor(browser, context, await context.newPage(), setting);
  }

  async open(address = '#/') {
    await this.page.goto(`${this.setting.url}/ui/${address}`);
  }

  /** Reloads the page and keeps only the login. */
  async reopen(address) {
    await this.open(address);
    await this.page.reload();
  }

  button(name, scope = this.page) { return scope.getByRole('button', { name, exact: typeof name === 'string' }); }

  link(name, scope = this.page) { return scope.getByRole('link', { name, exact: typeof name === 'string' }); }

  field(name, scope = this.page) { return scope.getByLabel(name, { exact: true }); }

  get dialog() { return this.page.getByRole('dialog').last(); }

  async see(text, scope = this.page) { await scope.getByText(text).first().waitFor(); }

  /** Waits until a message at the bottom of the page has this text. */
  async hear(text) { await this.see(text, this.page.locator('#notice')); }

  /** Turns editing on if it is off, and presses the dialog's button. */
  async confirm(name) {
    const gate = this.button('Turn editing on', this.dialog);
    if (await gate.count() > 0) {
      assert.ok(await this.button(name, this.dialog).isDisabled(), `${name} works although editing is off`);
      await gate.click();
    }
    await this.button(name, this.dialog).click();
  }

  /** Waits until a condition holds. */
  async until(what, holds) {
    const end = Date.now() + TIMEOUT_MS;
    for (;;) {
      const seen = await holds();
      if (seen) return seen;
      assert.ok(Date.now() < end, `still not: ${what}`);
      await this.page.waitForTimeout(50);
    }
  }

  /** Calls etcd's API directly, with this user's login. */
  async call(name, request = {}) {
    const token = await this.page.evaluate(() => sessionStorage.getItem('kv-token')).catch(() => null);
    const response = await this.context.request.post(`${this.setting.url}/ui/v3/${name}`, { headers: { 'kv-page': '1', ...(token ? { authorization: token } : {}) }, data: request });
    const text = await response.text();
    assert.ok(response.ok(), `${name}: ${text}`);
    return JSON.parse(text);
  }

  async put(key, value, more = {}) { return this.call('kv/put', { key: base64(key), value: base64(value), ...more }); }

  /** Returns a key's value, or null. */
  async get(key) {
    const { kvs } = await this.call('kv/range', { key: base64(key) });
    return kvs ? Buffer.from(kvs[0].value ?? '', 'base64') : null;
  }

  /** Runs the command that a dialog shows, as if a user had copied it. */
  async runShownCommand() {
    const command = await this.dialog.locator('code').first().textContent();
    return execFileSync('bash', ['-c', command], { encoding: 'utf8', env: { ...process.env, ETCDCTL_API: '3' } });
  }

  /** Checks the current view with axe, and checks that the page fits the screen's width. */
  async isAccessible(what) {
    await this.page.evaluate(`if (!window.axe) { ${axe} }`);
    const { violations } = await this.page.evaluate(() => window.axe.run(document, { resultTypes: ['violations'] }));
    assert.deepStrictEqual(violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ target }) => target).join(' ')}`), [], what);
    const [page, screen] = await this.page.evaluate(() => [document.documentElement.scrollWidth, window.innerWidth]);
    assert.ok(page <= screen, `${what}: the page is ${page} wide on a screen of ${screen}`);
  }
}

const base64 = (text) => Buffer.from(text).toString('base64');

/** Encodes a key for the page's URL. */
const address = (key) => Array.from(Buffer.from(key), (byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');

/** Runs steps in order and prints their durations. A failure leaves a screenshot in the temporary folder. */
async function run(visitor, steps) {
  const failed = [];
  for (const [name, step] of Object.entries(steps)) {
    const begun = Date.now();
    visitor.faults.length = 0;
    try {
      await step(visitor);
      assert.deepStrictEqual(visitor.faults, []);
      console.log(`${name} (${Date.now() - begun} ms)`);
    } catch (failure) {
      failed.push(name);
      const picture = path.join(require('node:os').tmpdir(), `ui-${name.replace(/\W+/g, '-')}.png`);
      await visitor.page.screenshot({ path: picture }).catch(() => {});
      console.error(`FAILED: ${name}\n${failure.stack}\n${visitor.faults.join('\n')}\nThe page then: ${visitor.page.url()} ${picture}\n`);
    }
  }
  await visitor.browser.close();
  return failed;
}

module.exports = { Visitor, address, base64, run };
