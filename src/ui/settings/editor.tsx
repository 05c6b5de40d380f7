import { ErrorMessage } from "../components.tsx";
import { useModule } from "../on-demand.ts";
import type { SettingsPanelProps } from "./panel.tsx";

/** Shows and edits the settings of the named services, after loading the code for it. */
export function SettingsEditor(props: SettingsPanelProps) {
  const [module, error] = useModule(() => import("./panel.tsx"));
  if (module === undefined) return <ErrorMessage text={error} />;
  return <module.SettingsPanel {...props} />;
}
