// The format of RPC between members. A request is the line `ID NAME ARGUMENTS`, and its response is `ID ok VALUE` or
// `ID error ERROR`. The last field is JSON, and responses may arrive in any order.
import { withoutControls } from '../../common/base/controls.ts';
import { ERROR_CODES, type ErrorCode, messageOf, PlumpError } from '../../common/base/errors.ts';
import { bounded, type Obstacle } from '../../common/model/obstacles/obstacle.ts';
import { obstaclesOf, receivedObstacles, Refusal } from '../../common/model/obstacles/refusal.ts';

export const MAX_LINE_BYTES = 16 * 2 ** 20;

/** A request or a response, with its JSON still as text. */
export interface RpcLine {
  readonly id: number;
  readonly word: string;
  readonly json: string;
}

const HEAD = /^(\d{1,15}) (\w{1,40}) /;

/** An undefined value becomes an empty last field. */
export function formatLine(id: number, word: string, value: unknown): string {
  return `${id} ${word} ${JSON.stringify(value) ?? ''}\n`;
}

/** Returns undefined if the line does not start with an ID and a word. */
export function parseLine(line: string): RpcLine | undefined {
  const [head, id, word] = HEAD.exec(line) ?? [];
  return head === undefined || word === undefined ? undefined : { id: Number(id), word, json: line.slice(head.length) };
}

/** @throws PlumpError PLUMP_PROTOCOL */
export function valueOf({ json }: RpcLine, what: string): unknown {
  try {
    return json === '' ? undefined : JSON.parse(json);
  } catch (cause) {
    throw new PlumpError('PLUMP_PROTOCOL', `${what} is not valid JSON`, { cause });
  }
}

/** An error as it is sent to another member. */
export function encodeRefusal(error: unknown): { code: ErrorCode; message: string; obstacles?: Obstacle[] } {
  const code = error instanceof PlumpError ? error.code : 'PLUMP_SYSTEM';
  const obstacles = bounded(obstaclesOf(error));
  return { code, message: messageOf(error), ...(obstacles.length > 0 && { obstacles }) };
}

/** Rebuilds another member's error. Control characters are removed, because the text is shown on users' terminals. */
export function decodeRefusal(error: unknown): PlumpError {
  const { code, message, obstacles } = (error ?? {}) as Readonly<Record<string, unknown>>;
  const text = typeof message === 'string' ? message.slice(0, 4096) : 'refused';
  return new Refusal(receivedObstacles(obstacles), { code: codeOfRefusal(code), message: withoutControls(text) });
}

function codeOfRefusal(code: unknown): ErrorCode {
  // The peer is reachable, but it timed out on a third member. Report a timeout so that callers do not retry.
  if (code === 'PLUMP_UNREACHABLE') return 'PLUMP_TIMEOUT';
  return typeof code === 'string' && Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'PLUMP_PROTOCOL';
}
