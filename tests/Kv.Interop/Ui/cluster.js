// The first view, on the members that the test started.
const assert = require('node:assert');

const MOST_BYTES = 60_000;                                 // transferred bytes of the first view

module.exports = {
  async 'the first view says who leads, and is small'(visitor) {
    const { page, setting } = visitor;
    const answers = [];
    const weigh = (request) => answers.push(request.sizes());
    page.on('requestfinished', weigh);
    await visitor.open();
    await page.getByRole('heading', { level: 1, name: /^All is well\. \w+ (leads 3 members|runs alone)\.$/ }).waitFor();
    assert.strictEqual(await page.getByRole('table').first().getByRole('row').count(), 1 + setting.members.length);
    await visitor.link('KvActors', page.getByRole('banner')).waitFor();
    await visitor.see('Largest folders');
    page.off('requestfinished', weigh);                    // otherwise a request is still pending when the browser closes
    const bytes = (await Promise.all(answers)).reduce((sum, one) => sum + one.responseBodySize + one.responseHeadersSize, 0);
    const ready = await page.evaluate(() => performance.getEntriesByType('resource').find(({ name }) => name.includes('overview')).responseEnd);
    console.log(`  ${bytes} bytes, and the figures are there after ${Math.round(ready)} ms`);
    assert.ok(bytes > 10_000 && bytes < MOST_BYTES, `${bytes} bytes`);
  },

  async 'who writes most, and where, is on the first view'(visitor) {
    for (let i = 0; i < 20; i++) await visitor.put(`load/${i}`, 'x');
    const found = async (text) => visitor.until(text, async () => {
      await visitor.page.reload();
      await visitor.see('Largest folders');
      return visitor.page.getByRole('row').filter({ hasText: text }).first().waitFor({ timeout: 1000 }).then(() => true, () => false);
    });
    await found('127.0.0.1');
    await found('load/');
    await visitor.see('KV.Put');
    assert.match(await visitor.page.getByRole('row', { name: /^KV\.Put/ }).getByRole('cell').first().textContent(), /^\d+$/);
  },

  async 'each member tells how soon the others answer'(visitor) {
    const { page, setting } = visitor;
    if (setting.members.length === 1) return;
    const cells = page.locator('td[data-head^="Round trip"]');
    await visitor.until('a round trip of each member', async () => (await cells.allTextContents()).filter((text) => /\d/.test(text)).length === setting.members.length);
  },

  async 'who has no backups is led to how they are set up'(visitor) {
    await visitor.link('no backups are set up').click();
    await visitor.see(/^--backup-dir=/);
    await visitor.page.goBack();
  },

  async 'a continuous backup is shown with its newest write, its lag and its error'(visitor) {
    const { page } = visitor;
    const isOverview = ({ pathname }) => pathname.endsWith('/api/overview');
    const overview = await (await page.waitForResponse((response) => isOverview(new URL(response.url())))).json();
    const continuousBackup = { at: overview.now - 7_200_000, lagMs: 30_000, member: overview.members[0].id, location: 's3://b/<i>', error: 'the bucket is full' };
    continuousBackup.verified = { at: overview.now - 7_200_000, revision: 42, ageMs: 30_000 };
    await page.route(isOverview, (route) => route.fulfill({ json: { ...overview, continuousBackup } }));
    await visitor.link(/^newest uploaded write 2 h ago$/).click();
    await visitor.see(/^There is a continuous backup in s3:\/\/b\/<i>\. .* last 30 s are not in it yet\. It fails on \w+: the bucket is full$/);
    await visitor.see(/^The newest point that was read back and verified is revision 42, written 2 h ago\./);
    assert.strictEqual(await page.getByText(/no backups are set up/i).locator('visible=true').count(), 0);
    await page.unroute(isOverview);
    await page.goBack();
    await visitor.link('no backups are set up').waitFor();
  },

  async 'charts are read with the arrow keys'(visitor) {
    const chart = visitor.page.getByRole('img', { name: /^Writes since / });
    const [hours, minutes, seconds] = (await chart.getAttribute('aria-label')).match(/\d\d/g).map(Number);
    const age = (Date.now() - new Date().setHours(hours, minutes, seconds) + 86_400_000) % 86_400_000;
    assert.ok(age < 600_000, `the chart of a new member spans ${age} ms`);
    await chart.focus();
    await visitor.page.keyboard.press('ArrowLeft');
    await visitor.page.locator('figcaption').first().getByText(/\d\d:\d\d:\d\d/).waitFor();
  },

  async 'a lost connection is told, the figures stay, and the page goes on by itself'(visitor) {
    const { page, context } = visitor;
    await context.setOffline(true);
    await page.keyboard.press('r');
    await page.getByRole('heading', { level: 1, name: /has not answered for/ }).waitFor();
    await visitor.see(/last heard at \d\d:\d\d:\d\d/);
    await context.setOffline(false);
    await page.getByRole('heading', { level: 1, name: /^All is well/ }).waitFor();
  },

  async 'shortcuts lead to all views, and the list of them can turn them off'(visitor) {
    const { page } = visitor;
    for (const [key, name] of [['2', 'Keys'], ['s', 'Services'], ['l', 'Leases and locks'], ['3', 'Admin'], ['1', 'Cluster']]) {
      await page.keyboard.press(key);
      await page.locator('nav').first().getByRole('link', { name, exact: true }).and(page.locator('[aria-current=page]')).waitFor();
    }
    await page.keyboard.press('?');
    await visitor.field('Single-key shortcuts', visitor.dialog).uncheck();
    await page.keyboard.press('Escape');
    await page.keyboard.press('2');
    assert.ok(page.url().endsWith('#/'));
    await page.evaluate(() => localStorage.clear());
    await page.keyboard.press('2');
    await page.goBack();
    await page.getByRole('heading', { level: 1, name: /^All is well/ }).waitFor();
  },
};
