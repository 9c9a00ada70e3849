// `plumpos key seal` and `plumpos key unseal`.
import { PlumpError } from '../../../common/base/errors.ts';
import { sealText, unsealText } from '../../../common/model/sealed-text.ts';

const MAX_INPUT_BYTES = 2 ** 20;

/** Seals or unseals standard input to standard output. It writes nothing if that fails. */
export async function filterSealed(action: 'seal' | 'unseal', secret: Uint8Array): Promise<void> {
  // Base64 makes the sealed form a third larger.
  const limit = action === 'seal' ? MAX_INPUT_BYTES : 2 * MAX_INPUT_BYTES;
  let input = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    input = Buffer.concat([input, chunk as Buffer]);
    if (input.length > limit) throw new PlumpError('PLUMP_INPUT', 'a sealed file may have at most 1 MiB');
  }
  if (input.length === 0) throw new PlumpError('PLUMP_INPUT', `key ${action} got no standard input`);
  process.stdout.write(action === 'seal' ? sealText(secret, input) : unsealText(secret, input.toString()));
}
