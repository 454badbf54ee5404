// Calls to the member that serves this page.
import { toBase64Url } from './bytes.js';
import { session } from './session.js';

const TIMEOUT = 10_000;                                   // for reads; changes may wait for a quorum
const WRITE_TIMEOUT = 30_000;
const NO_USER = /user name is empty|invalid auth token|auth store is old/;                  // etcd also reports these with codes other than 401

/** A failed request, with the member's error message. */
export class Failure extends Error {
  constructor(message, status, code) {
    super(message.replace(/^(rpc error: code = \w+ desc = )?(etcdserver: )?/, ''));
    this.status = status;
    this.code = code;
  }

  /** The member did not answer. */
  get isSilence() { return this.status === 0; }

  get needsLogin() { return this.status === 401 || NO_USER.test(this.message); }

  get isMissing() { return this.status === 404; }

  /** The requested revision has been compacted. */
  get isCompacted() { return /compacted/.test(this.message); }
}

let askForLogin = async () => false;

/** Sets the function that prompts for name and password. It returns whether there is a new token. */
export function onLoginNeeded(ask) { askForLogin = ask; }

async function failureOf(response) {
  const body = await response.text().catch(() => '');
  try {
    const { error, message, code } = JSON.parse(body);
    return new Failure(error?.message ?? error ?? message, response.status, code ?? error?.code);
  } catch {
    return new Failure(body.slice(0, 300) || `the member answered with status ${response.status}`, response.status);
  }
}

async function attempt(path, { body, timeout, signal, token = session.token }) {
  const headers = { 'kv-page': '1' };
  if (token) headers.authorization = token;
  if (body !== undefined) headers['content-type'] = 'application/json';
  const signals = [signal, timeout && AbortSignal.timeout(timeout)].filter(Boolean);
  let response;
  try {
    response = await fetch(path, { method: body === undefined ? 'GET' : 'POST', headers, body, cache: 'no-store', signal: signals.length > 1 ? AbortSignal.any(signals) : signals[0] });
  } catch (cause) {
    if (signal?.aborted) throw cause;
    throw new Failure(cause.name === 'TimeoutError' ? `no answer within ${timeout / 1000} s` : 'the member does not answer', 0);
  }
  if (!response.ok) throw await failureOf(response);
  return response;
}

/** Sends a request. If it needs a login, that ends a session; before a session it prompts for one and retries, unless `options.quiet` is set. */
async function send(path, options) {
  for (;;) {
    const { token, hasBegun } = session;
    try {
      return await attempt(path, options);
    } catch (failure) {
      if (!failure.needsLogin) throw failure;
      const isSameToken = session.token === token;         // if not, another call has logged in meanwhile
      if (isSameToken && hasBegun) session.expire();
      if (options.quiet || session.isOver) throw failure;
      if (isSameToken && !(await askForLogin(failure))) throw failure;
    }
  }
}

/** Calls the web UI's own API. Byte values are sent as base64url; null values are omitted. */
export async function ask(name, query = {}, options = {}) {
  const parameters = new URLSearchParams();
  for (const [key, value] of Object.entries(query)) {
    if (value !== null && value !== undefined) parameters.set(key, value instanceof Uint8Array ? toBase64Url(value) : value);
  }
  const response = await send(`api/${name}?${parameters}`, { timeout: TIMEOUT, ...options });
  return response.json();
}

/** Makes a unary call of etcd's JSON API. */
export async function call(path, request = {}, options = {}) {
  const response = await send(`v3/${path}`, { timeout: WRITE_TIMEOUT, body: JSON.stringify(request), ...options });
  return response.json();
}

/** Makes a server-streaming call of etcd's JSON API. */
export async function* stream(path, request, signal) {
  const response = await send(`v3/${path}`, { body: JSON.stringify(request), signal });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let parts = [];
  try {
    for (;;) {
      const { value, done } = await reader.read().catch((cause) => {
        throw signal?.aborted ? cause : new Failure('the connection has ended', 0);
      });
      if (done) break;
      const lines = value.split('\n');
      for (const line of lines.slice(0, -1)) {
        parts.push(line);
        const message = parts.join('');
        parts = [];
        if (message !== '') yield messageOf(message);
      }
      parts.push(lines.at(-1));
    }
    const rest = parts.join('');
    if (rest !== '') yield messageOf(rest);
  } finally {
    reader.cancel().catch(() => {});                       // frees the connection when the caller stops reading early
  }
}

function messageOf(line) {
  const { result, error } = JSON.parse(line);
  if (error) throw new Failure(error.message ?? error, error.http_code ?? 500, error.grpc_code ?? error.code);
  return result;
}

/** Converts a hexadecimal id to the decimal form that etcd's JSON API takes. */
export const decimal = (id) => BigInt(`0x${id}`).toString();

/** Like `decimal`, for lease ids, which are signed. */
export const leaseNumber = (id) => BigInt.asIntN(64, BigInt(`0x${id}`)).toString();

/** The token for a name and password. */
export async function authenticate(name, password) {
  const { token } = await call('auth/authenticate', { name, password }, { quiet: true });
  return token;
}

/** Ends a token on all members. Returns null, or why it may still be valid. */
export async function endToken(token) {
  try {
    await attempt('api/logout', { token, body: '{}', timeout: TIMEOUT });
    return null;
  } catch (failure) {
    return failure.needsLogin ? null : failure.message;
  }
}
