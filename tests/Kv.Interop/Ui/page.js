// Runs all UI steps against the members listed in the JSON argument. Prints one line per step, and fails at the end with the names of the failed steps.
const { Visitor, run } = require('./visitor.js');

const setting = JSON.parse(process.argv[2]);
const { on, off } = require('./users.js');
const [cluster, keys, admin, lists] = ['cluster', 'keys', 'admin', 'lists'].map((name) => require(`./${name}.js`));
const plans = {
  three: [cluster, keys, require('./commands.js'), admin, on, lists, off, require('./losses.js')],
  one: [cluster, require('./parts.js'), on, keys, require('./values.js'), lists, admin, require('./looks.js'), off],
};

async function main() {
  const failed = await run(await Visitor.come(setting), Object.assign({}, ...plans[setting.plan]));
  if (failed.length > 0) throw new Error(`${failed.length} failed: ${failed.join('; ')}`);
}

main().then(() => process.exit(0), (error) => { console.error(error.message); process.exit(1); });
