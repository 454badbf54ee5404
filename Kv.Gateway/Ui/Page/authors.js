// Describes who made a change, and why that may not be known.
import { visible } from './bytes.js';
import { h } from './dom.js';

/** "alice at 10.0.0.7:41234". The user is null while authentication is off, and the client is null unless the viewer may see it. */
export function authorText({ user, client, member }) {
  const name = user === null ? null : h('bdi', visible(user));
  return h('span', { title: `Received by ${member}` }, name && client ? [name, ` at ${client}`] : name ?? client ?? 'a client without a user');
}

/** Explains missing authors, from the lists of members whose audit log is on, is off, or that did not answer. */
export function sourcesText({ on, off, silent }) {
  const gaps = [off.length > 0 ? `No audit log on ${off.join(', ')}.` : null, silent.length > 0 ? `No answer from ${silent.join(', ')}.` : null];
  if (on.length === 0) return ['To see who changes keys, start the members with --audit-log-path.', gaps[1]].filter(Boolean).join(' ');
  return [
    'A member remembers the authors of the newest changes that it has received since it started. For older changes, search the audit logs for the revision.',
    'Expiries, health checks and extensions have no author.',
    ...gaps,
  ].filter(Boolean).join(' ');
}
