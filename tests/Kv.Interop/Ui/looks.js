// Checks each view and some dialogs on a desktop and a phone, light and dark: axe finds no violation, and nothing is wider than the screen.
const sights = [
  ['#/', 'Largest folders'], ['#/keys/', /^\d[\d,]* keys?$/], ['#/keys/look/json', '"a"'], ['#/keys/look/json?history=', 'Changed at revision'], ['#/keys/?find=look&in=both', /^\d+ match/],
  ['#/services/', '1–50 of'], ['#/services/?service=web', 'disk full'], ['#/locks/', 'patroni'], ['#/locks/leases', 'patroni'],
  ['#/admin/members', 'Add a member …'], ['#/admin/data', 'There are no alarms.'], ['#/admin/users', /^Authentication is/], ['#/admin/roles', 'Add a role …'],
];

module.exports = {
  async 'everything can be read by everybody, on a phone too'(visitor) {
    const { page } = visitor;
    for (const value of ['{"a":1}', '{"a":[1,true,"x"]}']) await visitor.put('look/json', value);
    for (const [colorScheme, width, height] of [['light', 1280, 800], ['dark', 390, 844]]) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height });
      for (const [address, seen] of sights) {
        await visitor.open(address);
        await visitor.see(seen);
        await visitor.isAccessible(`${address} ${colorScheme} ${width}`);
      }
      await visitor.open('#/keys/look/json');
      await visitor.button('Edit').click();
      await visitor.page.locator('textarea').fill('{"a":2');
      await visitor.button('See the difference …').click();
      await visitor.see(/^The value is no longer valid JSON/, visitor.dialog);
      await visitor.isAccessible(`saving ${colorScheme} ${width}`);
      await page.keyboard.press('Escape');
      await visitor.button('Discard').click();
      await visitor.see('"a"');
    }
    await page.emulateMedia({ colorScheme: 'light' });
    await page.setViewportSize({ width: 1280, height: 800 });
  },
};
