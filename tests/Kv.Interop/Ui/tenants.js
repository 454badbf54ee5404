// The Tenants view. Argument: the URL of a member on which the tenant web is full because of the tenant shop.
const assert = require('assert');
const { Visitor, run } = require('./visitor.js');

const steps = {
  async 'the tab names the cause of a full tenant, and shows prefixes as text'(visitor) {
    await visitor.open('#/');
    await visitor.link('Tenants').click();
    await visitor.see('--history of tenant shop');
    await visitor.see('<img src=x>/');
    assert.strictEqual(await visitor.page.locator('main img').count(), 0);
  },

  async 'it shows rates, and fits a phone'(visitor) {
    await visitor.see('/s');
    await visitor.isAccessible('tenants');
    await visitor.page.setViewportSize({ width: 390, height: 844 });
    await visitor.isAccessible('tenants on a phone');
  },
};

async function main() {
  const failed = await run(await Visitor.come({ url: process.argv[2] }), steps);
  if (failed.length > 0) throw new Error(`failed: ${failed.join('; ')}`);
}

main().then(() => process.exit(0), (error) => { console.error(error.message); process.exit(1); });
