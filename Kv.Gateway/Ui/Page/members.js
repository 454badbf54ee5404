// Adds, promotes and removes members, and moves the leader.
import { action, here } from './action.js';
import { call, decimal } from './api.js';
import { changeButton, commandLine, h } from './dom.js';
import { quote } from './shell.js';
import { refreshState, state, stateText, watchState } from './state.js';
import { table } from './table.js';

const urls = (text) => text.split(/[\s,]+/).filter(Boolean);
const nameOf = (member) => member.name || member.id;

/** The flags with which a newly added member must be started. */
function startFlags(name, { member, members }) {
  const initial = members.flatMap((one) => (one.peerURLs ?? []).map((url) => `${one.ID === member.ID ? name : one.name ?? ''}=${url}`)).join(',');
  return [`--name=${name}`, `--initial-cluster=${initial}`, `--initial-advertise-peer-urls=${member.peerURLs.join(',')}`, '--initial-cluster-state=existing'].map(quote).join(' ');
}

function add() {
  action({
    title: 'Add a member',
    about: [h('p', 'A learner copies all data first and does not vote until it is promoted, so it cannot stall the cluster.')],
    fields: [
      { name: 'name', label: 'Name', required: true, autofocus: true },
      { name: 'urls', label: 'Peer URLs', required: true, placeholder: 'http://10.0.0.4:2380', hint: 'Where the other members will reach it.' },
      { name: 'learner', label: 'As a learner', type: 'checkbox', value: true },
    ],
    command: ({ name, urls: typed, learner }) => ['member', 'add', name || 'NAME', ...(learner ? ['--learner'] : []), `--peer-urls=${urls(typed).join(',') || 'URL'}`],
    warning: ({ learner }) => (learner ? null : 'The new member counts towards the quorum at once, even before it is running.'),
    submit: 'Add',
    async perform({ name, urls: typed, learner }) {
      const added = await call('cluster/member/add', { peerURLs: urls(typed), isLearner: learner });
      refreshState();
      const flags = startFlags(name, added);
      return { result: [h('p', `${name} is added. Start it on a machine without data, with its usual flags and these:`), commandLine(flags)] };
    },
  });
}

function promote(member) {
  action({
    title: `Promote ${nameOf(member)}?`,
    about: [h('p', 'The learner becomes a voting member. This is refused until it has caught up.')],
    command: () => ['member', 'promote', member.id],
    submit: 'Promote',
    async perform() {
      await call('cluster/member/promote', { ID: decimal(member.id) });
      refreshState();
      return `${nameOf(member)} is now a voting member.`;
    },
  });
}

const isLearner = (member) => member.replica || member.state === 'learner';

function remove(member) {
  const voters = state.overview.members.filter((one) => !isLearner(one)).length;
  action({
    title: `Remove ${nameOf(member)}?`,
    about: [h('p', isLearner(member) ? `The ${member.replica ? 'replica' : 'learner'} leaves the cluster.` : `It leaves the cluster, which then has ${voters - 1} voting member${voters === 2 ? '' : 's'}.`)],
    command: () => ['member', 'remove', member.id],
    warning: 'This cannot be undone: the member stops, and its data can never join again. To bring it back, add it again with an empty data directory.',
    submit: `Remove ${nameOf(member)}`,
    async perform() {
      await call('cluster/member/remove', { ID: decimal(member.id) });
      refreshState();
      return `${nameOf(member)} is removed.`;
    },
  });
}

function lead(member) {
  const leader = state.leader;
  action({
    title: `Transfer leadership to ${nameOf(member)}?`,
    about: [h('p', `${leader ? nameOf(leader) : 'The leader'} transfers its leadership. Writes pause briefly.`)],
    command: () => [{ ...here(), endpoint: leader?.clientUrls[0] ?? location.origin }, ['move-leader', member.id]],
    submit: 'Transfer leadership',
    async perform() {
      await call('maintenance/transfer-leadership', { targetID: decimal(member.id) });
      refreshState();
      return `${nameOf(member)} is now the leader.`;
    },
  });
}

function move(member) {
  action({
    title: `Peer URLs of ${nameOf(member)}`,
    fields: [{ name: 'urls', label: 'Peer URLs', required: true, value: member.peerUrls.join(','), hint: 'Where the other members reach it. Change them before the member itself moves.' }],
    command: ({ urls: typed }) => ['member', 'update', member.id, `--peer-urls=${urls(typed).join(',')}`],
    submit: 'Change',
    async perform({ urls: typed }) {
      await call('cluster/member/update', { ID: decimal(member.id), peerURLs: urls(typed) });
      refreshState();
      return `The peer URLs of ${nameOf(member)} are changed.`;
    },
  });
}

export function membersPart() {
  const button = (label, does, member) => changeButton(label, () => does(state.overview.members.find(({ id }) => id === member.id) ?? member), { 'aria-label': `${label.replace(' …', '')}: ${nameOf(member)}` });
  const members = table({
    className: 'stack',
    keyOf: (member) => member.id,
    columns: [
      { head: 'Member', isHead: true, value: nameOf },
      { head: 'Id', value: ({ id }) => id, cell: ({ id }) => h('code', id) },
      { head: 'State', value: stateText },
      { head: 'Peer URLs', isLong: true, value: ({ peerUrls }) => peerUrls.join(' ') },
      { head: 'Client URLs', isLong: true, value: ({ clientUrls }) => clientUrls.join(' ') },
      {
        head: 'Actions', value: (member) => member.state, cell: (member) => h('span.buttons',
          button('URLs …', move, member), button('Remove …', remove, member),
          ['learner', 'replica'].includes(member.state) ? button('Promote …', promote, member) : null,
          member.state === 'follower' ? button('Transfer leadership …', lead, member) : null),
      },
    ],
  });
  watchState(() => {
    if (state.overview) members.update(state.overview.members);
  });
  return { element: [members.element, h('p', changeButton('Add a member …', add))], show: refreshState };
}
