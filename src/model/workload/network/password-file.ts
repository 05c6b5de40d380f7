import { type Explanation, explain, joinExplanations } from "../../explanations.ts";
import type { SecretSpec } from "../spec.ts";
import type { BasicAuthOptions } from "./route-options.ts";

/** The users that may pass a route's basic authentication. */
export interface PasswordFile {
  /** See `getPasswordFileId`. */
  readonly id: string;
  readonly users: readonly { readonly name: string; readonly hash: string }[];
}

/**
 * The supported password hashes. The cost is limited to that of bcrypt 14 or to a million rounds,
 * because all routes of a node share one thread for hashing.
 */
const HASH_FORMATS = [
  /^\$2[aby]\$(0[4-9]|1[0-4])\$[./A-Za-z\d]{53}$/,
  /^\$(apr1|1)\$[^$]{1,8}\$[./A-Za-z\d]{22}$/,
  /^\$5\$(rounds=[1-9]\d{3,5}\$)?[./A-Za-z\d]{1,16}\$[./A-Za-z\d]{43}$/,
  /^\$6\$(rounds=[1-9]\d{3,5}\$)?[./A-Za-z\d]{1,16}\$[./A-Za-z\d]{86}$/,
  /^\{SHA\}[+/A-Za-z\d]{27}=$/,
];

type SecretData = Pick<SecretSpec, "Data" | "Entries">;

export function getPasswordFileId({ Secret, IsMap }: BasicAuthOptions): string {
  return `${IsMap === true ? "map" : "file"} ${Secret}`;
}

/**
 * Reads the users from the secret that `auth` names. Returns an error if the secret is missing, has
 * no user, or has a hash that is not supported. The error never quotes the secret's content.
 */
export function readPasswordFile(
  auth: BasicAuthOptions,
  secret: SecretData | undefined,
): PasswordFile | { readonly error: Explanation } {
  const name = auth.Secret;
  if (secret === undefined) return { error: explain("secret-absent", { name }) };
  const users = auth.IsMap === true ? readEntries(secret) : readLines(secret);
  if (users.length === 0) return { error: explain("secret-no-users", { name }) };
  const invalid = users.findIndex(({ hash }) => !HASH_FORMATS.some((format) => format.test(hash)));
  if (invalid < 0) return { id: getPasswordFileId(auth), users };
  const cause = explain("secret-bad-hash", { n: invalid + 1, name });
  return { error: joinExplanations([cause, explain("use-bcrypt", { n: 14 })]) };
}

function readLines({ Data = "", Entries }: SecretData): PasswordFile["users"] {
  return decode(Entries?.["auth"] ?? Data)
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !line.startsWith("#"))
    .map((line) => {
      const [name = "", hash = ""] = line.split(":");
      return { name, hash };
    });
}

function readEntries({ Entries = {} }: SecretData): PasswordFile["users"] {
  return Object.entries(Entries).map(([name, hash]) => ({ name, hash: decode(hash).trim() }));
}

function decode(base64: string): string {
  return Buffer.from(base64, "base64").toString("utf8");
}
