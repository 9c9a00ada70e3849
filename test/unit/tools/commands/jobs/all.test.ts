import test from 'ava';
import { membersFor } from '#runtime/tools/commands/jobs/all.ts';

const node = (name: string, change: object = {}) =>
  ({ name, overlay: `fd00::${name}`, state: 'alive', self: false, ...change }) as const;

test('plumpos all selects this member and the living members that take guests', (t) => {
  const nodes = [
    node('head1', { self: true }),
    node('head2'),
    node('n1'),
    node('n2', { state: 'dead' }),
    node('n3'),
  ] as const;
  const closed = 'takes no guests';
  const places = [{ overlay: 'fd00::head1', closed }, { overlay: 'fd00::head2', closed }, { overlay: 'fd00::n1' }];
  const names = membersFor(nodes, places).map(({ name }) => name);
  t.deepEqual(names, ['head1', 'n1', 'n3'], 'n3 gave no answer, so it is included');
});

test('32-bit members run the command only with --needs, and only if their CPU has that level', (t) => {
  const small = { state: 'alive', self: false, abi: 'i386' } as const;
  const nodes = [
    { ...small, overlay: 'pentium', cpuFlags: ['fpu'] },
    { ...small, overlay: 'pentium3', cpuFlags: ['fpu', 'cmov'] },
  ];
  const chosen = (needs?: 'i586' | 'i686') => membersFor(nodes, [], needs).map(({ overlay }) => overlay);
  t.deepEqual([chosen(), chosen('i686'), chosen('i586')], [[], ['pentium3'], ['pentium', 'pentium3']]);
});
