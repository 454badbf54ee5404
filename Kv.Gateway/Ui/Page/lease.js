// The lease dialog: renew the lease once, or revoke it with all its keys.
import { action } from './action.js';
import { call, leaseNumber, stream } from './api.js';
import { fromBase64, keyText } from './bytes.js';
import { h } from './dom.js';
import { say } from './notice.js';
import { plural } from './units.js';

const NAMED = 20;

async function renew(id) {
  for await (const { TTL } of stream('lease/keepalive', { ID: leaseNumber(id) }, AbortSignal.timeout(10_000))) {
    return Number(TTL ?? 0) > 0 ? `The lease was renewed for ${plural(Number(TTL), 'second')}.` : 'The lease no longer exists.';
  }
  return 'The member did not report the TTL of the lease.';
}

export async function leaseDialog({ id }) {
  let status;
  try {
    status = await call('lease/timetolive', { ID: leaseNumber(id), keys: true });
  } catch (failure) {
    say(failure.message);
    return;
  }
  const keys = (status.keys ?? []).map(fromBase64);
  action({
    title: `Lease ${id}`,
    about: [h('p', `${plural(keys.length, 'key')} ${keys.length === 1 ? 'is' : 'are'} deleted when the lease ends:`), h('ul.plain', keys.slice(0, NAMED).map((key) => h('li', keyText(key))), keys.length > NAMED ? h('li.quiet', `and ${keys.length - NAMED} more`) : null)],
    fields: [{ name: 'what', label: 'Action', options: [['renew', 'renew it once'], ['revoke', 'revoke it now']] }],
    command: ({ what }) => (what === 'revoke' ? ['lease', 'revoke', id] : ['lease', 'keep-alive', '--once', id]),
    warning: ({ what }) => (what === 'revoke' ? `${plural(keys.length, 'key')} will be deleted.` : null),
    submit: 'Apply',
    async perform({ what }) {
      if (what !== 'revoke') return renew(id);
      await call('lease/revoke', { ID: leaseNumber(id) });
      return 'The lease was revoked and its keys were deleted.';
    },
  });
}
