// Performs each administrative action once.
const assert = require('node:assert');
const { execFileSync, spawn } = require('node:child_process');
const path = require('node:path');

/** Presses a dialog's button again while the member refuses, which it may do for some seconds after a start. */
async function insist(visitor, button, said) {
  await visitor.confirm(button);
  await visitor.until(said, async () => {
    if (await visitor.page.getByText(said).count() > 0) return true;
    const again = visitor.button(button, visitor.dialog);
    if (await again.isEnabled({ timeout: 100 }).catch(() => false)) await again.click({ timeout: 100 }).catch(() => {});
    return false;
  });
}

module.exports = {
  async 'the former addresses under #/care/ still open the Admin view'(visitor) {
    await visitor.open('#/care/data');
    await visitor.button('Compact …').waitFor();
    await visitor.link('Admin').and(visitor.page.locator('[aria-current=page]')).waitFor();
  },

  async 'the leader moves where one wants it'(visitor) {
    const { page, setting } = visitor;
    if (setting.members.length === 1) return;
    for (let i = 0; i < 2; i++) {                          // in at least one of the two rounds, the member that serves the UI is not the leader
      await visitor.open('#/admin/members');
      const lead = page.getByRole('button', { name: /^Transfer leadership: / }).first();
      const name = (await lead.getAttribute('aria-label')).split(': ')[1];
      await lead.click();
      assert.match(await visitor.dialog.locator('code').textContent(), /^etcdctl --endpoints=\S+ move-leader [0-9a-f]+$/);
      await visitor.confirm('Transfer leadership');
      await visitor.hear(`${name} is now the leader.`);
      await visitor.open('#/');
      await page.getByRole('heading', { level: 1, name: `All is well. ${name} leads 3 members.` }).waitFor();
    }
  },

  async 'a member is added, started with what the page shows, promoted and removed'(visitor) {
    const { page, setting: { spare } } = visitor;
    await visitor.open('#/admin/members');
    await visitor.button('Add a member …').click();
    await visitor.field('Name', visitor.dialog).fill('new');
    await visitor.field('Peer URLs', visitor.dialog).fill('nonsense');
    await visitor.confirm('Add');
    await visitor.see(/member URLs are invalid|unhealthy cluster/, visitor.dialog);
    await visitor.field('Peer URLs', visitor.dialog).fill(spare.peerUrl);
    await insist(visitor, 'Add', /^new is added/);
    const flags = await visitor.dialog.locator('code').textContent();
    const command = `exec ${spare.command} --data-dir=${path.join(spare.folder, 'new')} --listen-peer-urls=${spare.peerUrl} --listen-client-urls=${spare.clientUrl} --advertise-client-urls=${spare.clientUrl} ${flags}`;
    const member = spawn('bash', ['-c', command], { stdio: 'ignore' });
    try {
      await page.keyboard.press('Escape');
      await visitor.button('Promote: new').click();
      await insist(visitor, 'Promote', 'new is now a voting member.');
      await visitor.button('URLs: new').click();
      await visitor.confirm('Change');
      await visitor.hear('The peer URLs of new are changed.');
      await visitor.button('Remove: new').click();
      await visitor.see(/^This cannot be undone/, visitor.dialog);
      await insist(visitor, 'Remove new', 'new is removed.');
      await page.getByRole('row', { name: /^new/ }).waitFor({ state: 'detached' });
    } finally {
      member.kill('SIGKILL');
    }
  },

  async 'a snapshot is downloaded whole'(visitor) {
    await visitor.open('#/admin/data');
    await visitor.button('Download a snapshot …').click();
    const [download] = await Promise.all([visitor.page.waitForEvent('download'), visitor.button('Download', visitor.dialog).click()]);
    const file = path.join(visitor.setting.spare.folder, download.suggestedFilename());
    await download.saveAs(file);
    assert.match(execFileSync('etcdctl', ['snapshot', 'status', file], { encoding: 'utf8', env: { ...process.env, ETCDCTL_API: '3' } }), /^[0-9a-f]+, \d+, \d+, /);
  },

  async 'the history is compacted, and the page says where it ends'(visitor) {
    for (const value of ['1', '2', '3']) await visitor.put('app/old', value);
    await visitor.open('#/admin/data');
    await visitor.button('Compact …').click();
    await visitor.field('Keep', visitor.dialog).selectOption('no history');
    await visitor.confirm('Compact');
    await visitor.hear(/^The history before revision/);
    await visitor.open('#/keys/app/old?history=');
    await visitor.see(/^Older versions were removed by a compaction at revision/);
    await visitor.open('#/keys/app/old?rev=1');
    await visitor.see('A compaction has removed the value from that time.');
  },

  async 'a compaction uses the revision that was typed'(visitor) {
    const typed = (await visitor.put('app/typed', '1')).header.revision;
    for (const value of ['2', '3']) await visitor.put('app/typed', value);
    await visitor.reopen('#/admin/data');
    await visitor.button('Compact …').click();
    await visitor.field('Revision', visitor.dialog).fill(typed);
    assert.strictEqual(await visitor.field('Keep', visitor.dialog).inputValue(), 'from');
    assert.match(await visitor.dialog.locator('code').textContent(), new RegExp(` compaction ${typed}$`));
    await visitor.confirm('Compact');
    await visitor.hear(/^The history before revision/);
    const { kvs } = await visitor.call('kv/range', { key: Buffer.from('app/typed').toString('base64'), revision: typed });
    assert.strictEqual(Buffer.from(kvs[0].value, 'base64').toString(), '1');
  },

  async 'an alarm says what to do and is disarmed'(visitor) {
    const { members } = await visitor.call('cluster/member/list');
    await visitor.call('maintenance/alarm', { action: 'ACTIVATE', memberID: members[0].ID, alarm: 'NOSPACE' });
    await visitor.reopen('#/');
    await visitor.page.getByRole('heading', { level: 1, name: 'The store is full, so writes are refused.' }).waitFor();
    await visitor.see(/^etcdctl alarm disarm$/);
    await visitor.open('#/admin/data');
    await visitor.button('Disarm NOSPACE …').click();
    await visitor.confirm('Disarm');
    await visitor.see('There are no alarms.');
  },
};
