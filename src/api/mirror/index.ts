export { runCallback } from "./callbacks.ts";
export { startCancelable } from "./cancelable.ts";
export {
  type ChangeOptions,
  createFeed,
  decodeKeyEvent,
  type KeyChange,
  type KeyChangeOptions,
  type KeyEvent,
  streamChanges,
} from "./changes.ts";
export {
  ConsumerReporter,
  type ConsumerStatus,
  type InputVersion,
  listConsumerInputs,
  toReadProblem,
} from "./consumer-reporter.ts";
export { type KeySelection, KeySnapshot } from "./key-snapshot.ts";
export { type KeyView, watchKeys } from "./key-view.ts";
export { type Mirror, type MirrorOptions, mirrorPrefix, watchEntries } from "./mirror.ts";
export { RETRY_DELAY_MS, waitToRetry } from "./retry.ts";
export { createSettingsError } from "./settings/invalid-settings.ts";
export { formatLocation, parseLayers, selectLayerKeys } from "./settings/layers.ts";
export {
  listSettingValues,
  type MergedSettings,
  mergeLayers,
  type SettingValue,
} from "./settings/merge.ts";
export type { SettingsDocument, SettingsSchema } from "./settings/schema.ts";
export {
  mirrorLayers,
  mirrorSettings,
  type SettingsMirror,
  type SettingsOptions,
} from "./settings/settings.ts";
export { subscribe } from "./subscription.ts";
export { type WatchOptions, type WatchRequest, watchQuery } from "./watch.ts";
