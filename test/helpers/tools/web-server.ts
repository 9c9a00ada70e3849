// Starts the real web server for tests, on loopback and a free port.
import { runVerb } from '#runtime/tools/commands/jobs/run.ts';
import { pageFiles } from '#runtime/tools/web/page-files.ts';
import { startWebServer, type WebServer, type WebServerOptions } from '#runtime/tools/web/server.ts';
import type { WebCluster } from '#runtime/tools/web/web-cluster.ts';

export const TOKEN = 'token-of-the-tests-0123456789';
let files: ReturnType<typeof pageFiles> | undefined;

export async function serveForTest(cluster: WebCluster, options: Partial<WebServerOptions> = {}): Promise<WebServer> {
  const defaults = { runOptions: runVerb.options, token: TOKEN, listen: '127.0.0.1', port: 0, readOnly: false };
  return await startWebServer({ cluster, files: await (files ??= pageFiles()), ...defaults, ...options });
}
