// Tests files that are sealed with the cluster key.
import { randomBytes } from 'node:crypto';
import test from 'ava';
import { sealText, unsealText } from '#runtime/common/model/sealed-text.ts';

test('a sealed file opens with its key, also after an editor has wrapped it, and with no other', (t) => {
  const [key, plain] = [randomBytes(32), randomBytes(1024)];
  const sealed = sealText(key, plain);
  for (const saved of [sealed, `\ufeff${sealed.replace(/.{76}/g, '$&\r\n')}`])
    t.deepEqual(Buffer.from(unsealText(key, saved)), plain);
  t.throws(() => unsealText(randomBytes(32), sealed), { code: 'PLUMP_KEY' });
  t.throws(() => unsealText(key, sealed.slice(0, -20)), { code: 'PLUMP_KEY' });
  t.throws(() => unsealText(key, 'plain text'), { code: 'PLUMP_INPUT' });
});
