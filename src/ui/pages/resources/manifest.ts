import { stringify } from "yaml";

export function formatManifest(object: object): string {
  // Kubernetes reads YAML 1.1, in which strings such as `yes` need quotes.
  return stringify(object, { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false });
}
