// A client certificate identifies the user without a login. Arguments: the UI's URL, then the certificate and key of root and of alice.
const { Visitor, base64, run } = require('./visitor.js');

const [url, ...files] = process.argv.slice(2);
const come = (certPath, keyPath) => Visitor.come({ url }, { clientCertificates: [{ origin: url, certPath, keyPath }] });

const calls = [
  ['kv/put', { key: base64('secret'), value: base64('s') }], ['kv/put', { key: base64('app/own'), value: base64('mine') }],
  ...['root', 'alice'].map((name) => ['auth/user/add', { name, options: { no_password: true } }]),
  ['auth/user/grant', { user: 'root', role: 'root' }], ['auth/role/add', { name: 'app' }],
  ['auth/role/grant', { name: 'app', perm: { permType: 'READWRITE', key: base64('app/'), range_end: base64('app0') } }],
  ['auth/user/grant', { user: 'alice', role: 'app' }], ['auth/enable', {}],
];

async function main() {
  const root = await come(files[0], files[1]);
  const failed = await run(root, {
    async 'an administrator by his certificate'() {
      for (const [name, request] of calls) await root.call(name, request);
      await root.open('#/keys/secret');
      await root.see('s', root.page.locator('.value'));
      await root.see('root', root.page.locator('#tools'));
    },
  });
  const alice = await come(files[2], files[3]);
  failed.push(...await run(alice, {
    async 'a user by his certificate'() {
      await alice.open('#/keys/app/own');
      await alice.see('mine', alice.page.locator('.value'));
      await alice.see('alice', alice.page.locator('#tools'));
      await alice.open('#/keys/secret');
      await alice.see('permission denied');
    },
  }));
  if (failed.length > 0) throw new Error(`failed: ${failed.join('; ')}`);
}

main().then(() => process.exit(0), (error) => { console.error(error.message); process.exit(1); });
