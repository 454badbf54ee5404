// Exercises Node's consul. Argument: the port. Prints one line per step and stops at the first failure.
const assert = require("assert");
const path = require("path");
const Consul = require(path.join(process.env.KV_INTEROP_NODE_MODULES, "consul"));

async function main() {
  const consul = new Consul({ host: "127.0.0.1", port: process.argv[2] });

  assert.strictEqual(await consul.kv.set("js/a", "1"), true);
  assert.strictEqual(await consul.kv.set({ key: "js/b c", value: "2", flags: 7 }), true);
  const a = await consul.kv.get("js/a");
  assert.deepStrictEqual([a.Key, a.Value, a.Flags, a.LockIndex], ["js/a", "1", 0, 0]);
  assert.deepStrictEqual(await consul.kv.keys("js/"), ["js/a", "js/b c"]);
  assert(!(await consul.kv.set({ key: "js/a", value: "x", cas: "1" })));
  assert.strictEqual(await consul.kv.set({ key: "js/a", value: "3", cas: a.ModifyIndex }), true);
  assert.strictEqual(await consul.kv.get("js/none"), undefined);
  console.log("kv");

  const seen = [];
  const watch = consul.watch({ method: consul.kv.get, options: { key: "js/a" }, backoffFactor: 10 });
  const done = new Promise((resolve, reject) => {
    watch.on("change", (data) => {
      seen.push(data.Value);
      if (data.Value === "3") consul.kv.set("js/a", "4").catch(reject);
      if (data.Value === "4") resolve();
    });
    watch.on("error", reject);
  });
  await done;
  watch.end();
  assert.deepStrictEqual(seen, ["3", "4"]);
  console.log("watch");

  const txn = await consul.transaction.create([
    { KV: { Verb: "set", Key: "js/t", Value: Buffer.from("t").toString("base64") } },
    { KV: { Verb: "get", Key: "js/t" } },
  ]);
  assert.strictEqual(txn.Results.length, 2);
  await consul.kv.del({ key: "js/", recurse: true });
  assert.strictEqual(await consul.kv.get("js/t"), undefined);
  console.log("transaction");

  const { ID: session } = await consul.session.create({ name: "js", ttl: "10s", lockdelay: "0s" });
  assert.strictEqual(await consul.kv.set({ key: "lock", value: "me", acquire: session }), true);
  assert.strictEqual((await consul.kv.get("lock")).Session, session);
  assert.strictEqual((await consul.session.renew(session))[0].ID, session);
  assert.strictEqual((await consul.session.list()).length, 1);
  assert.strictEqual(await consul.kv.set({ key: "lock", value: "", release: session }), true);
  await consul.session.destroy(session);
  assert.deepStrictEqual(await consul.session.list(), []);
  console.log("session");
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
