// Types of the packages that stand in for parts of Node.js and bring none of their own.
declare module 'core-js/modules/*';
declare module 'events/events.js' {
  export { EventEmitter as default } from 'node:events';
}
declare module 'readable-stream/lib/stream.js' {
  export { Stream as default } from 'node:stream';
}
declare module '@pkgjs/parseargs' {
  export { parseArgs } from 'node:util';
}
