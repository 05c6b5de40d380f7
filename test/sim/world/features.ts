import { engineFaultsFeature, engineFeature } from "../docker/feature.ts";
import { backupsFeature } from "./backups/feature.ts";
import { clockRatesFeature, slowTicksFeature } from "./clocks.ts";
import { catalogFeature } from "./discovery/catalog.ts";
import { externalChecksFeature } from "./discovery/external-checks.ts";
import { heldListsFeature } from "./discovery/held-lists.ts";
import { keptAnswersFeature } from "./discovery/kept-answers.ts";
import { lastAnswersFeature } from "./discovery/last-answers.ts";
import { localAgentFeature } from "./discovery/local-agent.ts";
import { registrationsFeature } from "./discovery/services.ts";
import { RECOVERY_FEATURES } from "./incidents/features.ts";
import { expiringBackupsFeature, sharedBackupFeature } from "./incidents/shared-backup.ts";
import type { Feature } from "./interfaces.ts";
import { accessFeature } from "./operations/access.ts";
import { departuresFeature } from "./operations/departures.ts";
import { healthFeature } from "./operations/health.ts";
import { largeListsFeature } from "./operations/large-lists.ts";
import { loginsFeature } from "./operations/logins.ts";
import { notificationsFeature } from "./operations/notifications.ts";
import { objectsFeature } from "./operations/objects.ts";
import { operatorFeature } from "./operations/operator.ts";
import { archiveFeature, consulImportFeature } from "./operations/snapshots.ts";
import { tenantsFeature } from "./operations/tenants.ts";
import { slowTermsFeature } from "./slow-terms.ts";
import { bitFlipsFeature } from "./storage/bit-flips.ts";
import { DISASTER_FEATURES } from "./storage/disasters.ts";
import { encryptionFeature, keyRotationsFeature } from "./storage/encryption.ts";
import { verificationsFeature } from "./storage/verifications.ts";
import { expiryFeature } from "./store/expiry.ts";
import { STORE_VARIATIONS, storeFeature } from "./store/feature.ts";
import { heldUpgradeFeature } from "./store/held-upgrade.ts";
import { historyFeature } from "./store/key-history.ts";
import { mirrorsFeature } from "./store/mirrors.ts";
import { prefixQuotaFeature } from "./store/prefix-quota.ts";
import { renamesFeature } from "./store/renames.ts";
import { volumesFeature } from "./volumes/feature.ts";
import { FRONT_END_FEATURES } from "./workloads/feature.ts";
import { YEAR_FEATURES } from "./year/feature.ts";

/** All features, in the order in which their hooks run. */
export const FEATURES: readonly Feature[] = [
  // This one sets up its data before other features fill the store.
  objectsFeature,
  historyFeature,
  clockRatesFeature,
  slowTicksFeature,
  encryptionFeature,
  keyRotationsFeature,
  bitFlipsFeature,
  verificationsFeature,
  slowTermsFeature,
  engineFeature,
  engineFaultsFeature,
  storeFeature,
  ...STORE_VARIATIONS,
  mirrorsFeature,
  expiryFeature,
  volumesFeature,
  backupsFeature,
  registrationsFeature,
  externalChecksFeature,
  keptAnswersFeature,
  heldListsFeature,
  ...FRONT_END_FEATURES,
  // The final checks of these features change the cluster, so they come last.
  notificationsFeature,
  localAgentFeature,
  catalogFeature,
  accessFeature,
  loginsFeature,
  operatorFeature,
  tenantsFeature,
  largeListsFeature,
  healthFeature,
  lastAnswersFeature,
  departuresFeature,
  archiveFeature,
  consulImportFeature,
  prefixQuotaFeature,
  renamesFeature,
  sharedBackupFeature,
  expiringBackupsFeature,
  ...RECOVERY_FEATURES,
  ...YEAR_FEATURES,
  // The hold is set last, so that a rewind can return to a time before it.
  heldUpgradeFeature,
  ...DISASTER_FEATURES,
];
