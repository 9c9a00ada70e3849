// Applications for numerics, simulation, search and data analysis.
import { type Application, CONFIGURE_BLAS, HAS_OUTPUT } from './application.ts';

const EIGENVALUES = `rand('state', str2num(getenv('I')));
for round = 1:4 * str2num(getenv('N'))
  printf('%.17g\\n', sum(abs(eig(rand(200)))));
  fflush(stdout);
end`;

const RECTIFIER = `rectifier
V1 in 0 sin(0 $I 1k)
D1 in out diode
R1 out 0 1k
C1 out 0 1u
.model diode D
.control
echo >ready.$I
tran 1u $((40 * N))m
meas tran mean avg v(out)
meas tran effective rms v(out)
quit
.endc
.end`;

const FORESTS = `import os
from sklearn.datasets import make_classification
from sklearn.ensemble import RandomForestClassifier
from sklearn.model_selection import cross_val_score
x, y = make_classification(500, random_state=int(os.environ['I']))
for seed in range(int(os.environ['N'])):
    forest = RandomForestClassifier(20, random_state=seed)
    print(cross_val_score(forest, x, y, cv=4, n_jobs=2, scoring='neg_log_loss').tolist(), flush=True)`;

const GROUPS = `import os, numpy, pandas
random = numpy.random.default_rng(int(os.environ['I']))
for _ in range(4 * int(os.environ['N'])):
    table = pandas.DataFrame({'key': random.integers(1000, size=200_000), 'value': random.random(200_000)})
    print(table.sort_values('value').groupby('key').value.agg(['median', 'std']).sum().tolist(), flush=True)`;

/** The packages have no compiled modules, and Python would otherwise compile them in each run. */
const PYTHON = 'env PYTHONPYCACHEPREFIX="$HOME/.cache/python" python3';

export const NUMERIC: readonly Application[] = [
  {
    name: 'Octave',
    work: 'Eigenvalues',
    packages: ['octave'],
    configure: CONFIGURE_BLAS,
    files: { 'eigenvalues.m': EIGENVALUES },
    command: 'octave --no-window-system --no-history eigenvalues.m',
    isReady: HAS_OUTPUT,
  },
  {
    name: 'ngspice',
    work: 'A transient analysis',
    packages: ['ngspice'],
    prepare: `cat >circuit.$I <<END\n${RECTIFIER}\nEND`,
    command: 'ngspice -b circuit.$I',
    isReady: '[ -e ready.$I ]',
    result: "grep -E '^(mean|effective|No. of Data)' out.$I",
  },
  {
    name: 'Stockfish',
    work: 'A search of chess positions, with one thread',
    packages: ['stockfish'],
    command: '/usr/games/stockfish bench 16 1 $((1300 * N + 100 * I)) default nodes',
    isReady: 'grep -q bestmove out.$I',
    result: "grep ^bestmove out.$I; grep '^Nodes searched' err.$I",
  },
  {
    name: 'scikit-learn',
    work: 'Cross-validation with `n_jobs=2`',
    packages: ['python3-sklearn'],
    configure: CONFIGURE_BLAS,
    files: { 'forests.py': FORESTS },
    command: `${PYTHON} forests.py`,
    isReady: HAS_OUTPUT,
  },
  {
    name: 'pandas',
    work: 'Sorting and grouping',
    packages: ['python3-pandas'],
    configure: CONFIGURE_BLAS,
    files: { 'groups.py': GROUPS },
    command: `${PYTHON} groups.py`,
    isReady: HAS_OUTPUT,
  },
];
