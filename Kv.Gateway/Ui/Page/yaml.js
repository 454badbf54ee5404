// Highlights YAML values, and converts JSON to YAML, which is easier to read when strings hold whole files.
import { visible } from './bytes.js';
import { h } from './dom.js';
import { readJson } from './json.js';
import { inPieces } from './pieces.js';

const PIECE = 1000;                                        // lines
const NAME = /^(\s*(?:- +)*)((?:"(?:[^"\\]|\\.){0,200}"|'[^']{0,200}'|[^\s#:'"\-[\]{},][^#:]{0,200}?|-[^\s:#][^#:]{0,200}?))(:)(?=\s|$)(.*)$/;

/** Whether most lines of a text are names with values, as in YAML. */
export function isYaml(text) {
  const lines = text.slice(0, 20_000).split('\n', 200).filter((line) => line.trim() !== '' && !/^\s*#/.test(line));
  const named = lines.filter((line) => line.length < 2000 && NAME.test(line)).length;
  return lines.length > 1 && named >= 2 && named >= lines.length / 2;
}

function line(text) {
  if (text.length > 2000) return visible(text);
  if (/^\s*#/.test(text)) return h('span.comment', visible(text));
  const parts = NAME.exec(text);
  return parts === null ? visible(text) : [parts[1], h('span.name', visible(parts[2])), parts[3], visible(parts[4])];
}

export function yamlView(text) {
  const lines = text.split('\n');
  return inPieces(h('pre.text.yaml', { tabindex: 0, 'aria-label': 'Value' }), lines.length, PIECE, (from, to) => {
    const nodes = document.createDocumentFragment();
    for (let i = from; i < to; i++) {
      const part = line(lines[i]);
      nodes.append(...(Array.isArray(part) ? part : [part]), i < lines.length - 1 ? '\n' : '');
    }
    return nodes;
  }, 'lines');
}

const PLAIN = /^[A-Za-z_/][\w ./@+-]*$/;                   // needs no quotes, unless it is a reserved word
const WORD = /^(true|false|null|yes|no|on|off|y|n)$/i;
const NO_BLOCK = /^\s|\n\n$|[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/;
const MAX_INDENT = 200;                                       // characters of indentation; deeper levels stay JSON, which is valid YAML

const scalar = (raw) => {
  if (raw[0] !== '"') return raw;
  const text = raw.slice(1, -1);
  return PLAIN.test(text) && !WORD.test(text) && !text.endsWith(' ') ? text : raw;             // a JSON string is a YAML string
};

/** Converts valid JSON to YAML. Multi-line strings become block scalars. */
export function jsonToYaml(source) {
  const out = [];
  const walk = [{ node: readJson(source), indent: '', lead: '' }];
  while (walk.length > 0) {
    const { node, indent, lead } = walk.pop();
    if (node.items?.length > 0 && indent.length < MAX_INDENT) {
      if (lead.endsWith(':')) out.push(lead);
      const first = lead.endsWith('- ') ? lead : indent;
      const children = node.items.map((item, i) => ({
        node: item,
        indent: `${indent}  `,
        lead: (i === 0 ? first : indent) + (node.names === null ? '- ' : `${scalar(node.names[i])}:`),
      }));
      walk.push(...children.reverse());
    } else {
      const gap = lead === '' || lead.endsWith(' ') ? '' : ' ';
      const raw = node.text ?? source.slice(node.from, node.to);
      const text = node.text?.includes('\\n') ? JSON.parse(raw) : '';
      if (text.includes('\n') && lead !== '' && !NO_BLOCK.test(text)) {
        const isEnded = text.endsWith('\n');
        const lines = (isEnded ? text.slice(0, -1) : text).split('\n');
        out.push(`${lead}${gap}|${isEnded ? '' : '-'}`, ...lines.map((one) => (one === '' ? '' : indent + one)));
      } else {
        out.push(`${lead}${gap}${scalar(raw)}`);
      }
    }
  }
  return out.join('\n');
}
