import { deepEqual } from "../../lib/util/deep-equal.ts";
import type { AcmeSettings } from "../../model/workload/index.ts";
import { ConfigReader } from "./reader.ts";
import { ACME_SETTINGS } from "./table/acme.ts";
import { readSettings } from "./table/entry.ts";

/** Reads the `acme` section, and records invalid values in `reader`. */
export function readAcmeSettings(reader: ConfigReader): AcmeSettings {
  const values = readSettings(reader, ACME_SETTINGS);
  const { acceptsTerms, email, directory, caFile } = values;
  const domains = values.domains.map((domain) => domain.toLowerCase());
  const isLetsEncrypt = /^https:\/\/[^/]+\.letsencrypt\.org\//i.test(directory);
  const settings = { email, directory, isLetsEncrypt, caFile, domains };
  if (email === "") {
    if (!deepEqual(values, readSettings(new ConfigReader({}), ACME_SETTINGS)))
      reader.warn("Automatic certificates are off, because acme.email is not set");
    return settings;
  }
  if (!/^[^\s@]+@[^\s@]+$/.test(email)) reader.errors.push("acme.email must be an email address");
  if (!acceptsTerms)
    reader.errors.push(
      `acme.email requires acme.accept_terms = true; first read the terms of service that ${directory} links to`,
    );
  if (!directory.startsWith("https://") || !URL.canParse(directory))
    reader.errors.push("acme.directory must be an https:// URL");
  const invalid = domains.find((domain) => !/^[a-z\d-]+(\.[a-z\d-]+)*$/.test(domain));
  if (invalid !== undefined)
    reader.errors.push(`acme.domains must hold names such as example.com, not "${invalid}"`);
  return settings;
}
