// Summarizes the cluster's health in one sentence, with advice for each problem. Pure functions: no DOM and no clock.
import { ago, bytes, count, plural, span, text } from './units.js';

const SLOW_SYNC = 500;                                     // ms, as in the alert KvDiskSlow
const LONG_STALL = 1000;
const LOW_DISK = 2 * 2 ** 30;
const NEARLY_FULL = 0.8;                                   // of the quota, as in the alert KvNearlyFull
const BACKUP_LAG_MS = 180_000;                             // as in the alert KvContinuousBackupBehind
const UNVERIFIED_MS = 1_800_000;                           // as in the alert KvContinuousBackupUnverified
const FAR_BEHIND = 5000;                                   // entries
const OFTEN_LATE = 6;                                      // seconds of a minute
const FAR_ABOVE = 5;                                       // times as often as most members

const names = (members) => {
  const all = members.map((member) => member.name || member.peerUrls?.[0] || member.id);
  return all.length < 2 ? all.join('') : `${all.slice(0, -1).join(', ')} and ${all.at(-1)}`;
};

const it = (members, one, many) => (members.length === 1 ? one : many);

/** The members that often respond late, and far more often than most. If all are late, the machine or the network is busy, and none is singled out. */
export function slowMembers(members) {
  const late = members.map((member) => member.lateSeconds ?? 0);
  const usual = [...late].sort((a, b) => a - b)[Math.floor((late.length - 1) / 2)];
  return members.filter((_, i) => late[i] >= OFTEN_LATE && late[i] >= FAR_ABOVE * usual);
}

/** The problems, worst first: { level: 'bad' or 'look', what, todo, command }. 'bad' means that clients are affected. */
function findings(overview) {
  const { members, alarms } = overview;
  const voters = members.filter((member) => member.state !== 'learner');
  const away = members.filter((member) => member.state === 'unreachable');
  const majority = Math.floor(voters.length / 2) + 1;
  const found = [];
  const bad = (what, todo, command) => found.push({ level: 'bad', what, todo, command });
  const look = (what, todo, command) => found.push({ level: 'look', what, todo, command });
  const nameOf = (id) => names(members.filter((member) => member.id === id)) || id;

  if (overview.leader === null) {
    bad('There is no leader, so writes wait.', away.length > 0
      ? `${names(away)} cannot be reached, and ${majority} of ${voters.length} members must be running. Start ${it(away, 'it', 'them')}; the last line of ${it(away, 'its log', 'their logs')} says why ${it(away, 'it', 'they')} stopped.`
      : 'An election takes a few seconds. If this persists, check the network between the members; their logs name the unreachable members.');
  }
  for (const alarm of alarms) {
    const what = { NOSPACE: 'The store is full, so writes are refused.', CORRUPT: `The data of ${nameOf(alarm.member)} differs from the others', so writes are refused.` };
    bad(what[alarm.name] ?? `${nameOf(alarm.member)} has the alarm ${alarm.name}.`, alarm.advice, alarm.command);
  }
  if (overview.leader !== null && away.length > 0) {
    const spare = voters.length - away.filter((member) => voters.includes(member)).length - majority;
    look(`${names(away)} cannot be reached.`, `The others keep working${spare > 0 ? '' : ', but writes stop if another member fails'}. Start ${it(away, 'it', 'them')}; the last line of ${it(away, 'its log', 'their logs')} says why ${it(away, 'it', 'they')} stopped.`);
  }
  const waiting = members.filter((member) => member.state === 'starting');
  if (waiting.length > 0) {
    look(`${names(waiting)} ${it(waiting, 'was', 'were')} added and ${it(waiting, 'has', 'have')} not started yet.`, 'Start it with the flags that were printed when it was added, including --initial-cluster-state=existing.');
  }
  const stalled = members.filter((member) => member.stalledMs > LONG_STALL);
  for (const member of stalled) {
    look(`The disk of ${names([member])} has not answered for ${text(span(member.stalledMs))}.`, 'Check that machine\'s disk and the other programs that use it.');
  }
  for (const member of members.filter((one) => one.syncP99Ms > SLOW_SYNC && !stalled.includes(one))) {
    look(`The disk of ${names([member])} is slow.`, `One sync in a hundred takes ${text(span(member.syncP99Ms))} or more. Give its data a faster disk, or find out what else uses this one.`);
  }
  for (const member of slowMembers(members)) {
    const effect = member.id === overview.leader ? 'All writes wait for the leader: transfer leadership to another member (Admin, Members).' : `The clients of ${names([member])} are delayed.`;
    look(`${names([member])} answers slowly at times: up to ${text(span(member.roundTripMs))}.`, `${effect} Possible causes: other programs on its machine, a CPU limit, too little memory, or the network.`);
  }
  for (const member of members.filter((one) => one.diskFreeBytes !== null && one.diskFreeBytes < LOW_DISK)) {
    look(`The disk of ${names([member])} has ${text(bytes(member.diskFreeBytes))} left.`, 'Free some space: a member whose disk is full stops.');
  }
  const behind = members.filter((member) => member.state === 'follower' && member.lag > FAR_BEHIND);
  if (behind.length > 0) {
    look(`${names(behind)} ${it(behind, 'is', 'are')} behind by ${count(Math.max(...behind.map((member) => member.lag)))} entries.`, 'This is normal shortly after a start. If it grows, the member\'s disk, CPU or network is too slow.');
  }
  const { quota, backup, continuousBackup } = overview;
  if (quota.bytes > 0 && quota.used / quota.bytes > NEARLY_FULL && !alarms.some((alarm) => alarm.name === 'NOSPACE')) {
    look(`The store uses ${Math.floor((100 * quota.used) / quota.bytes)} % of its quota.`, 'At 100 % writes are refused. Compact the history (Admin, Data), delete keys, or raise --quota-backend-bytes.');
  }
  if (backup?.error) look('The last backup failed.', backup.error);
  if (continuousBackup?.lagMs > BACKUP_LAG_MS) {
    look(`The continuous backup lacks the writes of the last ${text(span(continuousBackup.lagMs))}.`, continuousBackup.error ?? 'Check that the bucket answers, and that it is fast enough for the writes.');
  } else if (continuousBackup?.error) {
    look(`The continuous backup fails on ${overview.members.find(({ id }) => id === continuousBackup.member)?.name ?? continuousBackup.member}.`, continuousBackup.error);
  } else if (continuousBackup && unverifiedMs(overview) > UNVERIFIED_MS) {
    look('The continuous backup has no recent verified point.', 'Check that the bucket can be read, and that kv.backup.continuous.verify-bytes-per-second is high enough.');
  }
  if (continuousBackup?.disagreement) look('The members disagree about the continuous backup.', continuousBackup.disagreement);
  const notDeleted = backup?.notDeleted ?? continuousBackup?.notDeleted;
  if (notDeleted) look('Expired backups are not deleted.', notDeleted);
  return found;
}

