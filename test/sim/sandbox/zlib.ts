import { Transform } from "node:stream";
import zlib, { type ZlibOptions } from "node:zlib";

type Done = (error: null, result: Buffer) => void;

/** A `node:zlib` that does not use the thread pool, whose timing would differ between runs. */
export const SYNCHRONOUS_ZLIB = {
  constants: zlib.constants,
  createGzip: (options?: ZlibOptions) =>
    createBufferedTransform((bytes) => zlib.gzipSync(bytes, options)),
  createGunzip: (options?: ZlibOptions) =>
    createBufferedTransform((bytes) => zlib.gunzipSync(bytes, options)),
  gzip: (bytes: Buffer, options: ZlibOptions, done: Done) =>
    queueMicrotask(() => done(null, zlib.gzipSync(bytes, options))),
  deflateRaw: (bytes: Buffer, options: ZlibOptions, done: Done) =>
    queueMicrotask(() => done(null, zlib.deflateRawSync(bytes, options))),
};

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
