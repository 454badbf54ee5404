// Finds, reads and changes keys, and views their history.
const assert = require('node:assert');
const { base64 } = require('./visitor.js');

const MANY = 100_000;

module.exports = {
  async 'a key is created, changed and deleted'(visitor) {
    const { page } = visitor;
    const border = (name) => visitor.button(name).evaluate((button) => getComputedStyle(button).borderStyle);
    await visitor.reopen('#/keys/');                       // which turns editing off
    assert.strictEqual(await border('New key …'), 'dashed');
    await visitor.button('New key …').click();
    await visitor.field('Name', visitor.dialog).fill('app/config');
    await visitor.button('Enter the value', visitor.dialog).click();
    await visitor.field('Value of app/config').fill('{"a":1,"b":[true]}');
    await page.keyboard.press('Control+Enter');
    await visitor.confirm('Create');
    await visitor.hear(/^Saved as revision/);
    assert.strictEqual(await border('Edit'), 'solid');
    assert.strictEqual(String(await visitor.get('app/config')), '{"a":1,"b":[true]}');
    await page.getByRole('treeitem', { name: /^config/ }).waitFor();

    await page.getByRole('heading', { level: 1 }).click();
    await page.keyboard.press('e');
    const text = visitor.field('Value of app/config');
    assert.match(await text.inputValue(), /\n {2}"a": 1,\n/);          // single-line JSON is indented for editing, and saved on one line again
    await text.fill((await text.inputValue()).replace('1', '2'));
    await page.keyboard.press('Control+Enter');
    await visitor.see('1 line added, 1 removed', visitor.dialog);
    await visitor.confirm('Save');
    await visitor.see('"b"');
    assert.strictEqual(String(await visitor.get('app/config')), '{"a":2,"b":[true]}');

    await visitor.link('History').click();
    await visitor.see('Changed at revision');
    await page.locator('ins').getByText('"a": 2').waitFor();
    await page.getByRole('link', { name: /created, 18 B/ }).click();
    await visitor.see('Created at revision');
    await visitor.button('Edit with this value').click();
    assert.match(await text.inputValue(), /"a": 1/);
    await visitor.button('Discard').click();

    await visitor.button('Delete …').click();
    await visitor.confirm('Delete');
    await visitor.see('There is no such key.');
    assert.strictEqual(await visitor.get('app/config'), null);
  },

  async 'when somebody else was faster, nothing typed is lost'(visitor) {
    await visitor.put('app/shared', 'one\ntwo\n');
    await visitor.open('#/keys/app/shared');
    await visitor.button('Edit').click();
    await visitor.field('Value of app/shared').fill('one\ntwo\nmine\n');
    await visitor.put('app/shared', 'theirs\ntwo\n');
    await visitor.button('See the difference …').click();
    await visitor.confirm('Save');
    await visitor.see(/^Somebody changed the key meanwhile/, visitor.dialog);
    await visitor.dialog.locator('del').getByText('theirs').waitFor();
    assert.strictEqual(String(await visitor.get('app/shared')), 'theirs\ntwo\n');
    await visitor.page.keyboard.press('Escape');
    await visitor.link('Cluster').click();
    await visitor.page.goBack();
    await visitor.see('You typed this before and did not save it.');
    await visitor.button('See the difference …').click();
    await visitor.confirm('Save');
    await visitor.hear(/^Saved as revision/);
    assert.strictEqual(String(await visitor.get('app/shared')), 'one\ntwo\nmine\n');
  },

  async 'a change by others is told, and an address leads back in time'(visitor) {
    const { header } = await visitor.put('app/time', 'before');
    await visitor.open('#/keys/app/time');
    await visitor.see('before');
    await visitor.put('app/time', 'after');
    await visitor.see(/^Somebody changed this key/);
    await visitor.button('Show it').click();
    await visitor.see('after');
    await visitor.open(`#/keys/app/time?rev=${header.revision}`);
    await visitor.see('This was its value at revision');
    await visitor.see('before');
    await visitor.link('History').click();
    await visitor.see('version 2', visitor.page.locator('.meta'));       // the current version, not that of the time shown before
    await visitor.page.goBack();
    await visitor.link('Back to now').click();
    await visitor.see('after');
    await visitor.open('#/keys/app/time?at=never');
    await visitor.see('after');
    await visitor.field('Value as of').selectOption('an hour ago');
    await visitor.see(/no record of the revision|did not exist/);        // the member started after that time
  },

  async 'a lease is given to a key, prolonged, and ends it'(visitor) {
    const { page } = visitor;
    await visitor.open('#/keys/app/leased?edit=');
    await visitor.field('Value of app/leased').fill('v');
    await visitor.field('Lease').selectOption('a new lease');
    await visitor.field('Seconds').fill('300');
    await visitor.button('See the difference …').click();
    await visitor.confirm('Create');
    await visitor.see(/lease [0-9a-f]+, \d+ (s|min) left/);
    await visitor.button('Lease …').click();
    await visitor.confirm('Apply');
    await visitor.hear('The lease was renewed for 300 seconds.');
    await visitor.button('Lease …').click();
    await visitor.field('Action', visitor.dialog).selectOption('revoke it now');
    await visitor.see('1 key will be deleted.', visitor.dialog);
    await visitor.confirm('Apply');
    await visitor.hear('The lease was revoked and its keys were deleted.');
    await page.getByText('The key was deleted.').waitFor();
  },

  async 'a folder is searched, watched and deleted'(visitor) {
    const { page } = visitor;
    for (const name of ['a', 'b', 'c']) await visitor.put(`shop/${name}`, `a needle (.*) in ${name}`);
    await visitor.put('shop', 'the key with the name of the folder');
    await visitor.open('#/keys/shop/');
    await visitor.see('3 keys');
    await visitor.field('Search keys and values').fill('needle (.*) IN b');
    await page.keyboard.press('Enter');
    await visitor.see('1 match below shop/.');
    await page.locator('mark').getByText('needle (.*) in b').waitFor();
    await page.getByRole('link', { name: /^shop\/b/ }).click();
    await visitor.see('a needle (.*) in b', page.locator('.value'));
    await page.goBack();
    await visitor.see('1 match below shop/.');
    await visitor.link('Search all keys').click();
    await visitor.see('1 match.');

    await visitor.open('#/keys/shop/');
    await visitor.button('Live changes').click();
    await visitor.see('Waiting for changes …');
    await visitor.put('shop/d', 'new');
    await page.getByRole('row', { name: /created shop\/d 3 B/ }).waitFor();
    await visitor.button('Live changes').click();

    await visitor.button('Delete the folder …').click();
    await visitor.see('Delete 4 keys?', visitor.dialog);
    await visitor.put('shop/e', 'late');
    await visitor.confirm('Delete 4 keys');
    await visitor.see(/^A key has changed since it was loaded/, visitor.dialog);
    await page.keyboard.press('Escape');
    await visitor.button('Delete the folder …').click();
    await visitor.confirm('Delete 5 keys');
    await visitor.hear('5 keys deleted.');
    assert.ok(await visitor.get('shop'));
  },

  async 'a deleted folder and a changed key are undone'(visitor) {
    await visitor.put('undo/<img src=x>', 'a');
    const { header } = await visitor.put('undo/b', 'b');
    await visitor.call('kv/deleterange', { key: base64('undo/'), range_end: base64('undo0') });
    await visitor.put('undo/c', 'c');
    await visitor.reopen('#/keys/undo/');
    await visitor.button('Undo …').click();
    await visitor.field('Return to').fill('2999-01-01 00:00');
    await visitor.button('Preview', visitor.dialog).click();
    await visitor.see(/in the future/, visitor.dialog);
    await visitor.field('Return to').fill(header.revision);
    await visitor.button('Preview', visitor.dialog).click();
    await visitor.see('2 keys to recreate', visitor.dialog);
    await visitor.see('undo/<img src=x>', visitor.dialog);
    await visitor.isAccessible('the preview of an undo');
    await visitor.put('undo/c', 'late');
    await visitor.confirm('Write 3 keys');
    await visitor.see('1 key skipped (changed after the preview)', visitor.dialog);
    assert.deepStrictEqual([String(await visitor.get('undo/b')), String(await visitor.get('undo/c'))], ['b', 'late']);

    await visitor.reopen('#/keys/undo/c');
    await visitor.button('Undo …').click();
    await visitor.button('Preview', visitor.dialog).click();
    await visitor.see('1 key to change back', visitor.dialog);
    await visitor.confirm('Write 1 key');
    await visitor.hear('The undo is complete: 1 key written.');
    assert.strictEqual(String(await visitor.get('undo/c')), 'c');
    await visitor.call('kv/deleterange', { key: base64('undo/'), range_end: base64('undo0') });
  },

  async 'a folder with 100,000 keys opens at once, at any of them'(visitor) {
    const { page } = visitor;
    const name = (i) => `many/${String(i).padStart(6, '0')}`;
    const part = MANY / 10;
    for (let at = 0; at < MANY; at += part) {
      await visitor.call('kv/txn', { success: Array.from({ length: part }, (_, i) => ({ request_put: { key: base64(name(at + i)), value: 'dg==' } })) });
    }
    await visitor.reopen('#/keys/many/');
    await page.getByRole('treeitem', { name: /^000000/ }).waitFor();
    await visitor.see('100,000 keys');
    await page.getByRole('tree').focus();
    await page.keyboard.press('End');
    await page.getByRole('treeitem', { name: /^000210/ }).waitFor();
    assert.ok(await page.getByRole('treeitem').count() < 100, 'only what one sees is drawn');
    await visitor.reopen('#/keys/many/050000');
    await page.getByRole('treeitem', { name: /^050000/, selected: true }).waitFor();
    await visitor.call('kv/deleterange', { key: base64('many/'), range_end: base64('many0') });
  },
};
