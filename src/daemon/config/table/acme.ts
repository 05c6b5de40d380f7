import { boolSetting, stringListSetting, stringSetting } from "./entry.ts";

export const ACME_SETTINGS = {
  email: stringSetting(
    "acme.email",
    "Contact address of the ACME account. Turns on [automatic certificates](certificates.md). Set the `acme` section on every server.",
    { own: true },
  ),
  acceptsTerms: boolSetting(
    "acme.accept_terms",
    "Accepts the CA's terms of service. Required with `acme.email`.",
    { own: true },
  ),
  directory: stringSetting("acme.directory", "URL of the CA's ACME directory.", {
    default: "https://acme-v02.api.letsencrypt.org/directory",
    own: true,
  }),
  caFile: stringSetting("acme.ca_file", "PEM file with the CAs that verify a private directory.", {
    own: true,
  }),
  domains: stringListSetting(
    "acme.domains",
    "Requests certificates only for these domains and their subdomains. By default, for all hosts.",
    { own: true },
  ),
};
