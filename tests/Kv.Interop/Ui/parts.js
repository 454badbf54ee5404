// Tests the UI's pure functions with many inputs. They run in the browser, from the files that the member serves.
const assert = require('node:assert');
const { execFileSync } = require('node:child_process');

/** Runs a function in the page, and passes it the named module, a seeded random generator and the values. */
const within = (visitor, name, test, ...values) => visitor.page.evaluate(`(async () => {
  const part = await import(new URL('${name}', document.baseURI).href);
  let seed = 20261224;
  const random = (below) => { seed = (Math.imul(seed, 1103515245) + 12345) >>> 0; return Math.floor((seed / 2 ** 32) * below); };
  return (${test})(part, random, ...${JSON.stringify(values)});
})()`);

module.exports = {
  async 'a difference makes one text out of the other'(visitor) {
    await visitor.open('#/');
    const wrong = await within(visitor, 'diff.js', ({ compareLines }, random) => {
      const lines = (most) => Array.from({ length: random(most) }, () => 'abcde'[random(5)]);
      for (let i = 0; i < 500; i++) {
        const [a, b] = [lines(40), lines(40)];
        const found = compareLines(a, b);
        const of = (kind) => found.filter((one) => one.kind !== kind).map((one) => one.line).join('');
        if (of('new') !== a.join('') || of('gone') !== b.join('')) return [a, b, found];
      }
      return null;
    });
    assert.strictEqual(wrong, null);
  },

  async 'any bytes survive the editor and the address'(visitor) {
    const wrong = await within(visitor, 'edit.js', async ({ toField, fromField }, random) => {
      const { fromAddress, toAddress, equal, utf8 } = await import(new URL('bytes.js', document.baseURI).href);
      const parts = [[0], [13, 10], [10], [13], [0xff], [0xe2, 0x80, 0xae], ...Array.from('a{}":, \\[]1%?#/', (character) => [character.charCodeAt(0)])];
      const texts = ['{"a":[1,"x y",{}],"b":{}}', '[]', '{"a" :1}', '"\\u0000"', '\ufeff{"a":1}', 'a\r\nb\r\n', 'a\r\nb\n'].map(utf8);
      for (let i = 0; i < 1000; i++) {
        const bytes = texts[i] ?? Uint8Array.from(Array.from({ length: random(12) }, () => parts[random(parts.length)]).flat());
        if (!equal(fromField(toField(bytes)), bytes) || !equal(fromAddress(toAddress(bytes)), bytes)) return [...bytes];
      }
      return null;
    });
    assert.strictEqual(wrong, null);
  },

  async 'a shell reads quoted words as they are'(visitor) {
    const { words, quoted } = await within(visitor, 'shell.js', ({ quote }, random) => {
      const words = Array.from({ length: 300 }, () => Array.from({ length: random(8) }, () => (random(3) === 0 ? 1 + random(255) : '$`\'"\\!* ~a-#'.charCodeAt(random(12)))));
      return { words, quoted: words.map((word) => quote(Uint8Array.from(word))) };
    });
    const read = execFileSync('bash', ['-c', `printf '%s\\0' ${quoted.join(' ')}`]);
    assert.strictEqual(read.toString('latin1'), words.map((word) => `${String.fromCharCode(...word)}\0`).join(''));
  },

  async 'JSON is written as YAML'(visitor) {
    const yaml = await within(visitor, 'yaml.js', ({ jsonToYaml }, _, text) => jsonToYaml(text), '{"name":"a b","on":"yes","big":12345678901234567890,"list":[1,{"x":"1","y":[]},[2,3]],"text":"one\\n two\\n","none":{}}');
    assert.strictEqual(yaml, `name: a b
"on": "yes"
big: 12345678901234567890
list:
  - 1
  - x: "1"
    "y": []
  - - 2
    - 3
text: |
  one
   two
none: {}`);
  },

  async 'the worst is said first, with what to do'(visitor) {
    const said = await within(visitor, 'verdict.js', ({ verdict }) => {
      const members = ['a', 'b', 'c'].map((name) => ({ id: name, name }));
      const overview = (...severities) => ({ leader: 'a', members, findings: severities.map((severity) => ({ severity, summary: `A ${severity}.`, advice: '' })) });
      return [
        overview(),
        { ...overview(), members: [members[0]] },
        overview('notice'),
        overview('warning', 'notice'),
        overview('failure', 'warning'),
      ].map((one) => verdict(one)).map(({ level, headline, others }) => [level, headline, ...others.map(({ what }) => what)]);
    });
    assert.deepStrictEqual(said, [
      ['good', 'All is well. a leads 3 members.'],
      ['good', 'All is well. a runs alone.'],
      ['good', 'All is well. a leads 3 members.', 'Notice: A notice.'],
      ['look', 'A warning.', 'Notice: A notice.'],
      ['bad', 'A failure.', 'A warning.'],
    ]);
  },
};
