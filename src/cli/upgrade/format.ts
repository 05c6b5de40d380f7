import { groupBy } from "../../lib/util/collections/maps.ts";
import type { UpgradeStatus } from "../../model/index.ts";

/** Lists the servers by release, as in `0.10.0 on a, b; 0.9.0 on c`. */
export function formatServerVersions(upgrade: UpgradeStatus): string {
  const getVersion = (name: string): string =>
    upgrade.OtherVersions?.find(({ Name }) => Name === name)?.Version ?? upgrade.Version;
  const groups = [
    ...groupBy(upgrade.Upgraded, (name) => `${getVersion(name)} on`),
    [`${upgrade.PreviousVersion} on`, upgrade.Outdated],
    ["no response from", upgrade.Unreachable],
  ] as const;
  return groups
    .filter(([, names]) => names.length > 0)
    .map(([label, names]) => `${label} ${names.join(", ")}`)
    .join("; ");
}

/** Returns the lines of `kvorum status` about an upgrade that is held or unfinished. */
export function formatUpgradeStatus(upgrade: UpgradeStatus | undefined): readonly string[] {
  if (upgrade === undefined) return [];
  const { Finalized, Held, PreviousVersion } = upgrade;
  if (Finalized)
    return Held
      ? [`Upgrade:  the next upgrade is held; you cannot go back to ${PreviousVersion}`]
      : [];
  const end = Held ? 'you run "kvorum operator finalize-upgrade"' : "every server is upgraded";
  return [
    `Versions: ${formatServerVersions(upgrade)}`,
    `Upgrade:  ${Held ? "held" : "not held"}; you can go back to ${PreviousVersion} until ${end}`,
  ];
}
