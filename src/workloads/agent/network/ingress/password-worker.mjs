// The thread that hashes passwords for `PasswordVerifier`. It is JavaScript, so that Node.js loads
// it under one name from both src/ and dist/.
import { createHash, timingSafeEqual } from "node:crypto";
import { parentPort } from "node:worker_threads";
import hashMd5Crypt from "apache-md5";
import { compareSync as verifyBcrypt } from "bcryptjs";
import { verify as verifyShaCrypt } from "unixcrypt";

function verify(password, hash) {
  if (hash.startsWith("$2")) return verifyBcrypt(password, hash);
  if (hash.startsWith("$5$") || hash.startsWith("$6$")) return verifyShaCrypt(password, hash);
  const computed = hash.startsWith("{SHA}")
    ? `{SHA}${createHash("sha1").update(password).digest("base64")}`
    : hashMd5Crypt(Buffer.from(password).toString("latin1"), hash);
  return timingSafeEqual(Buffer.from(computed), Buffer.from(hash));
}

parentPort.on("message", ({ password, hash }) => parentPort.postMessage(verify(password, hash)));
