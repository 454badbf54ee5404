// Untrusted keys and values are always shown as text, and the UI stays responsive.
const assert = require('node:assert');
const { address } = require('./visitor.js');

const attack = '<img src=x onerror="window.hacked=1"><script>window.hacked=1</script>\'"&amp;{{1}}';

// The key, the value, the visible text of the value, and the format that the UI chooses.
const hostile = [
  [`odd/${attack}`, attack, attack, 'Text'],
  ['odd/\u202egnp.exe', 'a \u202e desrever', '\\u202e', 'Text'],
  [Buffer.from([...Buffer.from('odd/'), 0xff, 0xfe, 0x41, 0]), Buffer.from([0xff, 0x41, 0xc3, 0x28]), 'ff 41 c3 28', 'Hex'],
  ['odd/controls', 'a\u0000b\u001b[31mc\rd', 'a\\x00b\\x1b[31mc\\rd', 'Text'],
  ['odd/half.json', '{"a": 1, ', '{"a": 1,', 'Text'],
  ['odd/twice.json', '{"n":12345678901234567890,"n":1e400,"t":"<b>"}', '12345678901234567890', 'JSON'],
  ['odd/deep.json', `${'{"a":'.repeat(5000)}1${'}'.repeat(5000)}`, '"a"', 'JSON'],
  ['odd/list.json', `[${'1,'.repeat(50_000)}1]`, 'Show more: 49,801 are left', 'JSON'],
  ['odd/some.yaml', 'name: x\nlist:\n  - <i>\n# note\n', 'list', 'YAML'],
  ['odd/$(touch hacked)`x` \'q\' !1', 'v', 'v', 'Text'],
  ['odd/a/', 'a key that ends like a folder', 'a key that ends like a folder', 'Text'],
  ['odd/שלום/עולם', 'שלום', 'שלום', 'Text'],
  ['odd//', 'a folder without a name', 'a folder without a name', 'Text'],
];

/** The beginning of a pod, as Kubernetes stores it. */
function pod() {
  const field = (number, value) => Buffer.concat([Buffer.from([number * 8 + 2, Buffer.byteLength(value)]), Buffer.from(value)]);
  const meta = Buffer.concat([field(1, 'web-1'), field(3, 'default')]);
  const spec = field(2, Buffer.concat([field(1, 'web'), field(2, 'nginx:1.27')]));
  return Buffer.concat([Buffer.from('k8s\0'), field(1, Buffer.concat([field(1, 'v1'), field(2, 'Pod')])), field(2, Buffer.concat([field(1, meta), field(2, spec)]))]);
}

module.exports = {
  async 'whatever a key or value holds appears as text'(visitor) {
    const { page } = visitor;
    for (const [key, value] of hostile) await visitor.put(key, value);
    for (const [key, value, seen, format] of hostile) {
      await visitor.open(`#/keys/${address(key)}?key=`);
      await page.locator('.value').getByText(seen).first().waitFor();
      await page.getByRole('button', { name: format, exact: true, pressed: true }).waitFor();
      for (const other of await page.getByRole('group', { name: 'Show as' }).getByRole('button').all()) await other.click();
      await visitor.link('History').click();
      await visitor.see('Created at revision');
      assert.deepStrictEqual(await page.evaluate(() => [window.hacked, document.querySelectorAll('main img, main script').length]), [undefined, 0], String(value).slice(0, 50));
    }
    await visitor.open('#/keys/odd/?find=window.hacked&in=both');
    await visitor.see(/^1 match/);
    await visitor.open('#/keys/odd/');
    await page.getByRole('treeitem', { name: /^\\u202egnp\.exe/ }).waitFor();
    await page.getByRole('treeitem', { name: /^\\xff\\xfeA\\x00/ }).waitFor();
    assert.strictEqual(await page.evaluate(() => window.hacked), undefined);
  },

  async 'a megabyte on one line does not stop the page'(visitor) {
    const { page } = visitor;
    await visitor.put('odd/line', 'x'.repeat(1 << 20));
    await visitor.open('#/keys/odd/line');
    await visitor.see('Show more: 998,576 characters are left');
    await visitor.button('Show all').click();
    await page.waitForFunction(() => document.querySelector('.value pre').textContent.length === 1 << 20);
    await visitor.link('Cluster').click();
    await page.getByRole('heading', { level: 1, name: /^All is well/ }).waitFor();
  },

  async 'a Kubernetes object says what it is'(visitor) {
    await visitor.put('registry/pods/default/web-1', pod());
    await visitor.open('#/keys/registry/pods/default/web-1');
    for (const text of ['Pod', 'web-1', 'default']) await visitor.see(text, visitor.page.locator('.envelope'));
    await visitor.see('The rest of the object, by field numbers');
    await visitor.page.getByText('The rest of the object, by field numbers').click();
    await visitor.see('nginx:1.27');
  },
};
