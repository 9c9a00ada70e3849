// Keeps the stripped and compiled modules of a clone between commands. NODE_COMPILE_CACHE would reach the user's jobs.
const { enableCompileCache } = require('node:module');

enableCompileCache(`${__dirname}/../node_modules/.cache/compiled`);
