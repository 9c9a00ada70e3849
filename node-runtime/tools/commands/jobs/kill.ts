// `plumpos kill`, `stop` and `cont` send signals to jobs.
import pLimit from 'p-limit';
import os from 'node:os';
import { EXIT, messageOf, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb, type Io, type Verb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { pidOf } from './pid-word.ts';
import { signalNumber } from './signal-word.ts';

const { SIGTERM, SIGSTOP, SIGCONT } = os.constants.signals;
const MAX_CONCURRENT_SIGNALS = 16;

/** kill(1) works too, because the deputy forwards signals. */
export const killVerb = defineVerb({
  name: 'kill',
  group: 'Jobs',
  summary: 'send a signal to jobs, wherever they are',
  words: 'PID…',
  details: 'As with kill(1), -KILL, -SIGKILL and -9 mean the same as -s KILL.',
  examples: ['plumpos kill 4711', 'plumpos kill -9 4711', 'plumpos kill -s HUP 4711'],
  rewrite: withSignal,
  options: {
    signal: { type: 'string', short: 's', value: 'SIGNAL', help: 'signal name or number (default: TERM)' },
  },
  run: ({ values, positionals, io }) =>
    sendAll('kill', positionals, values.signal === undefined ? SIGTERM : signalOf(values.signal), io),
});

export const stopVerb = sendingVerb('stop', 'suspend jobs (SIGSTOP)', SIGSTOP);

export const contVerb = sendingVerb('cont', 'resume stopped jobs (SIGCONT)', SIGCONT);

function sendingVerb(name: string, summary: string, signal: number): Verb {
  return defineVerb({
    name,
    group: 'Jobs',
    summary,
    words: 'PID…',
    options: {},
    run: ({ positionals, io }) => sendAll(name, positionals, signal, io),
  });
}

/** Signals every job, even if some of them fail. */
async function sendAll(verb: string, args: readonly string[], signal: number, io: Io): Promise<number> {
  const pids = args.length === 0 ? [pidOf(undefined, verb)] : args.map((arg) => pidOf(arg, verb));
  const { jobs } = agentClient();
  // Send concurrently, so that a job on an unreachable member does not delay the others.
  const send = (pid: number) =>
    jobs.signal(pid, signal).then(
      () => [],
      (error: unknown) => [error],
    );
  const errors = (await pLimit(MAX_CONCURRENT_SIGNALS).map(pids, send)).flat();
  if (pids.length === 1 && errors.length === 1) throw errors[0];
  for (const error of errors) io.err(`plumpos: ${messageOf(error)}`);
  return errors.length === 0 ? EXIT.done : errors.length < pids.length ? EXIT.partly : EXIT.failed;
}

/** Translates the kill(1) forms `-9` and `-KILL` into `-s 9` and `-s KILL`. */
function withSignal([first, ...rest]: readonly string[]): readonly string[] {
  const signal = /^-(\d{1,2}|[A-Z][A-Z0-9+-]+)$/.exec(first ?? '')?.[1];
  return signal === undefined ? [first, ...rest].filter((arg) => arg !== undefined) : ['-s', signal, ...rest];
}

function signalOf(arg: string): number {
  const number = signalNumber(arg);
  if (number !== undefined) return number;
  throw new PlumpError('PLUMP_USAGE', `plumpos kill: '${arg}' is not a signal`);
}
