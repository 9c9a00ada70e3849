// Compilers, runtimes, LibreOffice and a sandbox behave as docs/reference/applications.md says.
import { testApplications } from '../../helpers/applications/application-tests.ts';
import { TOOLS } from '../../helpers/applications/tools.ts';

testApplications(TOOLS);
