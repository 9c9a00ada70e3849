// A host with root tries to reach a user's credentials, and a confined user's other files.
import { testConfinedHost, testConfinedHostLater } from '../../helpers/jobs/confined-host.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();

testConfinedHost(lab);
testConfinedHostLater(lab);
testNothingLeftBehind(lab, ['n1', 'n2']);
