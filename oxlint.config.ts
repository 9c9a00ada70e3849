// Lint rules, including the import rules that keep the layers in order and every core/ directory pure.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { defineConfig, type OxlintOverride } from 'oxlint';
import { brokenRule } from './builder/testing/layers.ts';
import * as engine from './node-runtime/system/engine/api.ts';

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

const ENGINE_MESSAGE = 'the engine of 32-bit nodes lacks this: see docs/internals/engine.md';
const ENGINE_IMPORTS = Object.entries(engine.ENGINE_MODULES).map(([name, names]) => ({
  name,
  allowImportNames: [...names],
  allowTypeImports: true,
  message: ENGINE_MESSAGE,
}));
const OTHER_MODULES = {
  group: ['node:*', 'node:*/*', ...ENGINE_IMPORTS.map(({ name }) => `!${name}`)],
  allowTypeImports: true,
  message: ENGINE_MESSAGE,
};

function restrict(files: string[], options: object): OxlintOverride {
  return { files, rules: { 'no-restricted-imports': ['error', options] } };
}

/** Keeps the agent and the tools within the modules, globals and methods of the engine. */
const ENGINE_RULES: OxlintOverride = {
  files: ['node-runtime/**/*.ts'],
  excludeFiles: engine.NOT_ON_THE_ENGINE,
  rules: {
    'no-restricted-imports': ['error', { paths: ENGINE_IMPORTS, patterns: [OTHER_MODULES] }],
    'no-restricted-globals': ['error', ...engine.MISSING_GLOBALS.map((name) => ({ name, message: ENGINE_MESSAGE }))],
    'no-restricted-properties': [
      'error',
      { object: 'os', allowProperties: engine.ENGINE_OS, message: ENGINE_MESSAGE },
      { object: 'crypto', allowProperties: ['getRandomValues'], message: ENGINE_MESSAGE },
      ...engine.MISSING_OF_PROCESS.map((property) => ({ object: 'process', property, message: ENGINE_MESSAGE })),
      ...engine.MISSING_METHODS.map((property) => ({ property, message: ENGINE_MESSAGE })),
    ],
  },
};

const SOURCES = globSync('*/**/*.{ts,tsx}', { cwd: path.join(import.meta.dirname, 'node-runtime') });
const DIRECTORIES = [...new Set(SOURCES.map((file) => `${path.dirname(file)}/`))];

/** The rule compares the text of an import, so it needs each forbidden directory as the file would name it. */
function forbiddenDirectories(file: string): Restriction[] {
  const spelled = (directory: string) => path.relative(path.dirname(file), directory).replace(/^(?!\.)/, './');
  return [...Map.groupBy(DIRECTORIES, (directory) => brokenRule(file, directory))].flatMap(([message, directories]) =>
    message === undefined ? [] : [{ message, group: directories.map((directory) => `${spelled(directory)}/*`) }],
  );
}

/** A later override replaces the whole rule, so these options repeat the imports of ENGINE_RULES. */
function importOptions(file: string): object {
  const patterns: Restriction[] = [
    ...forbiddenDirectories(file),
    { group: ['#*', '#*/**'], message: 'node-runtime imports its own files by relative paths, and no others' },
    ...(file.includes('/core/') ? [{ group: IO_MODULES, message: 'core/ is pure: it does no I/O' }] : []),
  ];
  const isFree = engine.NOT_ON_THE_ENGINE.some((free) => path.matchesGlob(`node-runtime/${file}`, free));
  return isFree ? { patterns } : { patterns: [...patterns, OTHER_MODULES], paths: ENGINE_IMPORTS };
}

/** One override for each set of files that have the same rules. */
function layerRules(): OxlintOverride[] {
  const groups = Map.groupBy(SOURCES, (file) => JSON.stringify(importOptions(file)));
  const fromRoot = (file: string) => `node-runtime/${file}`;
  return [...groups].map(([options, files]) => restrict(files.map(fromRoot), JSON.parse(options)));
}

const BUILDER: Restriction = {
  group: ['#runtime/**', '!#runtime/common/**', '**/test/**'],
  message: 'the builder imports only the common layer of node-runtime',
};
const FORMATS: Restriction = {
  group: ['../**', '#runtime/**', '!#runtime/common/base/*', '!#runtime/common/model/**'],
  message: 'formats/ converts between bytes and data, and imports nothing else of the builder',
};

/** These files are older than the rule's check of `void` before an assignment or a condition. */
const OLDER_VOID_FILES = readFileSync(
  path.join(import.meta.dirname, 'builder/testing/unchecked-void-files.txt'),
  'utf8',
)
  .trim()
  .split('\n');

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
    { files: OLDER_VOID_FILES, rules: { 'typescript/no-meaningless-void-operator': 'off' } },
    ENGINE_RULES,
    ...layerRules(),
    restrict(['builder/**/*.ts'], { patterns: [BUILDER] }),
    restrict(['builder/formats/**/*.ts'], { patterns: [FORMATS] }),
  ],
});
