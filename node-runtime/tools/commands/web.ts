// `plumpos web` serves the page that shows and steers the cluster. The server is a bundle of its own.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { EXIT, PlumpError } from '../../common/base/errors.ts';
import { defineVerb } from '../../common/cli/verb.ts';
import { runVerb } from './jobs/run.ts';

/** The builder defines this in a bundle, which keeps the server out of the tools and lets them start quickly. */
declare const PLUMPOS_WEB_BUNDLE: string | undefined;

const DEFAULT_DEMO_MEMBERS = 12;
const MAX_DEMO_MEMBERS = 500;
const MAX_PORT = 65_535;

export const webVerb = defineVerb({
  name: 'web',
  group: 'Cluster',
  summary: 'show and steer the cluster in a browser',
  details: `\
Prints an address with a secret token, and serves until it is stopped. The page can do what you can do with plumpos,
except that it starts no jobs as root. On an address other than loopback it is read-only unless it has a certificate.
Prometheus can scrape /metrics with the token as its bearer token.`,
  examples: ['plumpos web', 'plumpos web --demo --nodes 30', 'plumpos web --listen 0.0.0.0 --token-file ~/wall.token'],
  options: {
    port: { type: 'integer', min: 0, default: 7680, help: 'the TCP port; 0 takes any free one' },
    listen: { type: 'string', value: 'ADDR', default: '127.0.0.1', help: 'the address or host name to listen on' },
    'read-only': { type: 'flag', help: 'refuse every change' },
    'tls-cert': { type: 'string', value: 'FILE', help: 'serve HTTPS with this certificate (PEM)' },
    'tls-key': { type: 'string', value: 'FILE', help: "the certificate's private key (PEM)" },
    'token-file': { type: 'string', value: 'FILE', help: 'keep the token in this file, so that it survives a restart' },
    demo: { type: 'flag', help: 'show a simulated cluster; this needs no agent and no privileges' },
    nodes: {
      type: 'integer',
      min: 1,
      noEnvironment: true,
      help: `the number of members in the demo (default: ${DEFAULT_DEMO_MEMBERS})`,
    },
    json: { type: 'flag', help: 'print the address as one JSON object' },
  },
  run: async ({ values, io }) => {
    const { port, listen, demo, nodes = DEFAULT_DEMO_MEMBERS } = values;
    if (port > MAX_PORT) throw usage(`--port takes 0 to ${MAX_PORT}, not ${port}`);
    if (listen === '') throw usage('--listen needs an address');
    if (!demo && values.nodes !== undefined) throw usage('--nodes needs --demo');
    if (nodes > MAX_DEMO_MEMBERS) throw usage(`--nodes takes 1 to ${MAX_DEMO_MEMBERS}, not ${nodes}`);
    const absolute = (file: string | undefined) => file && path.resolve(io.cwd, file);
    const request = {
      port,
      listen,
      readOnly: values['read-only'],
      tlsCert: absolute(values['tls-cert']),
      tlsKey: absolute(values['tls-key']),
      tokenFile: absolute(values['token-file']),
      demoMembers: demo ? nodes : undefined,
      json: values.json,
      runOptions: runVerb.options,
    };
    const { serve } = await (typeof PLUMPOS_WEB_BUNDLE === 'undefined'
      ? import('../web/serve.ts')
      : loadBundle(PLUMPOS_WEB_BUNDLE));
    await serve(request, io).catch((error: unknown) => Promise.reject(ownError(error)));
    return EXIT.done;
  },
});

/** The image of a node does not contain the web bundle. */
async function loadBundle(name: string): Promise<typeof import('../web/serve.ts')> {
  const file = path.resolve(path.dirname(process.argv[1] ?? ''), name);
  if (!existsSync(file)) throw new PlumpError('PLUMP_REFUSED', `plumpos web runs only on a head: there is no ${file}`);
  return process.getBuiltinModule('node:module').createRequire(file)(file) as typeof import('../web/serve.ts');
}

/** The web bundle has its own copy of the class PlumpError, which `instanceof` does not recognise here. */
function ownError(error: unknown): unknown {
  if (!(error instanceof Error) || error.name !== 'PlumpError') return error;
  const { code, message, hint, cause } = error as PlumpError;
  return new PlumpError(code, message, { cause, ...(hint !== undefined && { hint }) });
}

function usage(message: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos web: ${message}`);
}
