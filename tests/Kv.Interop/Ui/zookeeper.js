// The ZooKeeper view. The arguments are the member's URL and its port for ZooKeeper's clients.
const assert = require('node:assert');
const { once } = require('node:events');
const net = require('node:net');
const { Visitor, run } = require('./visitor.js');

const [url, port] = process.argv.slice(2);
const MARKUP = '<img src=x onerror=alert(1)>';
const ODD = `a+b & 50%41 #? ${MARKUP}`;
const [CREATE, SET_DATA, PING, EPHEMERAL] = [1, 5, 11, 1];

/** Encodes numbers as four bytes, and strings behind their length. */
const encode = (...fields) => Buffer.concat(fields.map((field) => {
  if (typeof field === 'string') return encode(Buffer.byteLength(field), Buffer.from(field));
  return typeof field === 'number' ? Buffer.from(Int32Array.of(field).buffer).reverse() : field;
}));

/** Opens a session, and returns a function that sends a request. The steps wait for the effects, so replies are dropped. */
async function connect() {
  const socket = net.connect(Number(port), '127.0.0.1');
  const send = (...fields) => socket.write(encode(encode(...fields).length, ...fields));
  send(0, Buffer.alloc(8), 40_000, Buffer.alloc(8), '\0'.repeat(16));
  await once(socket.resume(), 'data');
  setInterval(() => send(-2, PING), 5000);
  let xid = 0;
  return (...fields) => send(++xid, ...fields);
}

let request;
const create = (path, data = '', flags = 0, acl = [31, 'world', 'anyone']) => request(CREATE, path, data, 1, ...acl, flags);

const steps = {
  async 'the tab appears with the tree, and children are paged'(visitor) {
    await visitor.open('#/zookeeper/');
    await visitor.see('served by');
    await visitor.see('the store has no tree');
    assert.strictEqual(await visitor.link('ZooKeeper').count(), 0);
    request = await connect();
    create('/app', '{"replicas":3}');
    for (let i = 100; i < 160; i++) create(`/app/job-${i}`);
    create(`/app/${ODD}`, MARKUP, EPHEMERAL, [3, 'digest', `${MARKUP}:c2VjcmV0`]);
    await visitor.link('app').click();
    await visitor.link('ZooKeeper').waitFor();
    await visitor.see('1–50 of 61');
    await visitor.see('replicas');
    await visitor.isAccessible('a node');
    await visitor.button('Next').click();
    await visitor.link('job-159').waitFor();
    request(SET_DATA, '/app', 'changed', -1);
    await visitor.see('changed');
  },

  async 'an ephemeral node shows its text as text, and leads to its session and lease'(visitor) {
    const { page } = visitor;
    await visitor.field('Search names').fill('onerror');
    await visitor.see('1–1 of 1');
    await visitor.link(ODD).click();
    await visitor.see(`digest:${MARKUP}:x`);
    await visitor.see(MARKUP, page.locator('.value'));
    assert.strictEqual(await page.locator('main img').count(), 0);
    assert.strictEqual(await visitor.link('app/').getAttribute('href'), '#/zookeeper/?path=/app');
    await visitor.link(/^0x/).click();
    await visitor.link(/onerror/).waitFor();
    await page.locator('[data-head=Lease] a').click();
    await visitor.button(/renew or revoke/).waitFor();
  },

  async 'the keys of the tree cannot be edited, and other keys can'(visitor) {
    await visitor.reopen('#/keys/zookeeper/node');
    await visitor.see('Only ZooKeeper\'s clients can change');
    assert.strictEqual(await visitor.button('Edit').count(), 0);
    await visitor.open('#/keys/zookeeper');
    await visitor.button('Edit').waitFor();
  },
};

Visitor.come({ url }).then((visitor) => run(visitor, steps)).then((failed) => process.exit(failed.length === 0 ? 0 : 1));
