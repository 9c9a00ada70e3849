// Reads the agent's config.json, which the boot scripts write on a node and `join` writes on a head.
import { readFileSync } from 'node:fs';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { NodeConfig } from '../../../common/model/member/node-config.ts';
import { ROLES } from '../../../common/model/member/roles.ts';

/** @throws PlumpError PLUMP_CONFIG, naming the file and the invalid field */
export function readNodeConfig(file: string): NodeConfig {
  try {
    return decodeNodeConfig(JSON.parse(readFileSync(file, 'utf8')));
  } catch (cause) {
    throw new PlumpError('PLUMP_CONFIG', `${file}: ${messageOf(cause)}`, { cause });
  }
}

/** Ignores unknown keys. Throws an Error that names the invalid field. */
function decodeNodeConfig(value: unknown): NodeConfig {
  if (typeof value !== 'object' || value === null) throw new Error('it is not an object');
  const fields = value as Record<string, unknown>;
  if (fields['format'] !== 1) throw new Error(`its format is ${JSON.stringify(fields['format'])}, not 1`);
  const join = optional(fields, 'join');
  const hostname = optional(fields, 'hostname');
  const unknownRole = optional(fields, 'unknownRole');
  const [peers, wifi] = [optional(fields, 'peers'), optional(fields, 'wifi')];
  const role = ROLES.find((item) => item === fields['role']);
  if (role === undefined) throw new Error(`role is ${JSON.stringify(fields['role'])}`);
  const addresses = fields['addresses'];
  if (!Array.isArray(addresses) || !addresses.every((item) => typeof item === 'string'))
    throw new Error('addresses is not a list of strings');
  return {
    format: 1,
    image: text(fields, 'image'),
    version: text(fields, 'version'),
    addresses,
    noDhcp: flag(fields, 'noDhcp'),
    role,
    debug: flag(fields, 'debug'),
    ...(join === undefined ? {} : { join }),
    ...(hostname === undefined ? {} : { hostname }),
    ...(unknownRole === undefined ? {} : { unknownRole }),
    ...(peers === undefined ? {} : { peers }),
    ...(wifi === undefined ? {} : { wifi }),
  };
}

function text(fields: Record<string, unknown>, key: string): string {
  const value = fields[key];
  if (typeof value !== 'string') throw new Error(`${key} is not a string`);
  return value;
}

function optional(fields: Record<string, unknown>, key: string): string | undefined {
  return fields[key] === undefined ? undefined : text(fields, key);
}

function flag(fields: Record<string, unknown>, key: string): boolean {
  if (typeof fields[key] !== 'boolean') throw new Error(`${key} is neither true nor false`);
  return fields[key];
}
