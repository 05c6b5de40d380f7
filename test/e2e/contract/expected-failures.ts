// The commands of the previous release's guides that no longer work as shown. See README.md.

export interface ExpectedFailure {
  /** The page's path in the previous release. */
  readonly page: string;
  /** The heading above the command. */
  readonly section: string;
  /** The start of the command, without the prompt. It must select one command of the section. */
  readonly command: string;
  /** A quote from the "Upgrade steps" of this version in `CHANGELOG.md`. */
  readonly upgradeStep: string;
  /** Fenced blocks, as in a guide, that carry out that step so that the page can continue. */
  readonly remedy?: string;
}

export const EXPECTED_FAILURES: readonly ExpectedFailure[] = [
  {
    page: "docs/guides/tutorial.md",
    section: "9. Restore",
    command: "kvorum snapshot restore",
    upgradeStep: "A restore or a rewind keeps the cluster's current ACLs",
  },
  {
    page: "docs/guides/store-recovery.md",
    section: "Start an isolated server",
    command: "sudo ip netns exec drill kvorum kv get",
    upgradeStep: "The CLI encrypts the snapshots of an encrypted store",
    remedy: [
      "```console retry",
      "$ rm drill.snap",
      "$ kvorum snapshot build -key-file=disk.key -plain -out=drill.snap s3://backups/kvorum",
      "…",
      "$ sudo ip netns exec drill kvorum kv get app/owner",
      "platform-team",
      "```",
    ].join("\n"),
  },
  {
    page: "docs/guides/service-discovery.md",
    section: "Call one Node service from another",
    command: "curl -s localhost:9000",
    upgradeStep: "`mirrorSettings` reads one document, which must exist",
    remedy: [
      "```console",
      "$ echo '{}' | kvorum kv apply -document -yes shop/settings -",
      "…",
      "$ PORT=9000 node shop.mjs 2> shop.log & shop=$!",
      "```",
      "```console retry varies",
      "$ curl -s localhost:9000",
      "Hello, Ada, from 4711",
      "```",
    ].join("\n"),
  },
  {
    // The remedy above has created the key, so this command reports an update.
    page: "docs/guides/service-discovery.md",
    section: "Change a service's settings",
    command: "kvorum kv apply -document -yes shop/settings shop.yaml",
    upgradeStep: "`mirrorSettings` reads one document, which must exist",
  },
];
