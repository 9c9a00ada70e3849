// Applications of chemistry and biology.
import { type Application, CONFIGURE_BLAS } from './application.ts';

const LAMMPS_MELT = `lattice fcc 0.8442
region box block 0 8 0 8 0 8
create_box 1 box
create_atoms 1 box
mass 1 1
velocity all create 3 $I loop geom
pair_style lj/cut 2.5
pair_coeff 1 1 1 1
fix 1 all nve
thermo 50
thermo_modify flush yes
run $(150 * v_N)
write_dump all atom atoms.$I`;

const LAMMPS: Application = {
  name: 'LAMMPS',
  work: 'A melting crystal',
  packages: ['lammps'],
  configure: CONFIGURE_BLAS,
  files: { melt: LAMMPS_MELT },
  command: 'lmp -in melt -var I $I -var N $N -log log.$I',
  isReady: 'grep -q Step log.$I',
  result: "sed -n '/^Loop/q; /Step/,$p' out.$I; cksum <atoms.$I",
  cannotCapture: { kinds: ['named-memory', 'socket-unconnected'], summary: "Open MPI's shared memory and sockets" },
};

const WATER_TOPOLOGY = `#include "oplsaa.ff/forcefield.itp"
#include "oplsaa.ff/spc.itp"
[ system ]
water
[ molecules ]
SOL 216`;

/** `sequences SEED COUNT LENGTH` writes a random genome, and pieces of it with mutations. */
const SEQUENCES = `#!/usr/bin/python3
import random, sys
seed, count, length = map(int, sys.argv[1:])
random.seed(seed)
gene = random.choices('ACGT', k=2000)
def mutated(bases): return ''.join(random.choice('ACGT') if random.random() < 0.05 else base for base in bases)
print('>genome', *(mutated(gene) for _ in range(20)), sep='\\n', file=open(f'genome{seed}.fa', 'w'))
with open(f'reads{seed}.fa', 'w') as reads:
    for number in range(count):
        start = random.randrange(2000 - length)
        print(f'>r{number}', mutated(gene[start:start + length]), sep='\\n', file=reads)`;

/** Writes a hollow sphere of atoms as the receptor, and a short chain as the ligand. */
const MOLECULES = `#!/usr/bin/python3
from math import cos, sin, sqrt
def atom(n, x, y, z, kind='C'):
    return f'ATOM  {n:5}  {kind[0]}   UNK A   1    {x:8.3f}{y:8.3f}{z:8.3f}  1.00  0.00     0.000 {kind:2}\\n'
with open('receptor.pdbqt', 'w') as file:
    for n in range(1, 80):
        z = n / 5 - 8
        radius = sqrt(64 - z * z)
        file.write(atom(n, radius * cos(2.4 * n), radius * sin(2.4 * n), z, 'C' if n % 4 else 'OA'))
chain = ''.join(atom(n, 1.25 * n, 0.85 * (n % 2), 0) for n in range(1, 7))
open('ligand.pdbqt', 'w').write(f'ROOT\\n{chain}ENDROOT\\nTORSDOF 0\\n')`;

export const MOLECULAR: readonly Application[] = [
  LAMMPS,
  {
    ...LAMMPS,
    name: 'LAMMPS under mpirun',
    work: 'The same with two ranks in one job',
    packages: ['lammps', 'openmpi-bin'],
    configure: 'ln -sf mpirun.openmpi /usr/bin/mpirun',
    // Ranks that spin would take minutes on a busy machine.
    command: `mpirun -np 2 --oversubscribe --bind-to none --mca mpi_yield_when_idle 1 ${LAMMPS.command}`,
    cannotCapture: {
      kinds: ['named-memory', 'socket-unconnected', 'socket-loop', 'other-terminal', 'process-group'],
      summary: 'also ptys and process groups',
    },
  },
  {
    name: 'GROMACS',
    work: 'A box of water, with one thread',
    packages: ['gromacs'],
    configure: CONFIGURE_BLAS,
    files: { 'topol.top': WATER_TOPOLOGY },
    prepare: `printf '%s\\n' nsteps=$((300 * N)) gen-vel=yes gen-seed=$I coulombtype=PME rcoulomb=0.8 rvdw=0.8 >md$I.mdp
gmx grompp -f md$I.mdp -c /usr/share/gromacs/top/spc216.gro -o md$I.tpr`,
    command: 'gmx mdrun -nt 1 -reprod -deffnm md$I',
    isReady: 'grep -q "^starting mdrun" err.$I',
    result: 'cksum <md$I.gro',
  },
  {
    name: 'BLAST',
    work: 'A search with blastn',
    packages: ['ncbi-blast+'],
    files: { sequences: SEQUENCES, '.ncbirc': '[BLAST]\nBLAST_USAGE_REPORT=false' },
    prepare: './sequences $I $((15 * N)) 1000; makeblastdb -dbtype nucl -in genome$I.fa',
    command: 'blastn -task blastn -db genome$I.fa -query reads$I.fa -outfmt 6',
    isReady: '[ -s out.$I ]',
    result: 'cksum <out.$I',
  },
  {
    name: 'bwa and samtools',
    work: 'A pipeline that aligns and sorts reads',
    packages: ['bwa', 'samtools'],
    files: { sequences: SEQUENCES },
    prepare: './sequences $I $((200 * N)) 150; bwa index genome$I.fa',
    command: "bash -o pipefail -c 'bwa mem -t 2 -K 30000 genome$I.fa reads$I.fa | samtools sort'",
    isReady: 'grep -q Processed err.$I',
    result: 'cksum <out.$I',
  },
  {
    name: 'AutoDock Vina',
    work: 'A docking',
    packages: ['autodock-vina'],
    files: { molecules: MOLECULES },
    prepare: "./molecules; printf 'center_%s=0\\nsize_%s=12\\n' x x y y z z >box",
    command: `vina --receptor receptor.pdbqt --ligand ligand.pdbqt --config box \\
  --cpu 2 --seed $I --exhaustiveness $N --out poses.$I`,
    isReady: 'grep -q "^Performing docking" out.$I',
    result: 'cat poses.$I',
  },
];
