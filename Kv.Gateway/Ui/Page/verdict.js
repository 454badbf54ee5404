// Arranges the member's findings for the status banner. The rules are in Kv.Gateway/Diagnosis/Findings.
import { ago, plural, span, text } from './units.js';

const LEVELS = { failure: 'bad', warning: 'look', notice: 'good' };
const MAX_SHOWN = 20;

function shown({ severity, summary, detail, advice, command }) {
  return { level: LEVELS[severity], what: severity === 'notice' ? `Notice: ${summary}` : summary, todo: detail ? `${detail} ${advice}` : advice, command };
}

/** The content of the status banner: { level, headline, todo, command, others }. */
export function verdict(overview, silence = null) {
  if (overview === null) {
    return silence === null
      ? { level: 'wait', headline: 'Loading …', others: [] }
      : { level: 'bad', headline: 'The member does not answer.', todo: `${silence.why}. This page retries automatically.`, others: [] };
  }
  const found = overview.findings.slice(0, MAX_SHOWN).map(shown);
  if (overview.findings.length > MAX_SHOWN) found.push({ what: `${overview.findings.length - MAX_SHOWN} more.`, todo: '', command: 'kvactors status -w json' });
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
  if (found.some(({ level }) => level !== 'good')) {
    const [{ level, what, todo, command }, ...others] = found;
    return { level, headline: what, leads: leader ? `${leader.name} leads.` : null, todo, command, others };
  }
  const { members } = overview;
  return {
    level: 'good',
    headline: members.length === 1 ? `All is well. ${leader?.name ?? 'It'} runs alone.` : `All is well. ${leader?.name ?? overview.leader} leads ${plural(members.length, 'member')}.`,
    others: found,
  };
}
