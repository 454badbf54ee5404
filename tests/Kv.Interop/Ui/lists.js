// The views Services and Leases and locks, and the authors in a key's history. Users are on, and root is logged in.
const assert = require('node:assert');
const { base64 } = require('./visitor.js');

const MARKUP = '<img src=x onerror=alert(1)>';

/** Makes a change through Consul's API, as root. */
async function consul(visitor, path, data) {
  const response = await visitor.context.request.put(`${visitor.setting.consulUrl}/v1/${path}`, { headers: { 'x-consul-token': 'root:root' }, data });
  assert.ok(response.ok(), `${path}: ${await response.text()}`);
  return response.text();
}

const row = (visitor, text) => visitor.page.getByRole('row').filter({ hasText: text });

module.exports = {
  async 'services are paged and searched, and a check changes while it is shown'(visitor) {
    await consul(visitor, 'agent/service/register', { Name: 'web', ID: 'web-1', Port: 80, Tags: [MARKUP], Check: { TTL: '1h', Status: 'passing' } });
    await visitor.put('consul/service/web/a/broken/', '{');
    await visitor.call('kv/txn', { success: Array.from({ length: 60 }, (_, i) => ({ request_put: { key: base64(`services/plain-${100 + i}/1`), value: base64('127.0.0.9:80') } })) });
    await visitor.open('#/services/?find=plain');
    await visitor.see('1–50 of 60');
    await visitor.button('Next').click();
    await visitor.link('plain-159').waitFor();
    await visitor.field('Search names and tags').fill('onerror');
    await visitor.see('1–1 of 1');
    await visitor.see(MARKUP);
    await visitor.link('web').click();
    await row(visitor, 'is malformed').waitFor();
    await row(visitor, 'web-1').getByText('passing').first().waitFor();
    await consul(visitor, 'agent/check/update/service:web-1', { Status: 'critical', Output: `disk full ${MARKUP}` });
    await row(visitor, 'web-1').getByText(`disk full ${MARKUP}`).waitFor();
    assert.strictEqual(await visitor.page.locator('main img').count(), 0);
  },

  async 'a lock shows its holder and queue, and passes on when the lease is revoked'(visitor) {
    const { page } = visitor;
    for (const [id, name] of [[0xa1, 'first'], [0xa2, 'second']]) {
      await visitor.call('lease/grant', { ID: id, TTL: 600 });
      await visitor.put(`jobs/nightly/${id.toString(16)}`, name, { lease: id });
    }
    const { ID: session } = JSON.parse(await consul(visitor, 'session/create', { Name: 'patroni' }));
    await consul(visitor, `kv/pg/leader?acquire=${session}`, 'db1');
    await visitor.link('Leases and locks').click();
    await row(visitor, 'pg/leader').getByText('patroni').waitFor();
    const lock = row(visitor, 'jobs/nightly');
    await visitor.see('first', lock.locator('[data-head=Holder]'));
    await lock.getByText('1 waiting').click();
    await visitor.see('second', lock.locator('[data-head=Queue]'));
    await visitor.link('a1', lock).click();
    await visitor.button('Lease a1: renew or revoke').click();
    await visitor.field('Action', visitor.dialog).selectOption('revoke');
    await visitor.confirm('Apply');
    await visitor.hear(/^The lease was revoked/);
    await page.goBack();
    await visitor.see('second', lock.locator('[data-head=Holder]'));
  },

  async 'a history names the user, whichever member received the change'(visitor) {
    const { page, setting } = visitor;
    const token = await page.evaluate(() => sessionStorage.getItem('kv-token'));
    for (const { url } of setting.members) {
      const response = await visitor.context.request.post(`${url}/v3/kv/put`, { headers: { authorization: token }, data: { key: base64('signed'), value: base64(url) } });
      assert.ok(response.ok(), await response.text());
    }
    await visitor.until('an author of each version', async () => {
      await visitor.reopen('#/keys/signed?history=');
      await page.locator('.versions li').first().waitFor();
      return await page.getByText(/^root at 127\.0\.0\.1:\d+$/).count() === setting.members.length;
    });
    for (const { name } of setting.members) await page.getByTitle(`Received by ${name}`).waitFor();
  },
};
