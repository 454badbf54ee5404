// Runs the commands that the UI shows verbatim in a shell.
const assert = require('node:assert');
const { address } = require('./visitor.js');

module.exports = {
  async 'the command for a shell does the same with any key and value'(visitor) {
    const [key, value] = ['odd/it\'s $HOME `x` \u202e!', 'a "b" \\ \'c\' \u001b\nd'];
    await visitor.open(`#/keys/${address(key)}?edit=`);
    await visitor.page.locator('textarea').fill('something else');
    await visitor.page.locator('textarea').fill(value.replace('\u001b', ''));
    await visitor.button('See the difference …').click();
    await visitor.runShownCommand();
    assert.strictEqual(String(await visitor.get(key)), value.replace('\u001b', ''));
    await visitor.page.keyboard.press('Escape');
    await visitor.button('Discard').click();
    await visitor.button('Delete …').click();
    await visitor.runShownCommand();
    assert.strictEqual(await visitor.get(key), null);
    await visitor.page.keyboard.press('Escape');
  },
};
