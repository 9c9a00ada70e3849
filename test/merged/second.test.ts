// `plumpos test unit` runs half of the unit tests in this file's worker.
import { declareMergedTests } from '../helpers/common/merged-tests.ts';

declareMergedTests(1);
