// A replica in the first view. The argument is a voter's URL.
const { Visitor, run } = require('./visitor.js');

const steps = {
  async 'the lag of a replica is a time'(visitor) {
    await visitor.open();
    const row = visitor.page.getByRole('table').first().getByRole('row').filter({ hasText: /replica/i });
    await row.locator('td[data-head="Behind"]').filter({ hasText: /^[\d.]+\s*m?s$/ }).waitFor();
  },
};

Visitor.come({ url: process.argv[2] }).then((visitor) => run(visitor, steps)).then((failed) => process.exit(failed.length === 0 ? 0 : 1));
