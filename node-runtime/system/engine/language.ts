// Adds the parts of ECMAScript and the web's URL classes that QuickJS 2025-04-26 lacks, from core-js.
import 'core-js/modules/es.symbol.dispose.js';
import 'core-js/modules/es.symbol.async-dispose.js';
import 'core-js/modules/es.suppressed-error.constructor.js';
import 'core-js/modules/es.disposable-stack.constructor.js';
import 'core-js/modules/es.async-disposable-stack.constructor.js';
import 'core-js/modules/es.iterator.constructor.js';
import 'core-js/modules/es.iterator.drop.js';
import 'core-js/modules/es.iterator.every.js';
import 'core-js/modules/es.iterator.filter.js';
import 'core-js/modules/es.iterator.find.js';
import 'core-js/modules/es.iterator.flat-map.js';
import 'core-js/modules/es.iterator.for-each.js';
import 'core-js/modules/es.iterator.from.js';
import 'core-js/modules/es.iterator.map.js';
import 'core-js/modules/es.iterator.reduce.js';
import 'core-js/modules/es.iterator.some.js';
import 'core-js/modules/es.iterator.take.js';
import 'core-js/modules/es.iterator.to-array.js';
import 'core-js/modules/es.set.difference.v2.js';
import 'core-js/modules/es.set.intersection.v2.js';
import 'core-js/modules/es.set.is-subset-of.v2.js';
import 'core-js/modules/es.set.union.v2.js';
import 'core-js/modules/es.array.from-async.js';
import 'core-js/modules/es.promise.try.js';

// The URL classes take long to set up and most commands do not use them, so they are loaded on first use.
const URL_CLASSES = ['URL', 'URLSearchParams'] as const;
for (const name of URL_CLASSES)
  Object.defineProperty(globalThis, name, {
    configurable: true,
    get() {
      for (const each of URL_CLASSES) Reflect.deleteProperty(globalThis, each);
      require('core-js/modules/web.url.js');
      require('core-js/modules/web.url-search-params.js');
      return globalThis[name];
    },
  });

// readable-stream calls this function of V8. QuickJS records the stack when it constructs an error.
Error.captureStackTrace = () => {};
