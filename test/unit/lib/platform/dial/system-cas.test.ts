import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { findSystemCas } from "../../../../../src/lib/platform/dial/system-cas.ts";
import { createTempDirectory } from "../../../../support/processes.ts";
import { SERVER_CERT, TEST_CA_CERT } from "../../../../support/tls.ts";

it("reads every directory in SSL_CERT_DIR, including files named by their hash", async () => {
  const [first, second] = [createTempDirectory("cas"), createTempDirectory("cas")];
  writeFileSync(join(first, "one.pem"), SERVER_CERT);
  writeFileSync(join(second, "copy.pem"), SERVER_CERT);
  writeFileSync(join(second, "02265526.0"), TEST_CA_CERT);
  const missing = join(first, "missing");
  const env = { SSL_CERT_FILE: missing, SSL_CERT_DIR: `${first}:${missing}:${second}` };
  assert.deepEqual(await findSystemCas(env), [SERVER_CERT.trim(), TEST_CA_CERT.trim()]);
});
