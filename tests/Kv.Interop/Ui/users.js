// Creates users and roles in the UI, then logs in as those users to check their permissions.
const assert = require('node:assert');

async function logIn(visitor, name, password = name) {
  await visitor.field('User', visitor.dialog).fill(name);
  await visitor.field('Password', visitor.dialog).fill(password);
  await visitor.button('Log in', visitor.dialog).click();
}

async function addUser(visitor, name, role) {
  await visitor.button('Add a user …').click();
  await visitor.field('Name', visitor.dialog).fill(name);
  await visitor.field('Password', visitor.dialog).fill(name);
  await visitor.confirm('Add');
  await visitor.button(`Grant a role: ${name}`).click();
  await visitor.field('Role', visitor.dialog).selectOption(role);
  await visitor.confirm('Grant');
  await visitor.page.getByRole('row', { name: new RegExp(`^${name} ${role}`) }).waitFor();
}

exports.on = {
  async 'roles and users are made, and users are turned on'(visitor) {
    const { page } = visitor;
    await visitor.open('#/admin/roles');
    await visitor.button('Add a role …').click();
    await visitor.field('Name', visitor.dialog).fill('app');
    await visitor.confirm('Add');
    for (const [scope, key, seen] of [['all that begin with', 'app/', 'read and write all below app/'], ['only the key', 'one', 'read and write only one']]) {
      await visitor.button('Grant: app').click();
      await visitor.field('Which keys', visitor.dialog).selectOption(scope);
      await visitor.field('Key', visitor.dialog).fill(key);
      await visitor.confirm('Grant');
      await page.getByRole('listitem').filter({ hasText: seen }).waitFor();
    }
    await visitor.button('Revoke …').last().click();
    await visitor.confirm('Revoke');
    await page.getByRole('listitem').filter({ hasText: 'only one' }).waitFor({ state: 'detached' });

    await visitor.open('#/admin/users');
    await visitor.button('Enable authentication …').click();
    await visitor.confirm('Enable authentication');
    await visitor.see('root user does not exist', visitor.dialog);
    await page.keyboard.press('Escape');
    await addUser(visitor, 'alice', 'app');
    await addUser(visitor, 'root', 'root');
    await visitor.button('Enable authentication …').click();
    await visitor.confirm('Enable authentication');
    await logIn(visitor, 'root', 'wrong');
    await visitor.see(/authentication failed/, visitor.dialog);
    await logIn(visitor, 'root');
    await visitor.see(/^Authentication is enabled/);
    await visitor.button('Log out root').waitFor();
  },

  async 'a user sees what he may, and an expired login loses nothing typed'(visitor) {
    const { page } = visitor;
    await visitor.put('secret', 's');
    await visitor.put('app/own', 'mine');
    await visitor.button('Log out root').click();
    await visitor.see('Log in to continue.');
    await visitor.reopen('#/');
    await page.getByRole('heading', { level: 1, name: /^All is well/ }).waitFor();
    await visitor.see('Only root can see which clients and keys are busy.');
    await visitor.button('Log in').click();
    await visitor.field('User', visitor.dialog).waitFor();
    await page.keyboard.press('Escape');
    await visitor.link('Services').click();
    await visitor.button('Log in …').click();
    await logIn(visitor, 'alice');
    await visitor.button('Log out alice').waitFor();
    await visitor.see(/^There is no service that you may read/);
    await visitor.open('#/keys/secret');
    await visitor.see('permission denied');
    await visitor.open('#/keys/app/own');
    await visitor.button('Edit').click();
    await visitor.field('Value of app/own').fill('mine too');
    await page.evaluate(() => sessionStorage.setItem('kv-token', 'expired.1'));
    await visitor.see(/^Your login has expired/);
    await logIn(visitor, 'alice');
    await visitor.button('See the difference …').click();
    await visitor.confirm('Save');
    await visitor.hear(/^Saved as revision/);
    assert.strictEqual(String(await visitor.get('app/own')), 'mine too');
    await visitor.button('Log out alice').click();
    await visitor.see('Log in to continue.');
    await logIn(visitor, 'root');
    await visitor.button('Log out root').waitFor();
  },
};

exports.off = {
  async 'users and roles are deleted, and users are turned off'(visitor) {
    const { page } = visitor;
    await visitor.open('#/admin/users');
    await visitor.button('Password: alice').click();
    await visitor.field('Password', visitor.dialog).fill('other');
    await visitor.confirm('Change');
    await visitor.hear('alice has a new password.');
    await visitor.button('Revoke a role: alice').click();
    await visitor.confirm('Revoke');
    await page.getByRole('row', { name: /^alice none/ }).waitFor();
    await visitor.button('Delete: alice').click();
    await visitor.confirm('Delete');
    await page.getByRole('row', { name: /^alice/ }).waitFor({ state: 'detached' });
    await visitor.open('#/admin/roles');
    await visitor.button('Delete: app').click();
    await visitor.confirm('Delete');
    await page.getByRole('row', { name: /^app/ }).waitFor({ state: 'detached' });
    await visitor.open('#/admin/users');
    await visitor.button('Disable authentication …').click();
    await visitor.confirm('Disable authentication');
    await visitor.see(/^Authentication is disabled/);
  },
};