/** The time for which writes have not been verified in the continuous backup. Without a verified point, it counts from the first start of a member. */
function unverifiedMs({ continuousBackup, members, now }) {
  return continuousBackup.verified?.ageMs ?? now - Math.min(...members.map((member) => member.startedAt ?? now));
}

/** The content of the status banner: { level, headline, todo, command, others }. */
export function verdict(overview, silence = null) {
  if (overview === null) {
    return silence === null
      ? { level: 'wait', headline: 'Loading …', others: [] }
      : { level: 'bad', headline: 'The member does not answer.', todo: `${silence.why}. This page retries automatically.`, others: [] };
  }
  const found = findings(overview);
  if (silence !== null) {
    const host = overview.members.find((member) => member.id === overview.servedBy);
    return {
      level: 'bad',
      headline: `${host?.name ?? 'The member'} has not answered for ${text(span(silence.ms))}.`,
      todo: `The data shown is from ${ago(overview.now, overview.now + silence.age)}. This page updates when the member is back; until then, use another member's web UI.`,
      others: [],
    };
  }
  const leader = overview.members.find((member) => member.id === overview.leader);
  if (found.length > 0) {
    const [{ level, what, todo, command }, ...others] = found;
    return { level, headline: what, leads: leader ? `${leader.name} leads.` : null, todo, command, others };
  }
  const { members } = overview;
  return {
    level: 'good',
    headline: members.length === 1 ? `All is well. ${leader?.name ?? 'It'} runs alone.` : `All is well. ${leader?.name ?? overview.leader} leads ${plural(members.length, 'member')}.`,
    others: [],
  };
}
