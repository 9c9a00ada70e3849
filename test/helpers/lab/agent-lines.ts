// Sends API requests to the agents of a lab's heads through long-running Perl proxies. The tools would need seconds to
// start Node.js on a busy emulated PC, and would take that CPU time from the code under test.

import { createInterface } from 'node:readline';
import { attachLab } from '#builder/lab/control/control-client.ts';
import type { Session } from '#builder/lab/session.ts';

export interface AgentAnswer {
  /** The HTTP status, or 0 if the agent exited before it answered. */
  readonly status: number;
  readonly body: unknown;
}

/** A request that a user sends to the agent of a head. */
export interface AgentRequest {
  readonly machine: string;
  readonly user: string;
  readonly path: string;
  /** Makes it a POST. */
  readonly body?: unknown;
}

/** Forwards one request per input line and prints one line per response. It retries while the agent restarts. */
const PROXY_SCRIPT = [
  'use IO::Socket::UNIX; $| = 1',
  'while (<STDIN>) { chomp; my ($method, $path, $body) = split / /, $_, 3; my $agent; my $tries = 0',
  'until ($agent = IO::Socket::UNIX->new("/run/plumpos/agent.sock") or $tries++ > 100) { select undef, undef, undef, 0.2 }',
  'my $head = "content-type: application/json\\r\\ncontent-length: " . length $body',
  'my $answer = ""; if ($agent) { local $/; print $agent "$method $path HTTP/1.0\\r\\n$head\\r\\n\\r\\n$body"; $answer = <$agent> // "" }',
  'my ($status, $text) = $answer =~ /^\\S+ (\\d+).*?\\r\\n\\r\\n(.*)/s; $text =~ tr/\\n//d; print $status || 0, " $text\\n" }',
].join('; ');

/** Longer than any test's lab runs. */
const LIFE_SECONDS = 36_000;

/** One proxy process on a head. */
interface ApiProxy {
  /** Machine and user. */
  readonly key: string;
  readonly session: Session;
  /** Receives the pending response, or undefined if the proxy has exited. It is unset while the proxy is idle. */
  take?: ((text: string | undefined) => void) | undefined;
}

/** A pool of proxies, started on demand per machine and user. */
export class AgentLines implements Disposable {
  readonly #directory: string;
  readonly #lines = new Set<ApiProxy>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  async ask({ machine, user, path, body }: AgentRequest): Promise<AgentAnswer> {
    const key = `${machine} ${user}`;
    const free = [...this.#lines].find((proxy) => proxy.key === key && proxy.take === undefined);
    const line = free ?? (await this.#open(key, machine, user));
    const answered = Promise.withResolvers<string | undefined>();
    line.take = answered.resolve;
    this.#lines.add(line);
    line.session.write(
      `${body === undefined ? 'GET' : 'POST'} ${path} ${body === undefined ? '' : JSON.stringify(body)}\n`,
    );
    const answer = await answered.promise;
    line.take = undefined;
    if (answer === undefined) throw new Error(`the API proxy on ${machine} exited without a response`);
    const [status = ''] = answer.split(' ', 1);
    const text = answer.slice(status.length + 1);
    return { status: Number(status), body: text === '' ? undefined : JSON.parse(text) };
  }

  async #open(key: string, machine: string, user: string): Promise<ApiProxy> {
    const become = ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--init-groups'];
    const request = {
      verb: 'exec',
      name: machine,
      argv: [...become, 'perl', '-e', PROXY_SCRIPT],
      tty: false,
      seconds: LIFE_SECONDS,
    } as const;
    const session = await attachLab(this.#directory, request);
    const line: ApiProxy = { key, session };
    const lines = createInterface({ input: session });
    lines.on('line', (text) => line.take?.(text));
    // The machine lost power or the lab has stopped, so this proxy must not be reused.
    const lose = () => {
      this.#lines.delete(line);
      line.take?.(undefined);
    };
    lines.on('close', lose);
    lines.on('error', lose);
    return line;
  }

  [Symbol.dispose](): void {
    for (const { session, take } of this.#lines) {
      session.destroy();
      take?.(undefined);
    }
    this.#lines.clear();
  }
}
