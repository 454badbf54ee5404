// Ends sessions in each way, and checks what the page and the token still give. The argument is the URL of a member with the users root and alice.
const assert = require('node:assert');
const { Visitor, base64, run } = require('./visitor.js');

const [url] = process.argv.slice(2);
const SEEN_BY_ROOT = /payroll|hidden-user|hidden-role|unsaved-text/;

async function logIn(visitor, name, password = name) {
  await visitor.field('User', visitor.dialog).fill(name);
  await visitor.field('Password', visitor.dialog).fill(password);
  await visitor.button('Log in', visitor.dialog).click();
  await visitor.button(`Log out ${name}`).waitFor();
}

async function assertForgotten({ page }) {
  assert.doesNotMatch(`${page.url()} ${await page.content()}`, SEEN_BY_ROOT);
}

const steps = {
  async 'a logout ends the login of a duplicated tab'(visitor) {
    await visitor.open('#/keys/payroll/all');
    await logIn(visitor, 'root');
    const token = await visitor.page.evaluate(() => sessionStorage.getItem('kv-token'));
    const [copy] = await Promise.all([visitor.context.waitForEvent('page'), visitor.page.evaluate(() => { window.open(location.href); })]);
    await copy.getByText('payroll-value').waitFor();

    await visitor.button('Log out root').click();

    await visitor.see('Log in to continue.');
    await assertForgotten(visitor);
    const response = await visitor.context.request.post(`${url}/v3/kv/range`, { headers: { authorization: token }, data: { key: base64('payroll/all') } });
    assert.strictEqual(response.status(), 401);
    await copy.getByText(/^Your login has expired/).waitFor();
    await assertForgotten({ page: copy });
    await copy.close();
  },

  async 'the next user sees nothing of a session that has ended elsewhere'(visitor) {
    const { page } = visitor;
    await page.evaluate(() => sessionStorage.clear());
    await visitor.reopen('#/admin/users');
    await logIn(visitor, 'root');
    await visitor.see('hidden-user');
    await visitor.open('#/admin/roles');
    await visitor.see('hidden-role');
    await visitor.open('#/keys/payroll/all');
    await visitor.button('Edit').click();
    await visitor.field('Value of payroll/all').fill('unsaved-text');

    await visitor.call('auth/user/changepw', { name: 'root', password: 'other' });

    await visitor.see(/^Your login has expired/);
    await assertForgotten(visitor);
    await logIn(visitor, 'alice');
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify(sessionStorage)), SEEN_BY_ROOT);
    for (const view of ['#/admin/users', '#/admin/roles']) {
      await visitor.open(view);
      await visitor.see('permission denied');
      await assertForgotten(visitor);
    }
    await visitor.open('#/keys/app/own');
    await visitor.see('mine', page.locator('.value'));
    await assertForgotten(visitor);
  },
};

async function main() {
  const failed = await run(await Visitor.come({ url }), steps);
  if (failed.length > 0) throw new Error(`failed: ${failed.join('; ')}`);
}

main().then(() => process.exit(0), (error) => { console.error(error.message); process.exit(1); });
