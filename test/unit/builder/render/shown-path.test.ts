// Tests how paths appear in printed commands.
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { shownPath } from '#builder/render/shown-path.ts';

test('a printed path is relative below the working directory, absolute elsewhere, and quoted for the shell', (t) => {
  t.is(shownPath('/home/me/final/plumpos.iso', '/home/me'), 'final/plumpos.iso');
  t.is(shownPath('/srv/plumpos.iso', '/home/me'), '/srv/plumpos.iso');
  const odd = "/home/me/it's mine/$(a).iso";
  t.is(execFileSync('sh', ['-c', `printf %s ${shownPath(odd, '/home/me')}`]).toString(), "it's mine/$(a).iso");
});
