// Hashes the console password for /etc/shadow on the nodes.
import { hash } from 'node:crypto';
import { run } from './exec.ts';

/**
 * Returns a SHA-512 crypt hash with 5000 rounds. It is computed by busybox, which also verifies it on the node.
 * @param secret determines the salt, so that builds are reproducible but different clusters get different hashes.
 */
export async function passwordHash(busybox: string, password: string, secret: string): Promise<string> {
  const salt = hash('sha256', `plumpos console ${secret}`).slice(0, 16);
  const { stdout } = await run(busybox, ['mkpasswd', '-m', 'sha512', '-S', salt], { input: `${password}\n` });
  return stdout.trim();
}
