// Stops the members one after the other. This step runs last, because they are not restarted.
const assert = require('node:assert');

module.exports = {
  async 'the page says which member is gone, and when writes wait'(visitor) {
    const { page, setting } = visitor;
    await visitor.open('#/');
    await page.getByRole('heading', { level: 1, name: /^All is well/ }).waitFor();
    const [, second, third] = setting.members;
    process.kill(third.pid, 'SIGKILL');
    await page.getByRole('heading', { level: 1, name: `${third.name} cannot be reached: the connection is refused.` }).waitFor();
    await visitor.see(/writes stop if another member fails/);
    process.kill(second.pid, 'SIGKILL');
    await page.getByRole('heading', { level: 1, name: 'There is no leader, so writes wait.' }).waitFor();
    await visitor.see(new RegExp(`^${second.name} and ${third.name} cannot be reached, and 2 of 3 members must be running`));
    assert.match(await page.title(), /^! There is no leader/);
  },
};
