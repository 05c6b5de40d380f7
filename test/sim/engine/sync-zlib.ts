import { syncBuiltinESMExports } from "node:module";
import { Transform } from "node:stream";
import zlib, { gunzipSync, gzipSync } from "node:zlib";

/**
 * Makes gzip streams synchronous for the whole process. Node runs zlib on a thread pool, which
 * would make simulations nondeterministic. For simulations only.
 */
export function useSyncZlib(): void {
  const createGzip = (options?: zlib.ZlibOptions): Transform =>
    createBufferedTransform((bytes) => gzipSync(bytes, options));
  const createGunzip = (options?: zlib.ZlibOptions): Transform =>
    createBufferedTransform((bytes) => gunzipSync(bytes, options));
  for (const [name, value] of Object.entries({ createGzip, createGunzip }))
    Object.defineProperty(zlib, name, { value, configurable: true, enumerable: true });
  syncBuiltinESMExports();
}

/** Creates a stream that buffers its input and transforms it in one step at the end. */
function createBufferedTransform(convert: (bytes: Buffer) => Buffer): Transform {
  const chunks: Buffer[] = [];
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      chunks.push(chunk);
      done();
    },
    flush(done) {
      try {
        done(null, convert(Buffer.concat(chunks)));
      } catch (error) {
        done(error instanceof Error ? error : new Error(String(error)));
      }
    },
  });
}
