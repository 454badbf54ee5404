// Formats numbers for display. A quantity is [number, unit], so that the unit can be styled separately.
import { h } from './dom.js';

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const compact = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const clockFormat = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const dayFormat = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', year: 'numeric' });

/** A whole number with thousands separators. */
export const count = (number) => whole.format(number);

/** "1 key", "1,204 keys". */
export const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;

/** Three significant digits, or all digits of a larger whole number. */
export const short = (number) => (Math.abs(number) >= 100 ? whole.format(number) : compact.format(number));

export function bytes(number) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  while (number >= 1023.5 && unit < units.length - 1) {
    number /= 1024;
    unit++;
  }
  return [short(number), units[unit]];
}

/** A span of time, in milliseconds. */
export function span(ms) {
  if (ms < 1) return [short(ms * 1000), 'µs'];
  if (ms < 1000) return [short(ms), 'ms'];
  const seconds = ms / 1000;
  if (seconds < 100) return [seconds < 10 ? short(seconds) : count(Math.floor(seconds)), 's'];
  if (seconds < 6000) return [count(Math.floor(seconds / 60)), 'min'];
  if (seconds < 48 * 3600) return [count(Math.floor(seconds / 3600)), 'h'];
  return [count(Math.floor(seconds / 86400)), 'days'];
}

/** A rate per second or per minute. */
export const rate = (number, unit = '/s') => [short(number), unit];

export const text = (quantity) => quantity.join(quantity[1].startsWith('/') ? '' : ' ');

/** A number with its unit; a dash for an unknown value. */
export function figure(quantity) {
  if (quantity === null || quantity === undefined) return h('span.quiet', { title: 'not known' }, '–');
  return typeof quantity === 'string' ? quantity : h('span.figure', quantity[0], h('span.unit', quantity[1].startsWith('/') ? quantity[1] : ` ${quantity[1]}`));
}

/** Formats a number with `show`; null stays null. */
export const known = (number, show) => (number === null || number === undefined ? null : show(number));

export const clock = (ms) => clockFormat.format(ms);

/** Date and time; today's date is omitted. */
export const moment = (ms, now = Date.now()) => (dayFormat.format(ms) === dayFormat.format(now) ? clock(ms) : `${dayFormat.format(ms)}, ${clock(ms)}`);

/** "12 min ago". */
export const ago = (ms, now) => (now - ms < 1000 ? 'just now' : `${text(span(Math.floor((now - ms) / 1000) * 1000))} ago`);
