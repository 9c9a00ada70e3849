// Lint rules, including the import rules that keep the features acyclic and every core/ directory pure.
import { defineConfig, type OxlintOverride } from 'oxlint';

/** The directories of node-runtime that make up the agent. Each may import only those before it. */
const FEATURES = [
  'base',
  'model',
  'linux',
  'events',
  'head',
  'criu',
  'rpc',
  'nic',
  'discovery',
  'overlay',
  'membership',
  'job',
  'exports',
  'host',
  'home',
  'settings',
  'balance',
  'capture',
  'history',
  'admit',
  'agent',
  'hpc',
];
/** The command-line tools, which reach the agent only through its HTTP API. */
const TOOLS = ['client', 'terminal', 'web', 'serve', 'commands'];
const IO_MODULES = [
  'node:fs*',
  'node:fs/*',
  'node:net',
  'node:dgram',
  'node:child_process',
  'node:timers*',
  'node:timers/*',
];

interface Restriction {
  readonly group: string[];
  readonly message: string;
}

function restrict(files: string, ...patterns: Restriction[]): OxlintOverride {
  return { files: [files], rules: { 'no-restricted-imports': ['error', { patterns }] } };
}

/** Forbids every directory of node-runtime but the allowed ones. */
function only(directory: string, allowed: readonly string[]): Restriction {
  const others = [...FEATURES, ...TOOLS].filter((name) => name !== directory && !allowed.includes(name));
  return {
    group: [...others.map((name) => `../**/${name}/**`), '#*', '#*/**'],
    message: `${directory}/ may import only: ${allowed.join(', ') || 'itself'}`,
  };
}

/** @param up the relative path from the importing file to its feature's directory */
function pure(up: string): Restriction {
  const allowed = [`${up}/../base/*`, `${up}/../model/*`, `${up}/../*/core/**`];
  return {
    group: [`${up}/**`, ...allowed.map((pattern) => `!${pattern}`), ...IO_MODULES],
    message: 'core/ is pure: it imports only base, model and other core/ directories, and does no I/O',
  };
}

function featureRules(feature: string, index: number): OxlintOverride[] {
  const order = only(feature, FEATURES.slice(0, index));
  return [
    restrict(`node-runtime/${feature}/**/*.ts`, order),
    restrict(`node-runtime/${feature}/core/*.ts`, order, pure('..')),
    restrict(`node-runtime/${feature}/core/*/*.ts`, order, pure('../..')),
  ];
}

export default defineConfig({
  plugins: ['typescript', 'unicorn', 'import', 'node', 'promise', 'oxc'],
  options: { typeAware: true },
  categories: { correctness: 'error' },
  ignorePatterns: ['final/**', 'node_modules/**'],
  rules: {
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/switch-exhaustiveness-check': 'off',
    'typescript/no-explicit-any': 'error',
    'typescript/only-throw-error': 'off',
    'typescript/no-base-to-string': 'off',
    'typescript/unbound-method': 'off',
    'typescript/no-useless-default-assignment': 'off',
    'typescript/restrict-template-expressions': 'off',
    'import/no-cycle': ['error', { ignoreTypes: false }],
    'import/no-default-export': 'error',
    'max-lines': ['error', { max: 300, skipBlankLines: true, skipComments: true }],
    'max-lines-per-function': ['error', { max: 60, skipBlankLines: true, skipComments: true }],
  },
  overrides: [
    { files: ['oxlint.config.ts'], rules: { 'import/no-default-export': 'off' } },
    {
      files: ['test/**/*.ts'],
      rules: { 'max-lines-per-function': 'off', 'import/no-cycle': ['error', { ignoreTypes: true }] },
    },
    ...FEATURES.flatMap(featureRules),
    restrict('node-runtime/balance/simulator/*.ts', {
      group: ['../**', '!../core/*', '!../../base/*', '!../../model/*', '!../../*/core/**'],
      message: 'the simulator imports only base, model and core/ directories',
    }),
    restrict('node-runtime/client/**/*.ts', only('client', ['base', 'model'])),
    restrict('node-runtime/terminal/**/*.ts', only('terminal', ['base', 'model'])),
    restrict(
      'node-runtime/commands/**/*.ts',
      only('commands', ['base', 'model', 'linux', 'head', 'client', 'terminal']),
    ),
    restrict(
      'node-runtime/commands/join.ts',
      only('commands', ['base', 'model', 'linux', 'head', 'client', 'overlay']),
    ),
    restrict('node-runtime/commands/admit.ts', only('commands', ['base', 'model', 'linux', 'admit'])),
    restrict('node-runtime/admit/run-admit.ts', only('admit', ['base', 'model', 'linux', 'terminal'])),
    restrict('node-runtime/commands/serve.ts', only('commands', ['base', 'model', 'serve'])),
    restrict(
      'node-runtime/serve/*.ts',
      only('serve', ['base', 'model', 'linux', 'head', 'nic', 'overlay', 'admit', 'client', 'terminal']),
    ),
    restrict('node-runtime/commands/sim.ts', only('commands', ['base', 'model', 'terminal', 'balance'])),
    restrict('node-runtime/commands/web.ts', only('commands', ['base', 'model', 'web'])),
    restrict('node-runtime/web/*.ts', only('web', ['base', 'model', 'client'])),
    restrict(
      'node-runtime/web/demo/*.ts',
      only('web', ['base', 'model', 'balance', 'history', 'home', 'events', 'settings']),
    ),
    restrict('node-runtime/web/page/**', only('web', ['base', 'model'])),
    restrict('builder/**/*.ts', {
      group: ['#runtime/**', '!#runtime/base/*', '!#runtime/model/*', '**/test/**'],
      message: 'the builder imports only base and model of node-runtime',
    }),
    restrict('builder/formats/**/*.ts', {
      group: ['../**', '#runtime/**', '!#runtime/base/*', '!#runtime/model/*'],
      message: 'formats/ converts between bytes and data, and imports nothing else of the builder',
    }),
  ],
});
