// Objects that Kubernetes stores as protobuf. The envelope gives their kind. Field names are known only for the metadata; the rest is shown by field number,
// which is enough to find an image or an address.
//
//   k8s\0  Unknown { 1: TypeMeta { 1: apiVersion, 2: kind }, 2: the object, 3: encoding, 4: type }
//   object { 1: ObjectMeta { 1: name, 3: namespace, 5: uid, 8: created { 1: seconds }, 11: labels, 12: annotations … }, 2: spec, 3: status }
import { decode, shown } from './bytes.js';
import { h } from './dom.js';
import { moment } from './units.js';

const MAGIC = [0x6b, 0x38, 0x73, 0];
const MAX_DEPTH = 30;
const MAX_FIELDS = 3000;                                         // fields that are drawn

const begins = (bytes, magic) => magic.every((byte, i) => bytes[i] === byte);

export const isKubernetes = (bytes) => begins(bytes, MAGIC) && fieldsOf(bytes.subarray(4)) !== null;

function varint(bytes, at) {
  let value = 0n;
  for (let shift = 0n; at < bytes.length && shift < 70n; shift += 7n) {
    const byte = bytes[at++];
    value |= BigInt(byte & 0x7f) << shift;
    if (byte < 0x80) return [value, at];
  }
  return null;
}

/** The fields of a message as [number, value], where a value is bytes or a number. Null if the bytes are not a message. */
function fieldsOf(bytes) {
  const fields = [];
  for (let at = 0; at < bytes.length;) {
    const tag = varint(bytes, at);
    if (tag === null || tag[0] >> 3n === 0n || tag[0] >> 3n > 536_870_911n) return null;
    const number = Number(tag[0] >> 3n);
    const wire = Number(tag[0] & 7n);
    at = tag[1];
    if (wire === 0) {
      const value = varint(bytes, at);
      if (value === null) return null;
      fields.push([number, value[0]]);
      at = value[1];
    } else if (wire === 1 || wire === 5 || wire === 2) {
      const length = wire === 2 ? varint(bytes, at) : [wire === 1 ? 8n : 4n, at];
      if (length === null || length[0] > BigInt(bytes.length - length[1])) return null;
      at = length[1] + Number(length[0]);
      fields.push([number, bytes.subarray(length[1], at)]);
    } else {
      return null;
    }
  }
  return fields;
}

const field = (fields, number) => fields?.find(([one, value]) => one === number && value instanceof Uint8Array)?.[1] ?? null;
const textOf = (fields, number) => {
  const bytes = field(fields, number);
  return bytes === null || bytes.length === 0 ? null : bytes;
};
const pairs = (fields, number) => (fields ?? []).filter(([one]) => one === number).map(([, bytes]) => fieldsOf(bytes) ?? []).map((entry) => [field(entry, 1), field(entry, 2)]);

/** The fields of the envelope and the metadata, as bytes; null for absent fields. */
function readEnvelope(bytes) {
  const unknown = fieldsOf(bytes.subarray(MAGIC.length));
  const type = fieldsOf(field(unknown, 1) ?? new Uint8Array(0));
  const object = fieldsOf(field(unknown, 2) ?? new Uint8Array(0));
  const meta = fieldsOf(field(object, 1) ?? new Uint8Array(0));
  const created = fieldsOf(field(meta, 8) ?? new Uint8Array(0))?.find(([number]) => number === 1)?.[1];
  return {
    apiVersion: textOf(type, 1), kind: textOf(type, 2),
    name: textOf(meta, 1), namespace: textOf(meta, 3), uid: textOf(meta, 5),
    created: typeof created === 'bigint' ? Number(created) * 1000 : null,
    labels: pairs(meta, 11), annotations: pairs(meta, 12), object,
  };
}

/** Whether bytes look like text rather than a message: all characters are printable. */
function isText(bytes) {
  const text = decode(bytes);
  return text !== null && !/[\u0000-\u0008\u000b-\u001f\u007f]/.test(text);
}

function lines(fields, budget, depth) {
  return fields.slice(0, Math.max(0, budget.left)).map(([number, value]) => {
    budget.left--;
    const name = h('span.name', String(number));
    if (typeof value === 'bigint') return h('div', name, ' ', h('span.numeral', value.toString()));
    const inner = value.length === 0 || isText(value) || depth === 0 ? null : fieldsOf(value);
    if (inner === null) return h('div', name, ' ', h('span.string', shown(value.subarray(0, 2000)), value.length > 2000 ? ' …' : null));
    return h('div', name, h('div.inside', lines(inner, budget, depth - 1)));
  });
}

export function kubernetesView(bytes) {
  const { object, created, labels, annotations, ...head } = readEnvelope(bytes);
  const row = (name, ...value) => h('div', h('dt', name), h('dd', value));
  const map = (name, all) => (all.length === 0 ? null : row(name, h('ul.plain', all.map(([key, value]) => h('li', shown(key ?? new Uint8Array(0)), ' = ', shown((value ?? new Uint8Array(0)).subarray(0, 2000)))))));
  const rest = (object ?? []).filter(([number]) => number !== 1);
  const budget = { left: MAX_FIELDS };
  const details = h('details', h('summary', 'The rest of the object, by field numbers'));
  details.addEventListener('toggle', () => {
    if (details.childElementCount === 1) details.append(h('div.json', lines(rest, budget, MAX_DEPTH)), budget.left <= 0 ? h('p.quiet', 'The other fields are left out.') : '');
  });
  return [
    h('dl.envelope', Object.entries(head).filter(([, value]) => value !== null).map(([name, value]) => row(name, shown(value))),
      created === null ? null : row('created', moment(created)), map('labels', labels), map('annotations', annotations)),
    rest.length === 0 ? null : details,
  ];
}
