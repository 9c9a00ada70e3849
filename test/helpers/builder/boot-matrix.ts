// The test that every combination of firmware and boot medium must pass.
import path from 'node:path';
import test from 'ava';
import { joinArgument } from '#builder/lab/boot-image.ts';
import type { BootRequest } from '#builder/lab/boot-request.ts';
import { finalFolder, withBoot } from './boots.ts';

const key = path.join(path.dirname(finalFolder), 'cluster.key');

/** Adds a test that a PC booted this way gets a lease on every NIC and joins. */
export function testBootPath(title: string, request: Partial<BootRequest>): void {
  test(title, async (t) => {
    const append = request.medium === 'pxe' ? `${await joinArgument(key)} ${request.append ?? ''}`.trim() : '';
    await withBoot(t, { ...request, append }, async ({ boot, nodes }) => {
      const status = await boot.watch.until('joined', AbortSignal.timeout(300_000));
      t.is(status.secureBoot, request.firmware === 'secureboot');
      const leased = status.nics.filter((nic) => nic.address?.startsWith('10.77.'));
      t.is(leased.length, request.nics ?? 1);
      t.true(
        leased.every((nic) => nic.engine === 'plumpos'),
        JSON.stringify(leased),
      );
      const members = await nodes();
      t.is(members.length, 1);
      t.is(members[0]?.state, 'alive');
      t.is(members[0]?.addresses.length, request.nics ?? 1);
    });
  });
}
