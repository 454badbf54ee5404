// Small line charts of up to an hour. The main line (the sum, or the highest member) has the accent colour, and the others are grey. The pointer or the arrow
// keys select the same point in time in all charts.
import { fill, h, list, put, svg } from './dom.js';
import { clock, figure, text } from './units.js';

const WIDTH = 600;
const HEIGHT = 120;
const SHORT = 600_000;                                     // ms; the axis of a shorter range shows seconds
const shared = new EventTarget();                          // announces the selected point in time to all charts

/** Rounds up to a round number. With `thousand` = 1024, the result is round in KiB, MiB and so on. */
function ceiling(number, thousand) {
  if (!(number > 0)) return 1;
  const unit = thousand ** Math.floor(Math.log(number) / Math.log(thousand));
  const power = unit * 10 ** Math.floor(Math.log10(number / unit));
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].map((step) => step * power).find((round) => round >= number) ?? 10 * power;
}

/** An SVG path through the known values, with gaps for the unknown. */
function pathOf(values, top) {
  const step = WIDTH / Math.max(1, values.length - 1);
  let path = '';
  let isDown = false;
  values.forEach((value, i) => {
    if (value === null || value === undefined) {
      isDown = false;
      return;
    }
    const point = `${(i * step).toFixed(1)} ${(HEIGHT - (value / top) * HEIGHT).toFixed(1)}`;
    const isAlone = !isDown && (values[i + 1] ?? null) === null;
    path += isAlone ? `M${point}h0` : `${isDown ? 'L' : 'M'}${point}`;
    isDown = true;
  });
  return path;
}

const lastKnown = (values) => values.findLast((value) => value !== null && value !== undefined) ?? null;

/** The number of leading samples that no series knows. The charts leave them out, so their range grows with the data; two samples always remain. */
export function emptyLead(allValues) {
  const length = Math.max(0, ...allValues.map((values) => values.length));
  const firsts = allValues.map((values) => values.findIndex((value) => value !== null)).filter((first) => first >= 0);
  return Math.max(0, Math.min(length - 2, ...firsts));
}

/** Adds the members' values; null where none is known. */
export function sum(series) {
  const length = Math.max(0, ...series.map(({ values }) => values.length));
  return Array.from({ length }, (_, i) => {
    const known = series.map(({ values }) => values[i]).filter((value) => value !== null && value !== undefined);
    return known.length === 0 ? null : known.reduce((total, value) => total + value, 0);
  });
}

/**
 * A chart. `show` turns a number into a quantity; `isSum` tells whether the members' values add up.
 * update({ from, everyMs, series: [{ name, values }] }) draws it.
 */
export function chart({ title, show, isSum, thousand = 1000 }) {
  const lines = svg('g');
  const subject = svg('path.subject');
  const cursor = svg('line.cursor', { y1: 0, y2: HEIGHT, x1: -9, x2: -9 });
  const drawing = svg('svg', { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img', tabindex: 0 }, lines, subject, cursor);
  const value = h('span.now');
  const who = h('span.quiet');
  const top = h('span.top');
  const from = h('span');
  const element = h('figure.chart', h('figcaption', h('span.title', title), ' ', value, ' ', who), h('div.plot', top, drawing), h('div.axis', { 'aria-hidden': 'true' }, from, h('span', 'now')));
  let data = null;
  let at = null;                                           // index of the selected sample, or null for the newest

  function describe() {
    if (data === null) return;
    const { series, main } = data;
    const numberAt = (values) => (at === null ? lastKnown(values) : values[at] ?? null);
    const number = numberAt(main.values);
    fill(value, figure(number === null ? null : show(number)));
    const parts = series.length < 2 ? [] : at === null && !isSum && number !== null ? [`on ${main.name}`] : at === null ? [] : series.map((one) => `${one.name} ${numberAt(one.values) === null ? '–' : text(show(numberAt(one.values)))}`);
    put(who, [at === null ? null : clock(data.begin + at * data.everyMs), ...parts].filter(Boolean).join(' · '));
    const x = at === null ? -9 : (at * WIDTH) / Math.max(1, main.values.length - 1);
    cursor.setAttribute('x1', x);
    cursor.setAttribute('x2', x);
  }

  function read(place) {
    shared.dispatchEvent(new CustomEvent('read', { detail: place }));
  }
  shared.addEventListener('read', ({ detail }) => {
    if (data === null || at === detail) return;
    at = detail === null ? null : Math.max(0, Math.min(data.main.values.length - 1, detail));
    describe();
  });
  drawing.addEventListener('pointermove', (event) => {
    if (data === null) return;
    const box = drawing.getBoundingClientRect();
    read(Math.round(((event.clientX - box.left) / box.width) * (data.main.values.length - 1)));
  });
  drawing.addEventListener('pointerleave', () => read(null));
  drawing.addEventListener('blur', () => read(null));
  drawing.addEventListener('keydown', (event) => {
    const by = { ArrowLeft: -1, ArrowRight: 1, PageUp: -30, PageDown: 30 }[event.key];
    if (by === undefined || data === null) return;
    event.preventDefault();
    read((at ?? data.main.values.length - 1) + by);
  });

  return {
    element,
    update({ from: begin, everyMs, series }) {
      const main = isSum ? { name: 'all', values: sum(series) } : series.reduce((best, one) => ((lastKnown(one.values) ?? -1) > (lastKnown(best.values) ?? -1) ? one : best), series[0]);
      data = { begin, everyMs, series, main };
      const highest = Math.max(0, ...[...series, main].flatMap(({ values }) => values.map((number) => number ?? 0)));
      const limit = ceiling(highest, thousand);
      put(top, highest > 0 ? text(show(limit)) : '');
      put(from, main.values.length > 0 ? clock(begin).slice(0, main.values.length * everyMs < SHORT ? 8 : 5) : '');
      list(lines, series.length > 1 ? series.filter((one) => one !== main) : [], (one) => one.name, () => {
        const path = svg('path');
        return { element: path, update: (one) => path.setAttribute('d', pathOf(one.values, limit)) };
      });
      subject.setAttribute('d', pathOf(main.values, limit));
      const now = lastKnown(main.values);
      drawing.setAttribute('aria-label', `${title} since ${clock(begin)}: ${now === null ? 'no data' : `now ${text(show(now))}, highest ${text(show(highest))}`}. Use the arrow keys to read single values.`);
      describe();
    },
  };
}
