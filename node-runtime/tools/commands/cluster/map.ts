// `plumpos map`, openMosix's setpe, assigns member numbers and peers by hand.
import { lookup } from 'node:dns/promises';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { decodeText } from '../../../common/base/decode-text.ts';
import { EXIT, messageOf, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb, type Io } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { type MapLine, mapNumbers, mapOf, mapText, parseLocatedMap } from '../../../common/model/member/cluster-map.ts';
import { isHostAddress } from '../../../common/model/net/ipv4.ts';

const OPTIONS = {
  write: { type: 'flag', short: 'w', help: 'apply the map in FILE to this member' },
  read: { type: 'flag', short: 'r', help: 'write the current members as a map, to FILE or standard output' },
  // The parser reads setpe's `-off` as `-o -f f`.
  off: { type: 'flag', short: 'o', help: 'undo --write, so that numbers derive from addresses again (also -off)' },
  file: { type: 'string', short: 'f', value: 'FILE', help: 'the map file' },
  json: { type: 'flag', help: 'print the map that was read or applied as one JSON array' },
} as const;

export const mapVerb = defineVerb({
  name: 'map',
  aliases: ['setpe'],
  group: 'Cluster',
  summary: 'assign member numbers and peers from a map file, as in openMosix',
  words: '[FILE]',
  maxWords: 1,
  details: [
    'A line is NUMBER ADDRESS COUNT (COUNT members with consecutive numbers and addresses), or NUMBER ADDRESS ALIAS',
    'for an additional address of a member. ADDRESS may be a host name if COUNT is 1. Apply the same map on every',
    'member. Listed members are contacted at their addresses, also across routers. The default action is --read.',
  ].join('\n'),
  examples: [
    'plumpos map',
    'sudo plumpos map --write cluster.map',
    'sudo setpe -w -f /etc/openmosix.map',
    'sudo setpe -off',
  ],
  options: OPTIONS,
  run: async ({ values, positionals, io }) => {
    const file = positionals[0] ?? values.file;
    if ([values.write, values.read, values.off].filter(Boolean).length > 1)
      throw new PlumpError('PLUMP_USAGE', '--write, --read and --off exclude each other');
    // `-off` also yields a file name, so a file is allowed with it.
    if (file !== undefined && !values.write && !values.read && !values.off)
      throw new PlumpError('PLUMP_USAGE', `plumpos map: ${file} needs --write or --read`, {
        hint: '--write applies the file; --read overwrites it with the current members',
      });
    const lines = values.write ? await write(file, io) : values.off ? await off() : await read(file, io);
    if (values.json) io.out(`${JSON.stringify(lines)}\n`);
    else if (!values.write && !values.off && file === undefined) io.out(mapText(lines));
    return EXIT.done;
  },
});

async function write(file: string | undefined, io: Io): Promise<MapLine[]> {
  if (file === undefined)
    throw new PlumpError('PLUMP_USAGE', 'a map file is needed', { hint: 'plumpos map --write FILE' });
  const lines = await resolvedMap(readMap(path.resolve(io.cwd, file)), file);
  await agentClient().setMap(mapText(lines));
  return lines;
}

async function off(): Promise<MapLine[]> {
  await agentClient().setMap(undefined);
  return [];
}

function readMap(file: string): string {
  try {
    return decodeText(readFileSync(file));
  } catch (cause) {
    throw new PlumpError('PLUMP_INPUT', `the map cannot be read: ${messageOf(cause)}`, { cause });
  }
}

/** Replaces host names by their addresses. That happens here because the agent makes no DNS lookups. */
async function resolvedMap(text: string, file: string): Promise<MapLine[]> {
  const lines = await Promise.all(
    parseLocatedMap(text, file).map(async (line) => ({
      ...line,
      host: isHostAddress(line.host) ? line.host : await addressOf(line.host, line.where),
    })),
  );
  mapNumbers(lines);
  return lines.map(({ number, host, count }) => ({ number, host, count }));
}

async function addressOf(name: string, where: string): Promise<string> {
  try {
    return (await lookup(name, { family: 4 })).address;
  } catch (cause) {
    throw new PlumpError('PLUMP_INPUT', `${where}: the host name '${name}' has no address`, { cause });
  }
}

async function read(file: string | undefined, io: Io): Promise<MapLine[]> {
  const lines = mapOf(await agentClient().nodes());
  if (file !== undefined) writeFileSync(path.resolve(io.cwd, file), mapText(lines));
  return lines;
}
