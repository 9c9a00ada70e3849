// Locks hold on the shipped kernel and CRIU. Jobs on n1 are guarded, because its CPU is older than the head's.
import test from 'ava';
import { FILE_LOCKS, testCounters } from '../../helpers/jobs/lock-cases.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const NODES = ['n1', 'n2'];
const CPUS = ['head=max', 'n1=IvyBridge', 'n2=max'];
const lab = new LabUnderTest();

test.before(() => upForJobs(lab, NODES, ...CPUS.flatMap((cpu) => ['--cpu', cpu])));
test.after.always(() => lab[Symbol.asyncDispose]());

testCounters(lab, { kinds: FILE_LOCKS, repeats: 1 });
testNothingLeftBehind(lab, NODES);
