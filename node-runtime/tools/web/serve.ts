// The entry point of the web bundle, which `plumpos web` loads: it serves the page until the command is stopped.
import { once } from 'node:events';
import { PlumpError } from '../../common/base/errors.ts';
import type { OptionTable } from '../../common/cli/options.ts';
import type { Io } from '../../common/cli/verb.ts';
import { agentCluster } from './agent-cluster.ts';
import { tlsFrom, tokenFrom } from './credentials.ts';
import { pageFiles } from './page-files.ts';
import { startWebServer } from './server.ts';
import type { WebCluster } from './web-cluster.ts';
import { untilAgentAnswers } from '../client/agent-client.ts';

/** The options of `plumpos web`. Paths are absolute. */
export interface ServeRequest {
  readonly listen: string;
  readonly port: number;
  readonly readOnly: boolean;
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly tokenFile: string | undefined;
  /** The number of simulated members, or undefined for the real cluster. */
  readonly demoMembers: number | undefined;
  readonly json: boolean;
  readonly runOptions: OptionTable;
}

/** Prints the page's address on standard output, and resolves when `io.signal` aborts. */
export async function serve(request: ServeRequest, io: Io): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const tls = tlsFrom(request.tlsCert, request.tlsKey);
  const cluster =
    request.demoMembers === undefined
      ? await realCluster(io)
      : resources.use((await import('./demo/start-demo.ts')).startDemo(request.demoMembers));
  const token = tokenFrom(request.tokenFile);
  const server = resources.use(await startWebServer({ ...request, cluster, token, tls, files: await pageFiles() }));
  const { change, start, settings } = server.refusals;
  io.out(`${request.json ? JSON.stringify({ url: server.url, readOnly: change !== undefined }) : server.url}\n`);
  io.err('Open this address in a browser, and keep it secret. Ctrl-C stops the server.');
  if ((change ?? start ?? settings) !== undefined) io.err(`Note: ${change ?? start ?? settings}.`);
  if (!io.signal.aborted) await once(io.signal, 'abort');
}

async function realCluster(io: Io): Promise<WebCluster> {
  await untilAgentAnswers(io.signal).catch((error: unknown) => {
    if (!(error instanceof PlumpError) || error.code !== 'PLUMP_NO_AGENT') throw error;
    const hint = `${error.hint}; 'plumpos web --demo' shows a simulated cluster`;
    throw new PlumpError(error.code, error.message, { hint, cause: error });
  });
  return agentCluster(io, process.getuid?.() ?? 0);
}
