// Runs Node's etcd3 as the user alice, who may access the prefix own/, and as root, who changes her password. Argument: the address.
const assert = require('node:assert');
const { Etcd3 } = require(require.resolve('etcd3', { paths: [process.env.KV_INTEROP_NODE_MODULES] }));

const as = (username, password = username) => new Etcd3({ hosts: [`http://${process.argv[2]}`], auth: { username, password } });

async function main() {
  const alice = as('alice');
  await alice.put('own/a').value('1');
  assert.deepStrictEqual(await alice.getAll().prefix('own/').strings(), { 'own/0': '0', 'own/a': '1' });
  console.log('own keys');

  await assert.rejects(alice.get('secret').string(), /permission denied/);
  await assert.rejects(alice.put('secret').value('x'), /permission denied/);
  await assert.rejects(alice.getAll().strings(), /permission denied/);
  console.log('others refused');

  const watcher = await alice.watch().prefix('own/').create();
  const seen = new Promise((resolve) => watcher.on('put', resolve));
  await alice.put('own/a').value('2');
  assert.strictEqual((await seen).value.toString(), '2');
  await watcher.cancel();
  console.log('watch');

  const root = as('root');
  await root.user('alice').setPassword('new');                 // invalidates the token: the library logs in again and fails
  await assert.rejects(alice.get('own/a').string());
  const again = as('alice', 'new');
  assert.strictEqual(await again.get('own/a').string(), '2');
  console.log('new password');
  for (const client of [alice, root, again]) client.close();
}

main().catch((failure) => { console.error(failure); process.exit(1); });
