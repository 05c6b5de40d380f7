import { webcrypto } from "node:crypto";
import { after, before, mock } from "node:test";

let rsaKeys: unknown;

/**
 * Makes WebCrypto return the same RSA key pair throughout the enclosing `describe`. Each ingress
 * proxy generates a pair, which takes much longer than the rest of a test.
 */
export function reuseRsaKeys(): void {
  const { subtle } = webcrypto;
  const { generateKey } = subtle;
  const generateOrReuse = (algorithm: object, ...rest: unknown[]): unknown => {
    const generate = (): unknown => Reflect.apply(generateKey, subtle, [algorithm, ...rest]);
    if (!Object.hasOwn(algorithm, "modulusLength")) return generate();
    rsaKeys ??= generate();
    return rsaKeys;
  };
  let replacement: { restore(): void };
  before(() => {
    replacement = mock.method(subtle, "generateKey", generateOrReuse).mock;
  });
  after(() => replacement.restore());
}
